# A cluster with logins and everything around it. Nothing here asks for replicas, a login at the registry, or a NetworkPolicy.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: dual-role, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 3, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster}
spec:
  kafka:
    listeners: [{name: users, port: 9092, type: internal, tls: false, authentication: {type: scram-sha-512}}]
    authorization: {type: simple, superUsers: [app]}
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: app, labels: {strimzi.io/cluster: my-cluster}}
spec: {authentication: {type: scram-sha-512}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: merger, labels: {strimzi.io/cluster: my-cluster}}
spec: {}
---
apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
metadata: {name: my, labels: {strimzi.io/cluster: my-cluster}}
spec: {}
---
apiVersion: ottla.io/v1alpha1
kind: Schema
metadata: {name: merger-value}
spec: {registry: my, schema: '{"type": "enum", "name": "Target", "symbols": ["ACME"]}'}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaBridge
metadata: {name: my}
spec:
  replicas: 1
  bootstrapServers: my-cluster-kafka-bootstrap:9092
  authentication: {type: scram-sha-512, username: app, passwordSecret: {secretName: app, password: password}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnect
metadata: {name: my}
spec:
  replicas: 1
  bootstrapServers: my-cluster-kafka-bootstrap:9092
  authentication: {type: scram-sha-512, username: app, passwordSecret: {secretName: app, password: password}}
  groupId: connect
  configStorageTopic: connect-configs
  offsetStorageTopic: connect-offsets
  statusStorageTopic: connect-status
---
# It copies from the cluster into itself.
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: my}
spec:
  replicas: 1
  target:
    alias: west
    bootstrapServers: my-cluster-kafka-bootstrap:9092
    authentication: {type: scram-sha-512, username: app, passwordSecret: {secretName: app, password: password}}
    groupId: mirror
    configStorageTopic: mirror-configs
    offsetStorageTopic: mirror-offsets
    statusStorageTopic: mirror-status
  mirrors:
    - source:
        alias: east
        bootstrapServers: my-cluster-kafka-brokers:9092
        authentication: {type: scram-sha-512, username: app, passwordSecret: {secretName: app, password: password}}
      topicsPattern: merger
      sourceConnector: {}
