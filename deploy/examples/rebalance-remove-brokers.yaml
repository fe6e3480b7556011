# Moves all replicas off broker 2, without waiting for approval, at 20 MB/s a broker at most.
apiVersion: kafka.strimzi.io/v1
kind: KafkaRebalance
metadata:
  name: empty-broker
  labels:
    strimzi.io/cluster: my-cluster
  annotations:
    strimzi.io/rebalance-auto-approval: "true"
spec:
  mode: remove-brokers
  brokers: [2]
  replicationThrottle: 20000000
