apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaBridge
metadata: {name: my}
spec: {replicas: 1, bootstrapServers: "my-cluster-kafka-bootstrap:9092", http: {port: 8083}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata: {name: my}
spec:
  replicas: 1
  connectCluster: target
  clusters:
    - {alias: own, bootstrapServers: "my-cluster-kafka-brokers:9092"}
    - alias: target
      bootstrapServers: my-cluster-kafka-bootstrap:9092
      config: {offset.storage.partitions: 1, status.storage.partitions: 1}
  mirrors:
    - sourceCluster: own
      targetCluster: target
      topicsPattern: my-topic
      sourceConnector: {config: {replication.factor: 3, sync.topic.acls.enabled: "false"}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata: {name: my, annotations: {strimzi.io/use-connector-resources: "true"}}
spec:
  replicas: 2
  bootstrapServers: my-cluster-kafka-bootstrap:9092
  jvmOptions: {-Xms: 128m, -Xmx: 256m}
  config: {offset.flush.interval.ms: 1000, scheduled.rebalance.max.delay.ms: 0, plugin.discovery: service_load}
  template:
    connectContainer:
      env: [{name: OTTLA_JAVA_PROFILE, value: short}]
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: {name: copy, labels: {strimzi.io/cluster: my}}
spec:
  class: org.apache.kafka.connect.mirror.MirrorSourceConnector
  config:
    source.cluster.alias: connect
    source.cluster.bootstrap.servers: my-cluster-kafka-bootstrap:9092
    target.cluster.bootstrap.servers: my-cluster-kafka-bootstrap:9092
    topics: my-topic
    replication.factor: "3"
    emit.offset-syncs.enabled: "false"
    sync.topic.acls.enabled: "false"
    key.converter: org.apache.kafka.connect.converters.ByteArrayConverter
    value.converter: org.apache.kafka.connect.converters.ByteArrayConverter
