apiVersion: kafka.strimzi.io/v1
kind: KafkaConnect
metadata:
  name: my
  namespace: streams
  annotations:
    strimzi.io/use-connector-resources: "true"
spec:
  replicas: 3
  bootstrapServers: kafka:9092
  groupId: connect
  configStorageTopic: connect-configs
  offsetStorageTopic: connect-offsets
  statusStorageTopic: connect-status
