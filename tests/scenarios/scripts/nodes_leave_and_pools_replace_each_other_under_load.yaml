kafka/my-cluster:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  kafkaMetadataVersion: '4.4'
  kafkaNodePools:
  - name: other
  kafkaVersion: 4.4.0
  listeners:
  - addresses: …
    bootstrapServers: …
    name: plain
  observedGeneration: 1
  operatorLastSuccessfulVersion: 1.1.0
  phase: Ready
  readyBrokers: 2/2
  registeredNodeIds:
  - 2
  - 3
kafkanodepool/other:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  labelSelector: strimzi.io/cluster=my-cluster,strimzi.io/kind=Kafka,strimzi.io/name=my-cluster-kafka,strimzi.io/pool-name=other
  nodeIds:
  - 2
  - 3
  observedGeneration: 1
  replicas: 2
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
  observedGeneration: 2
  partitions: 3
  topicId: …
  topicName: my-topic
