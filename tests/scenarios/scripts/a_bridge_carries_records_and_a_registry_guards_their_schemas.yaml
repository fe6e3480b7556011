kafka/my-cluster:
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
  - addresses: …
    bootstrapServers: …
    certificates: …
    name: secure
  observedGeneration: 1
  operatorLastSuccessfulVersion: 1.1.0
  phase: Ready
  readyBrokers: 1/1
  registeredNodeIds:
  - 0
kafkabridge/my-bridge:
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  labelSelector: strimzi.io/cluster=my-bridge,strimzi.io/kind=KafkaBridge,strimzi.io/name=my-bridge-bridge
  observedGeneration: 1
  replicas: 1
  url: …
kafkanodepool/dual-role:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    status: 'True'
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
schema/my-topic-value:
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  id: 1
  observedGeneration: 1
  subject: my-topic-value
  version: 1
schemaregistry/schemas:
  bootstrapServers: …
  conditions:
  - lastTransitionTime: …
    status: 'True'
    type: Ready
  groupId: schema-registry
  labelSelector: strimzi.io/cluster=schemas,strimzi.io/kind=SchemaRegistry,strimzi.io/name=schemas-registry
  observedGeneration: 3
  replicas: 1
  topic: _schemas
  url: …
