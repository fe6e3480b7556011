kafka/my-cluster:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  - lastTransitionTime: …
    message: spec.kafka.config["log.message.format.version"] removed in Kafka 4.0; remove it, the cluster's metadata.version decides
    reason: KafkaConfiguration
    status: 'True'
    type: Warning
  kafkaMetadataVersion: '4.4'
  kafkaVersion: 4.4.0
  listeners:
  - addresses: …
    bootstrapServers: …
    name: plain
  - addresses: …
    bootstrapServers: …
    certificates: …
    name: tls
  observedGeneration: 1
  operatorLastSuccessfulVersion: 1.1.0
  phase: Ready
  readyBrokers: 3/3
  registeredNodeIds:
  - 0
  - 1
  - 2
kafkatopic/my-topic:
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  observedGeneration: 1
  partitions: 3
  topicId: …
  topicName: my-topic
