# Three nodes, of which any two are enough.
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
      share.coordinator.state.topic.num.partitions: 3
  entityOperator:
    topicOperator: {}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: dual-role
  labels:
    strimzi.io/cluster: my-cluster
spec:
  replicas: 3
  roles: [controller, broker]
  storage:
    type: persistent-claim
    size: 1Gi
    deleteClaim: true
