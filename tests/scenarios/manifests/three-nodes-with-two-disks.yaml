# Three nodes with two volumes each.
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
    type: jbod
    volumes:
    - {id: 0, type: persistent-claim, size: 1Gi, deleteClaim: true}
    - {id: 1, type: persistent-claim, size: 1Gi, deleteClaim: true}
