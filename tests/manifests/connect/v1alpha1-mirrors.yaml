# Strimzi 0.17 to 0.20: clusters by alias, blacklists, Strimzi's own identity policy, and a heartbeat connector.
apiVersion: kafka.strimzi.io/v1alpha1
kind: KafkaMirrorMaker2
metadata:
  name: standby
spec:
  version: 2.6.0
  connectCluster: west
  clusters:
    - alias: east
      bootstrapServers: east-kafka-bootstrap:9092
    - alias: west
      bootstrapServers: west-kafka-bootstrap:9092
      config:
        config.storage.replication.factor: 1
  mirrors:
    - sourceCluster: east
      targetCluster: west
      sourceConnector:
        config:
          replication.factor: 1
          sync.topic.acls.enabled: "false"
          replication.policy.class: io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy
          config.properties.blacklist: retention\..*
      heartbeatConnector:
        config:
          heartbeats.topic.replication.factor: 1
      checkpointConnector: {}
      topicsPattern: ".*"
      topicsBlacklistPattern: scratch-.*
      groupsPattern: ".*"
      groupsBlacklistPattern: test-.*
---
apiVersion: kafka.strimzi.io/v1alpha1
kind: KafkaMirrorMaker
metadata:
  name: archive
spec:
  replicas: 1
  consumer:
    bootstrapServers: east-kafka-bootstrap:9092
    groupId: archive
  producer:
    bootstrapServers: archive-kafka-bootstrap:9092
  whitelist: orders|payments
