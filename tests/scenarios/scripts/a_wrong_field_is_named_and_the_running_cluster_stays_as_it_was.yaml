kafka/my-cluster:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    message: 'spec.kafka.config["log.retention.hours"] is refused by brokers: Invalid value forever for configuration log.retention.hours: Not a number of type INT (allowed: a whole number of 32 bits)'
    reason: InvalidResourceException
    status: 'True'
    type: NotReady
  - lastTransitionTime: …
    message: 'spec.kafka.config["log.retention.hours"] is refused by brokers: Invalid value forever for configuration log.retention.hours: Not a number of type INT (allowed: a whole number of 32 bits)'
    reason: InvalidResourceException
    status: 'True'
    type: Stalled
  - lastTransitionTime: …
    message: 'spec.kafka.config["log.retention.hours"] is refused by brokers: Invalid value forever for configuration log.retention.hours: Not a number of type INT (allowed: a whole number of 32 bits)'
    reason: InvalidResourceException
    status: 'False'
    type: Ready
  kafkaMetadataVersion: '4.4'
  kafkaNodePools:
  - name: dual-role
  kafkaVersion: 4.4.0
  listeners:
  - addresses: …
    bootstrapServers: …
    name: plain
  observedGeneration: 4
  operatorLastSuccessfulVersion: 1.1.0
  phase: Rejected
  readyBrokers: 1/1
  registeredNodeIds:
  - 0
kafkanodepool/dual-role:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    message: 'spec.kafka.config["log.retention.hours"] is refused by brokers: Invalid value forever for configuration log.retention.hours: Not a number of type INT (allowed: a whole number of 32 bits)'
    reason: InvalidResourceException
    status: 'True'
    type: NotReady
  - lastTransitionTime: …
    message: 'spec.kafka.config["log.retention.hours"] is refused by brokers: Invalid value forever for configuration log.retention.hours: Not a number of type INT (allowed: a whole number of 32 bits)'
    reason: InvalidResourceException
    status: 'True'
    type: Stalled
  - lastTransitionTime: …
    message: 'spec.kafka.config["log.retention.hours"] is refused by brokers: Invalid value forever for configuration log.retention.hours: Not a number of type INT (allowed: a whole number of 32 bits)'
    reason: InvalidResourceException
    status: 'False'
    type: Ready
  labelSelector: strimzi.io/cluster=my-cluster,strimzi.io/kind=Kafka,strimzi.io/name=my-cluster-kafka,strimzi.io/pool-name=dual-role
  nodeIds:
  - 0
  observedGeneration: 1
  replicas: 1
  roles:
  - controller
  - broker
kafkatopic/my-topic:
  appliedRetention:
  - retention.ms=7200000
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  observedGeneration: 1
  partitions: 3
  topicId: …
  topicName: my-topic
