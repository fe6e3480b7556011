# Strimzi 0.45: a mirror that keeps topic names, and the last version of KafkaMirrorMaker.
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata:
  name: migration
spec:
  version: 3.9.0
  replicas: 1
  connectCluster: new
  clusters:
    - alias: old
      bootstrapServers: old-1.example.com:9093,old-2.example.com:9093
      tls:
        trustedCertificates:
          - secretName: old-ca
            pattern: "*.crt"
      authentication:
        type: plain
        username: migration
        passwordSecret:
          secretName: old-login
          password: password
      config:
        ssl.protocol: TLSv1.3
        fetch.max.bytes: 1000000
    - alias: new
      bootstrapServers: new-kafka-bootstrap:9092
      config:
        group.id: migration
    - alias: spare
      bootstrapServers: spare-kafka-bootstrap:9092
  mirrors:
    - sourceCluster: old
      targetCluster: new
      sourceConnector:
        tasksMax: 4
        autoRestart:
          maxRestarts: 5
        config:
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
          offset-syncs.topic.location: target
      checkpointConnector:
        state: paused
        config:
          sync.group.offsets.enabled: true
      topicsPattern: orders,payments
      groupsExcludePattern: test-.*
  jvmOptions:
    -Xmx: 1g
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker
metadata:
  name: traced
spec:
  replicas: 1
  consumer:
    bootstrapServers: east-kafka-bootstrap:9092
    groupId: traced
  producer:
    bootstrapServers: lab-kafka-bootstrap:9092
  include: ".*"
  tracing:
    type: opentelemetry
