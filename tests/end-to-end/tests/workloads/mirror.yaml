# Two clusters and a mirror, which logs in to east with a certificate and to west with a password. The plain listeners are the test's.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: east, labels: {strimzi.io/cluster: east}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: ephemeral}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: east}
spec:
  kafka:
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false}
      - {name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}
    config: {group.initial.rebalance.delay.ms: 0}
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: east-mirror, labels: {strimzi.io/cluster: east}}
spec: {authentication: {type: tls}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: west, labels: {strimzi.io/cluster: west}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: ephemeral}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: west, annotations: {ottla.io/key-algorithm: ECDSA}}
spec:
  kafka:
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false}
      - {name: tls, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}
    config: {group.initial.rebalance.delay.ms: 0}
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: west-mirror, labels: {strimzi.io/cluster: west}}
spec: {authentication: {type: scram-sha-512}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: east}}
spec: {partitions: 3, replicas: 1}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: my}
spec:
  replicas: 1
  target:
    alias: west
    bootstrapServers: west-kafka-bootstrap:9093
    groupId: mirror
    configStorageTopic: mirror-configs
    offsetStorageTopic: mirror-offsets
    statusStorageTopic: mirror-status
    tls:
      trustedCertificates: [{secretName: west-cluster-ca-cert, pattern: "*.crt"}]
    authentication:
      type: scram-sha-512
      username: west-mirror
      passwordSecret: {secretName: west-mirror, password: password}
  mirrors:
    - source:
        alias: east
        bootstrapServers: east-kafka-bootstrap:9093
        tls:
          trustedCertificates: [{secretName: east-cluster-ca-cert, certificate: ca.crt}]
        authentication:
          type: tls
          certificateAndKey: {secretName: east-mirror, certificate: user.crt, key: user.key}
      topicsPattern: orders
      sourceConnector: {}
      checkpointConnector: {}
  metricsConfig:
    type: strimziMetricsReporter
  template:
    connectContainer:
      env:
        - {name: OTTLA_JAVA_PROFILE, value: short}
