# The operator in the namespace kafka, which it serves. Rendered from charts/ottla by `cargo xtask chart`: change it there.
# The definitions of the custom resources come first: see README.md beside this file.
apiVersion: v1
kind: Namespace
metadata:
  name: kafka
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ottla-cluster-operator
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
spec:
  podSelector:
    matchLabels:
      name: ottla-cluster-operator
      strimzi.io/kind: cluster-operator
  policyTypes: [Ingress]
  # The metrics name the resources of all namespaces. The rule has no ports, so that it also covers those of sidecars.
  ingress:
    - from:
        - namespaceSelector:
            matchExpressions:
              - {key: kubernetes.io/metadata.name, operator: In, values: ["kafka"]}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ottla-cluster-operator
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: ottla-cluster-operator-logging
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
data:
  log4j2.properties: |
    # The operator applies changes to this file without a restart. For example:
    # rootLogger.level = DEBUG
    # appender.console.layout.type = JsonTemplateLayout
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kafka-ottla-cluster-operator-read-definitions
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
rules:
  # Topics are not deleted with their KafkaTopics when the definition is deleted. Outdated definitions are reported.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - kafkas.kafka.strimzi.io
      - kafkanodepools.kafka.strimzi.io
      - kafkatopics.kafka.strimzi.io
      - kafkausers.kafka.strimzi.io
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kafka-ottla-cluster-operator-read-nodes
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
rules:
  # The rack of a broker is a label of its node. Kubernetes 1.35 and later copy zone and region to pods, other labels are read.
  # Clients of listeners of type nodeport are told the address of the node.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  # A local volume is lost if no node has the label that the volume requires. Both are read only for a pod that cannot be scheduled.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kafka-ottla-cluster-operator-read-definitions
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kafka-ottla-cluster-operator-read-definitions
subjects:
  - kind: ServiceAccount
    name: ottla-cluster-operator
    namespace: kafka
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kafka-ottla-cluster-operator-read-nodes
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kafka-ottla-cluster-operator-read-nodes
subjects:
  - kind: ServiceAccount
    name: ottla-cluster-operator
    namespace: kafka
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ottla-cluster-operator
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
rules:
  # What users write.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas, kafkausers]
    verbs: [get, list, watch]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkanodepools, kafkatopics]
    verbs: [list, watch]
  # Finalizers that Strimzi's operators left on topics are removed; specs are never changed.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkatopics]
    verbs: [patch]
  # Answered annotations are removed. The operator creates and deletes resources of its own, for scaling and healing.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkarebalances]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas/status, kafkanodepools/status, kafkatopics/status, kafkausers/status, kafkarebalances/status]
    verbs: [patch]
  - apiGroups: [access.strimzi.io]
    resources: [kafkaaccesses]
    verbs: [list, watch]
  - apiGroups: [access.strimzi.io]
    resources: [kafkaaccesses/status]
    verbs: [patch]
  # Annotations that ask for a restart, offsets or a new build are removed afterwards; specs are never changed.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkaconnects, kafkaconnects2is, kafkamirrormaker2s, kafkamirrormakers, kafkaconnectors]
    verbs: [get, list, watch, patch]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkaconnects/status, kafkaconnects2is/status, kafkamirrormaker2s/status, kafkamirrormakers/status, kafkaconnectors/status]
    verbs: [patch]
  # A Secret that a connector names is read only if its workers may read it.
  - apiGroups: [authorization.k8s.io]
    resources: [localsubjectaccessreviews]
    verbs: [create]
  # The Jobs that back up and restore a cluster, or push an image with plugins. They are read by name.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create, patch, delete]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkabridges]
    verbs: [get, list, watch]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkabridges/status]
    verbs: [patch]
  - apiGroups: [ottla.io]
    resources: [schemaregistries]
    verbs: [get, list, watch]
  - apiGroups: [ottla.io]
    resources: [schemas]
    verbs: [list, watch]
  - apiGroups: [ottla.io]
    resources: [schemaregistries/status, schemas/status]
    verbs: [patch]
  # The user that a registry connects as.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkausers]
    verbs: [create, patch, delete]
  # The servers of bridges and registries. A Deployment is read by name, and deleted with its resource.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, create, patch]
  # Topics are not deleted with their KafkaTopics when the whole namespace is being deleted.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # What another operator runs is seen, so that it is not touched.
  - apiGroups: [core.strimzi.io]
    resources: [strimzipodsets]
    verbs: [get, list]
  # An adoption pauses Strimzi by annotation, replaces the pods of its StrimziPodSets, and finally deletes its entity operator.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas, kafkabridges]
    verbs: [patch]
  - apiGroups: [core.strimzi.io]
    resources: [strimzipodsets]
    verbs: [patch, delete]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, delete]
  # What a cluster is made of. Server-side apply patches, and creates what is not there.
  - apiGroups: [""]
    resources: [configmaps, services, serviceaccounts]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  # What leads clients from outside to brokers. It is read by name: none is listed or watched.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [get, create, patch, delete]
  - apiGroups: [route.openshift.io]
    resources: [routes]
    verbs: [get, create, patch, delete]
  # OpenShift asks for this where the user names the host.
  - apiGroups: [route.openshift.io]
    resources: [routes/custom-host]
    verbs: [create, update]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [tlsroutes]
    verbs: [get, create, patch, delete]
  # Claims are made by StatefulSets. The operator grows and labels them, and deletes those that go with their node (deleteClaim).
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, patch, delete]
  # A pod is restarted by deleting it.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch, delete]
  # The certificate authorities of clusters, the certificates of their nodes, and the certificates and passwords of users. They are
  # read by name: none is listed or watched. Those of a pool are deleted with the pool, and that of a user who needs none any more;
  # all else goes with its resource.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch, delete]
  # The operator reports restarts and outages, and reads why a StatefulSet cannot create a pod.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ottla-cluster-operator-lease
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [ottla-cluster-operator]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ottla-cluster-operator
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ottla-cluster-operator
subjects:
  - kind: ServiceAccount
    name: ottla-cluster-operator
    namespace: kafka
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ottla-cluster-operator-lease
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ottla-cluster-operator-lease
subjects:
  - kind: ServiceAccount
    name: ottla-cluster-operator
    namespace: kafka
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ottla-cluster-operator
  namespace: kafka
  labels:
    app: ottla
    component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/version: "1.1.0"
