apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: dual-role, labels: {strimzi.io/cluster: my-cluster}}
spec:
  replicas: 3
  roles: [controller, broker]
  storage:
    type: jbod
    volumes:
      - {id: 0, type: persistent-claim, size: 1Gi, kraftMetadata: shared}
      - {id: 1, type: persistent-claim, size: 1Gi}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster}
spec:
  kafka:
    version: <VERSION>
    metadataVersion: <METADATA_VERSION>
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false}
      - {name: tls, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}
    authorization: {type: simple, superUsers: [ANONYMOUS]}
    jvmOptions: {-Xms: 128m, -Xmx: 384m}
    config:
      offsets.topic.replication.factor: 3
      offsets.topic.num.partitions: 3
      transaction.state.log.replication.factor: 3
      transaction.state.log.num.partitions: 3
      transaction.state.log.min.isr: 2
      default.replication.factor: 3
      min.insync.replicas: 2
      group.initial.rebalance.delay.ms: 0
  entityOperator: {topicOperator: {}, userOperator: {}}
