# A cluster of one node with ACLs. Anonymous clients of its plain listener may do everything.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: my-cluster
spec:
  kafka:
    listeners:
    - {name: plain, port: 9092, type: internal, tls: false}
    - {name: secure, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}
    authorization: {type: simple, superUsers: [ANONYMOUS]}
    config:
      group.initial.rebalance.delay.ms: 0
      default.replication.factor: 1
      min.insync.replicas: 1
  entityOperator:
    topicOperator: {}
    userOperator: {}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: dual-role
  labels:
    strimzi.io/cluster: my-cluster
spec:
  replicas: 1
  roles: [controller, broker]
  storage:
    type: persistent-claim
    size: 1Gi
    deleteClaim: true
