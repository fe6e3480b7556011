# Two nodes that rebalance when they are scaled, and a topic to move.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: my-cluster
spec:
  kafka:
    listeners:
    - name: plain
      port: 9092
      type: internal
      tls: false
    config:
      group.initial.rebalance.delay.ms: 0
      default.replication.factor: 2
      min.insync.replicas: 1
      offsets.topic.num.partitions: 3
      transaction.state.log.num.partitions: 3
      share.coordinator.state.topic.num.partitions: 3
  entityOperator:
    topicOperator: {}
  cruiseControl:
    autoRebalance:
    - mode: add-brokers
    - mode: remove-brokers
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: dual-role
  labels:
    strimzi.io/cluster: my-cluster
spec:
  replicas: 2
  roles: [controller, broker]
  storage:
    type: persistent-claim
    size: 1Gi
    deleteClaim: true
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: my-topic
  labels:
    strimzi.io/cluster: my-cluster
spec:
  partitions: 12
  replicas: 1
