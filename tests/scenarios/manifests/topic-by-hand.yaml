# A topic that existed before its resource.
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: first
  labels:
    strimzi.io/cluster: my-cluster
spec:
  topicName: by_hand
  partitions: 3
  replicas: 1
