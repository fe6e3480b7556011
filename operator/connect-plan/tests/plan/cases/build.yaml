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
  build:
    output: {type: docker, image: "registry.example/connect:latest", pushSecret: registry}
    plugins:
      - name: downloaded
        artifacts: [{type: maven, group: org.example, artifact: plugin, version: 1.0.0}]
