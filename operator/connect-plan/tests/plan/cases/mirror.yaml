apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata:
  name: my
  namespace: streams
spec:
  replicas: 1
  target:
    alias: west
    bootstrapServers: west:9092
    groupId: mirror
    configStorageTopic: mirror-configs
    offsetStorageTopic: mirror-offsets
    statusStorageTopic: mirror-status
  mirrors:
    - source:
        alias: east
        bootstrapServers: east:9093
        tls:
          trustedCertificates: [{secretName: ca, certificate: ca.crt}]
        authentication:
          type: scram-sha-512
          username: reader
          passwordSecret: {secretName: user, password: password}
      sourceConnector: {}
      topicsPattern: .*
  metricsConfig:
    type: strimziMetricsReporter
