# The cluster, the mirror and the bridge that Prometheus watches. The mirror copies from the cluster into itself.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: blue, labels: {strimzi.io/cluster: shop}}
spec:
  replicas: 3
  roles: [controller, broker]
  storage:
    type: jbod
    volumes:
      - {id: 0, type: persistent-claim, size: 128Mi, kraftMetadata: shared}
      - {id: 1, type: persistent-claim, size: 128Mi}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: shop, annotations: {ottla.io/key-algorithm: ECDSA}}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config:
      default.replication.factor: 3
      min.insync.replicas: 2
      offsets.topic.num.partitions: 3
      transaction.state.log.num.partitions: 3
      group.initial.rebalance.delay.ms: 0
      log.cleaner.backoff.ms: 500
      broker.session.timeout.ms: 9000
      ottla.lag.interval.ms: 500
      ottla.memory.limit.bytes: 268435456
  entityOperator: {topicOperator: {}, userOperator: {}}
  kafkaExporter: {}
  cruiseControl: {}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: shop}}
spec: {partitions: 3, replicas: 3}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: billing, labels: {strimzi.io/cluster: shop}}
spec: {authentication: {type: scram-sha-512}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rules}
data:
  # Gives the mirror's metrics their usual names.
  rules.yaml: |
    lowercaseOutputName: true
    rules:
    - pattern: 'type=Mirror(\w+), source=(\w+), target=(\w+), (?:group=(\w+), )?topic=(.+), partition=(\d+)><>([\w-]+)'
      name: kafka_connect_mirror_mirror$1_$7
      labels: {source: $2, target: $3, group: $4, topic: $5, partition: $6}
    - pattern: 'type=(connector[\w-]*)-metrics, connector=([^,]+)(?:, task=(\d+))?><>(status|connector-\w+): (.+)'
      name: kafka_connect_$1_$4
      value: 1
      labels: {connector: $2, task: $3, $4: $5}
    - pattern: 'kafka.connect<type=(?:connect-)?([\w-]+)-metrics(?:, client-id=.+|, connector=([^,]+))?(?:, task=(\d+))?><>([\w-]+)'
      name: kafka_connect_$1_$4
      labels: {connector: $2, task: $3}
    - pattern: 'type=([\w-]+)-metrics, client-id=(.+)><>([\w-]+-total)'
      name: kafka_$1_$3
      type: COUNTER
      labels: {clientid: $2}
    - pattern: 'type=([\w-]+)-metrics, client-id=([^,]+)(?:, topic=(.+), partition=(\d+))?><>([\w-]+)'
      name: kafka_$1_$5
      labels: {clientid: $2, topic: $3, partition: $4}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: copy}
spec:
  replicas: 1
  metricsConfig: {type: jmxPrometheusExporter, valueFrom: {configMapKeyRef: {name: rules, key: rules.yaml}}}
  target:
    alias: to
    bootstrapServers: shop-kafka-bootstrap:9092
    groupId: copy
    configStorageTopic: copy-configs
    offsetStorageTopic: copy-offsets
    statusStorageTopic: copy-status
    config: {offset.storage.partitions: 3, status.storage.partitions: 3, offset.flush.interval.ms: 1000}
  mirrors:
    - source: {alias: from, bootstrapServers: "shop-kafka-brokers:9092"}
      topicsPattern: orders|old|wide
      groupsPattern: billing
      sourceConnector:
        config: {replication.factor: 3, refresh.topics.interval.seconds: 1, sync.topic.configs.enabled: false}
      checkpointConnector:
        config: {refresh.groups.interval.seconds: 1, emit.checkpoints.interval.seconds: 1}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaBridge
metadata: {name: web}
spec: {replicas: 1, bootstrapServers: "shop-kafka-bootstrap:9092", http: {port: 8080}}
