# Strimzi 1.x: two sources for the native mirror, and a mirror whose own class needs Java.
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata:
  name: central
spec:
  replicas: 2
  target:
    alias: central
    bootstrapServers: central-kafka-bootstrap:9093
    groupId: central-mirror
    configStorageTopic: __central-mirror-configs
    offsetStorageTopic: __central-mirror-offsets
    statusStorageTopic: __central-mirror-status
    tls:
      trustedCertificates:
        - secretName: central-cluster-ca-cert
          certificate: ca.crt
    authentication:
      type: tls
      certificateAndKey:
        secretName: central-mirror
        certificate: user.crt
        key: user.key
    config:
      plugin.discovery: service_load
  mirrors:
    - source:
        alias: east
        bootstrapServers: east-kafka-bootstrap:9092
      sourceConnector: {}
      checkpointConnector: {}
    - source:
        alias: west
        bootstrapServers: west-kafka-bootstrap:9092
        authentication:
          type: scram-sha-256
          username: mirror
          passwordSecret:
            secretName: west-mirror
            password: password
      sourceConnector:
        config:
          consumer.isolation.level: read_uncommitted
      topicsExcludePattern: local\..*
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata:
  name: renaming
spec:
  replicas: 1
  target:
    alias: lab
    bootstrapServers: lab-kafka-bootstrap:9092
    groupId: renaming
    configStorageTopic: renaming-configs
    offsetStorageTopic: renaming-offsets
    statusStorageTopic: renaming-status
  mirrors:
    - source:
        alias: east
        bootstrapServers: east-kafka-bootstrap:9092
      sourceConnector:
        config:
          replication.policy.class: com.example.SuffixPolicy
  image: registry.example.com/data/mirror-with-policy:3
  rack:
    topologyKey: topology.kubernetes.io/zone
  metricsConfig:
    type: strimziMetricsReporter
