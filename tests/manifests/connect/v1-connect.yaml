# Strimzi 1.x: plugins from images, custom authentication, and offsets through ConfigMaps.
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnect
metadata:
  name: lake
  annotations:
    strimzi.io/use-connector-resources: "true"
spec:
  replicas: 3
  bootstrapServers: events-kafka-bootstrap:9094
  groupId: lake
  configStorageTopic: lake-configs
  offsetStorageTopic: lake-offsets
  statusStorageTopic: lake-status
  tls:
    trustedCertificates:
      - secretName: events-cluster-ca-cert
        pattern: "*.crt"
  authentication:
    type: custom
    sasl: true
    config:
      sasl.mechanism: GSSAPI
      sasl.kerberos.service.name: kafka
  plugins:
    - name: iceberg
      artifacts:
        - type: image
          reference: registry.example.com/plugins/iceberg:1.12
          pullPolicy: IfNotPresent
  logging:
    type: inline
    loggers:
      rootLogger.level: WARN
  metricsConfig:
    type: strimziMetricsReporter
    values:
      allowList: [kafka_connect_.*]
  tracing:
    type: opentelemetry
  template:
    pod:
      volumes:
        - name: keytab
          secret:
            secretName: lake-keytab
    connectContainer:
      volumeMounts:
        - name: keytab
          mountPath: /mnt/keytab
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata:
  name: tables
  labels:
    strimzi.io/cluster: lake
spec:
  class: org.apache.iceberg.connect.IcebergSinkConnector
  version: "[1.12,2.0)"
  tasksMax: 6
  state: stopped
  autoRestart:
    maxRestarts: 10
  listOffsets:
    toConfigMap:
      name: tables-offsets
  alterOffsets:
    fromConfigMap:
      name: tables-offsets
  config:
    topics: orders
