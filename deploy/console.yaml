# The web console. Rendered from charts/ottla by `cargo xtask chart`: change it there.
# The operator needs a variable for it: see README.md beside this file.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ottla-console
  policyTypes: [Ingress]
  ingress:
    # The metrics. The kubelet's probes and `kubectl port-forward` are not subject to this policy.
    - ports:
        - port: 8081
          protocol: TCP
      from:
        - namespaceSelector:
            matchExpressions:
              - {key: kubernetes.io/metadata.name, operator: In, values: ["kafka"]}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
---
# The operator writes into this Secret how the console reaches each cluster and registry.
apiVersion: v1
kind: Secret
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
type: Opaque
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
data:
  console.properties: |
    kubernetes.allow.changes.without.authorization=false
    kubernetes.namespaces=kafka
    kubernetes.secret=ottla-console
    listener=http://127.0.0.1:8080
    login=password
    management.listener=http://:8081
    read.only=false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ottla-console-secret
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [ottla-console]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
rules:
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas, kafkanodepools, kafkatopics, kafkausers, kafkarebalances, kafkaconnects, kafkamirrormaker2s, kafkaconnectors]
    verbs: [list, watch]
  - apiGroups: [ottla.io]
    resources: [schemaregistries, schemas]
    verbs: [list, watch]
  # The state of brokers, and the pod behind the address of a consumer.
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims, events]
    verbs: [list, watch]
  # Used only after the brokers have confirmed the visitor's matching right.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkatopics]
    verbs: [get, create, patch, delete]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkausers, kafkaconnectors]
    verbs: [get, patch]
  - apiGroups: [ottla.io]
    resources: [schemas]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ottla-console-secret
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ottla-console-secret
subjects:
  - kind: ServiceAccount
    name: ottla-console
    namespace: kafka
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ottla-console
subjects:
  - kind: ServiceAccount
    name: ottla-console
    namespace: kafka
---
apiVersion: v1
kind: Service
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: ottla-console
  ports:
    - name: http
      port: 8080
      targetPort: 8080
      protocol: TCP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ottla-console
  namespace: kafka
  labels:
    app.kubernetes.io/name: ottla-console
    app.kubernetes.io/component: console
    app.kubernetes.io/version: "1.1.0"
spec:
  # Sessions are in memory.
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: ottla-console
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ottla-console
        app.kubernetes.io/component: console
        app.kubernetes.io/version: "1.1.0"
      annotations:
        ottla.io/configuration-hash: d70ae2103e066788b55fd65b6f33209f660085f18c83add9f427af981024d6f5
    spec:
      serviceAccountName: ottla-console
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      volumes:
        - name: config
          configMap:
            name: ottla-console
      containers:
        - name: console
          image: localhost/ottla/http:1.1.0
          command: [/ottla-console, --config-file, /etc/ottla/config/console.properties]
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
            - name: management
              containerPort: 8081
              protocol: TCP
          volumeMounts:
            - name: config
              mountPath: /etc/ottla/config
              readOnly: true
          livenessProbe:
            httpGet:
              path: /healthy
              port: management
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /ready
              port: management
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              cpu: "2"
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 48Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
