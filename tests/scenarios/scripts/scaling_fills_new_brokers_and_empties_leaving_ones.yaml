kafka/my-cluster:
  autoRebalance:
    lastTransitionTime: …
    state: Idle
  clusterId: …
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  kafkaMetadataVersion: '4.4'
  kafkaNodePools:
  - name: dual-role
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
  - 0
  - 1
kafkanodepool/dual-role:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  labelSelector: strimzi.io/cluster=my-cluster,strimzi.io/kind=Kafka,strimzi.io/name=my-cluster-kafka,strimzi.io/pool-name=dual-role
  nodeIds:
  - 0
  - 1
  observedGeneration: 3
  replicas: 2
  roles:
  - controller
  - broker
kafkatopic/my-topic:
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  observedGeneration: 3
  partitions: 12
  topicId: …
  topicName: my-topic
