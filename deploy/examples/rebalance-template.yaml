# Settings for automatic rebalances. A template never runs itself; the Kafka resource refers to it:
#   cruiseControl:
#     autoRebalance:
#       - mode: add-brokers
#         template: {name: gentle}
apiVersion: kafka.strimzi.io/v1
kind: KafkaRebalance
metadata:
  name: gentle
  annotations:
    strimzi.io/rebalance-template: "true"
spec:
  replicationThrottle: 10000000
  concurrentPartitionMovementsPerBroker: 2
