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
  metricsConfig:
    type: strimziMetricsReporter
    values:
      allowList: [kafka_connect_.*]
  plugins:
    - name: mounted
      artifacts: [{type: image, reference: "registry.example/plugin:1"}]
  build:
    plugins:
      - name: downloaded
        artifacts: [{type: tgz, url: "https://files.example/plugin.tgz?key=$(KEY)"}]
  template:
    pod:
      imagePullSecrets: [{name: registry}, {name: absent}]
