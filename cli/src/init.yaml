# One node that is both controller and broker. Raise `replicas` for more.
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
    size: 10Gi
    # The records outlive the cluster. With `true`, deleting the cluster deletes them too.
    deleteClaim: false
---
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
  # These make KafkaTopic and KafkaUser resources take effect.
  entityOperator:
    topicOperator: {}
    userOperator: {}
