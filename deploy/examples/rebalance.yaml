# Asks for a proposal that evens out my-cluster, which needs `cruiseControl: {}` in its spec. Nothing moves until you approve:
#   kubectl annotate kafkarebalance my-rebalance strimzi.io/rebalance=approve
apiVersion: kafka.strimzi.io/v1
kind: KafkaRebalance
metadata:
  name: my-rebalance
  labels:
    strimzi.io/cluster: my-cluster
spec: {}
