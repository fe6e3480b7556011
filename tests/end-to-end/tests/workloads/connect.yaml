# A worker with one plugin from an image and one from a download. The test fills in the values in capitals.
apiVersion: v1
kind: ConfigMap
metadata:
  name: metrics
data:
  rules.yaml: |
    lowercaseOutputName: true
    rules:
      - pattern: kafka.connect<type=connect-worker-metrics><>(task-count)
        name: kafka_connect_worker_$1
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnect
metadata:
  # The Kafka has the same name, and neither may take the other's objects for its own.
  name: my-cluster
  annotations:
    strimzi.io/use-connector-resources: "true"
spec:
  replicas: 1
  bootstrapServers: my-cluster-kafka-bootstrap:9092
  groupId: connect
  configStorageTopic: connect-configs
  offsetStorageTopic: connect-offsets
  statusStorageTopic: connect-status
  rack:
    topologyKey: topology.kubernetes.io/zone
  # The test reads the rack from the consumer's settings.
  logging:
    type: inline
    loggers:
      logger.settings.name: org.apache.kafka.common.config.AbstractConfig
      logger.settings.level: INFO
  metricsConfig:
    type: jmxPrometheusExporter
    valueFrom:
      configMapKeyRef: {name: metrics, key: rules.yaml}
  resources:
    limits: {memory: 512Mi}
  plugins:
    - name: mounted
      artifacts:
        - {type: image, reference: "IMAGE"}
  build:
    plugins:
      - name: downloaded
        artifacts:
          - {type: tgz, url: "URL", sha512sum: "CHECKSUM"}
  template:
    connectContainer:
      env:
        - {name: OTTLA_JAVA_PROFILE, value: short}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata:
  name: to-file
  labels:
    strimzi.io/cluster: my-cluster
spec:
  class: org.apache.kafka.connect.file.FileStreamSinkConnector
  tasksMax: 1
  config:
    topics: my-topic
    file: /tmp/records.txt
    value.converter: org.apache.kafka.connect.storage.StringConverter
