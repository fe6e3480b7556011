# A worker whose REST API has TLS, and which may read one of two Secrets. The test creates the Secret `rest`.
apiVersion: v1
kind: Secret
metadata: {name: granted}
stringData: {file: /tmp/granted.txt}
---
apiVersion: v1
kind: Secret
metadata: {name: withheld}
stringData: {file: /tmp/withheld.txt}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: connectors}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [granted], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: connectors}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: connectors}
subjects:
  - {kind: ServiceAccount, name: my-cluster-connect}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnect
metadata:
  name: my-cluster
  annotations:
    strimzi.io/use-connector-resources: "true"
    ottla.io/rest-tls-secret: rest
spec:
  replicas: 1
  bootstrapServers: my-cluster-kafka-bootstrap:9092
  groupId: connect
  configStorageTopic: connect-configs
  offsetStorageTopic: connect-offsets
  statusStorageTopic: connect-status
  template:
    connectContainer:
      env:
        - {name: OTTLA_JAVA_PROFILE, value: short}
