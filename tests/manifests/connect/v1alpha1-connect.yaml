# Strimzi 0.11 to 0.20: the group and the topics are settings, and the metrics rules are inline.
apiVersion: kafka.strimzi.io/v1alpha1
kind: KafkaConnect
metadata:
  name: warehouse
  annotations:
    strimzi.io/use-connector-resources: "true"
spec:
  version: 2.4.0
  bootstrapServers: events-kafka-bootstrap:9093
  tls:
    trustedCertificates:
      - secretName: events-cluster-ca-cert
        certificate: ca.crt
  authentication:
    type: tls
    certificateAndKey:
      secretName: warehouse
      certificate: user.crt
      key: user.key
  config:
    group.id: warehouse
    offset.storage.topic: warehouse-offsets
    value.converter.schemas.enable: false
    rest.port: 8084
  tolerations:
    - key: dedicated
      operator: Exists
  logging:
    type: inline
    loggers:
      connect.root.logger.level: WARN
      log4j.logger.io.debezium: DEBUG, CONSOLE
      log4j.appender.CONSOLE.layout: org.apache.log4j.SimpleLayout
  metrics:
    lowercaseOutputName: true
  externalConfiguration:
    env:
      - name: REGION
        valueFrom:
          configMapKeyRef:
            name: site
            key: region
    volumes:
      - name: database
        secret:
          secretName: warehouse-database
---
apiVersion: kafka.strimzi.io/v1alpha1
kind: KafkaConnector
metadata:
  name: audit-file
  labels:
    strimzi.io/cluster: warehouse
spec:
  class: org.apache.kafka.connect.file.FileStreamSinkConnector
  tasksMax: 2
  pause: true
  config:
    topics: audit
    file: /tmp/audit.txt
    tasks.max: 1