spec:
  replicas: 1
  selector:
    matchLabels:
      name: ottla-cluster-operator
      strimzi.io/kind: cluster-operator
  template:
    metadata:
      labels:
        name: ottla-cluster-operator
        strimzi.io/kind: cluster-operator
        app: ottla
        component: cluster-operator
        app.kubernetes.io/name: ottla-operator
        app.kubernetes.io/component: cluster-operator
        app.kubernetes.io/version: "1.1.0"
    spec:
      serviceAccountName: ottla-cluster-operator
      enableServiceLinks: true
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              name: ottla-cluster-operator
              strimzi.io/kind: cluster-operator
      volumes:
        - name: logging
          configMap:
            name: ottla-cluster-operator-logging
            optional: true
      containers:
        - name: operator
          image: localhost/ottla/operator:1.1.0
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          env:
            - name: STRIMZI_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: STRIMZI_OPERATOR_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: STRIMZI_OPERATOR_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: OTTLA_BROKER_IMAGE
              value: localhost/ottla/broker:1.1.0
            - name: OTTLA_CONNECT_IMAGE
              value: localhost/ottla/connect:1.1.0
            - name: OTTLA_MIRROR_IMAGE
              value: localhost/ottla/mirror:1.1.0
            - name: OTTLA_HTTP_IMAGE
              value: localhost/ottla/http:1.1.0
            - name: STRIMZI_LOG_LEVEL
              value: "info"
            - name: OTTLA_LOG_CONFIGURATION
              value: /etc/ottla/log4j2.properties
            - name: STRIMZI_FULL_RECONCILIATION_INTERVAL_MS
              value: "120000"
            - name: STRIMZI_OPERATION_TIMEOUT_MS
              value: "300000"
            - name: STRIMZI_NETWORK_POLICY_GENERATION
              value: "true"
            - name: STRIMZI_POD_DISRUPTION_BUDGET_GENERATION
              value: "true"
            - name: OTTLA_CLUSTER_RELEASE
              value: follow
            - name: OTTLA_SETTLING_SECONDS
              value: "35"
            - name: KUBERNETES_SERVICE_DNS_DOMAIN
              value: "cluster.local"
            - name: STRIMZI_LEADER_ELECTION_ENABLED
              value: "true"
            - name: STRIMZI_LEADER_ELECTION_LEASE_NAME
              value: ottla-cluster-operator
            - name: STRIMZI_LEADER_ELECTION_LEASE_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: STRIMZI_LEADER_ELECTION_IDENTITY
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          volumeMounts:
            - name: logging
              mountPath: /etc/ottla
              readOnly: true
          livenessProbe:
            httpGet:
              path: /healthy
              port: http
            initialDelaySeconds: 5
            periodSeconds: 10
          readinessProbe:
            httpGet:
              path: /ready
              port: http
            initialDelaySeconds: 0
            periodSeconds: 5
          resources:
            limits:
              cpu: "1"
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
