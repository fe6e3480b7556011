# The sample gets older, so nothing in it may expire. It holds its own copy of this file.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: nodes, labels: {strimzi.io/cluster: shop}}
spec:
  replicas: 3
  roles: [controller, broker]
  storage: {type: persistent-claim, size: 1Gi}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: shop}
spec:
  clusterCa: {validityDays: 36500}
  clientsCa: {validityDays: 36500}
  entityOperator: {topicOperator: {}, userOperator: {}}
  kafka:
    listeners:
    - {name: plain, port: 9092, type: internal, tls: false}
    - {name: scram, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}
    - {name: mutual, port: 9094, type: internal, tls: true, authentication: {type: tls}}
    authorization: {type: simple, superUsers: [ANONYMOUS]}
    rack: {topologyKey: topology.kubernetes.io/zone}
    tieredStorage:
      type: custom
      remoteStorageManager:
        config: {storage.backend.class: FileSystemStorage, storage.root: /run/sample/tiered}
    config:
      default.replication.factor: 3
      min.insync.replicas: 2
      group.initial.rebalance.delay.ms: 0
      log.cleaner.backoff.ms: 1000
      log.initial.task.delay.ms: 1000
      log.retention.check.interval.ms: 1000
      log.retention.ms: -1
      metadata.log.max.record.bytes.between.snapshots: 4096
      offsets.retention.minutes: 100000000
      offsets.topic.num.partitions: 1
      ottla.audit.enable: true
      ottla.audit.retention.ms: -1
      ottla.diskless.parcel.min.bytes: 0
      ottla.diskless.timeout.ms: 10000
      ottla.journal.bytes: 1048576
      ottla.trash.disk.used.percent.max: 100
      ottla.trash.retention.ms: 3153600000000
      remote.log.manager.task.interval.ms: 1000
      share.coordinator.state.topic.num.partitions: 1
      transaction.state.log.num.partitions: 1
      transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: shop}}
spec: {partitions: 1}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: password, labels: {strimzi.io/cluster: shop}}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: orders}, operations: [Read]}]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: certificate, labels: {strimzi.io/cluster: shop}}
spec:
  authentication: {type: tls}
  authorization: {type: simple, acls: [{resource: {type: topic, name: orders}, operations: [Read]}]}
---
apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
metadata: {name: schemas, labels: {strimzi.io/cluster: shop}}
spec: {replicas: 1}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: single, labels: {strimzi.io/cluster: standby}}
spec:
  replicas: 1
  roles: [controller, broker]
  storage:
    type: jbod
    volumes: [{id: 0, type: persistent-claim, size: 1Gi}, {id: 1, type: persistent-claim, size: 1Gi}]
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: standby}
spec:
  clusterCa: {validityDays: 36500}
  clientsCa: {validityDays: 36500}
  kafka:
    listeners: [{name: plain, port: 9095, type: internal, tls: false}]
    config:
      group.initial.rebalance.delay.ms: 0
      log.retention.ms: -1
      offsets.retention.minutes: 100000000
      offsets.topic.num.partitions: 1
      transaction.state.log.num.partitions: 1
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: mirror, annotations: {ottla.io/runtime: native}}
spec:
  replicas: 1
  target:
    alias: standby
    bootstrapServers: standby-kafka-bootstrap:9095
    groupId: mirror
    configStorageTopic: __mirror-configs
    offsetStorageTopic: __mirror-offsets
    statusStorageTopic: __mirror-status
    config:
      config.storage.replication.factor: 1
      offset.storage.replication.factor: 1
      offset.storage.partitions: 1
      status.storage.replication.factor: 1
      status.storage.partitions: 1
  mirrors:
  - source: {alias: shop, bootstrapServers: "shop-kafka-bootstrap:9092"}
    topicsPattern: orders,payments
    sourceConnector:
      state: running
      config: {ottla.failback.to: shop, replication.factor: 1, refresh.topics.interval.seconds: 1, sync.topic.acls.enabled: false}
    checkpointConnector:
      state: running
      config:
        checkpoints.topic.replication.factor: 1
        emit.checkpoints.interval.seconds: 1
        refresh.groups.interval.seconds: 1
        sync.group.offsets.enabled: true
        sync.group.offsets.interval.seconds: 1
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: opposite, annotations: {ottla.io/runtime: native}}
spec:
  replicas: 1
  target:
    alias: shop
    bootstrapServers: shop-kafka-bootstrap:9092
    groupId: opposite
    configStorageTopic: __opposite-configs
    offsetStorageTopic: __opposite-offsets
    statusStorageTopic: __opposite-status
    config: {offset.storage.partitions: 1, status.storage.partitions: 1}
  mirrors:
  - source: {alias: standby, bootstrapServers: "standby-kafka-bootstrap:9095"}
    topicsPattern: payments
    sourceConnector:
      config: {ottla.failback.to: shop, sync.topic.acls.enabled: false}
    checkpointConnector:
      config: {sync.group.offsets.enabled: true}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: host, labels: {strimzi.io/cluster: shared}}
spec:
  replicas: 1
  roles: [controller, broker]
  storage: {type: persistent-claim, size: 1Gi}
---
# Tenants need a cluster without anonymous super users.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: shared}
spec:
  clusterCa: {validityDays: 36500}
  clientsCa: {validityDays: 36500}
  entityOperator: {topicOperator: {}, userOperator: {}}
  tenants: [{namespace: team, quotas: {producerByteRate: 234567}}]
  kafka:
    listeners:
    - {name: scram, port: 9096, type: internal, tls: true, authentication: {type: scram-sha-512}}
    - {name: mutual, port: 9097, type: internal, tls: true, authentication: {type: tls}}
    authorization: {type: simple}
    config:
      group.initial.rebalance.delay.ms: 0
      log.retention.ms: -1
      offsets.retention.minutes: 100000000
      offsets.topic.num.partitions: 1
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: team.events, namespace: team, labels: {strimzi.io/cluster: shared, strimzi.io/cluster-namespace: default}}
spec: {partitions: 1}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: password, namespace: team, labels: {strimzi.io/cluster: shared, strimzi.io/cluster-namespace: default}}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: team.events}, operations: [Write]}]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: certificate, namespace: team, labels: {strimzi.io/cluster: shared, strimzi.io/cluster-namespace: default}}
spec:
  authentication: {type: tls}
  authorization:
    type: simple
    acls:
    - {resource: {type: topic, name: team., patternType: prefix}, operations: [Read]}
    - {resource: {type: group, name: team., patternType: prefix}, operations: [Read]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: leaving, labels: {strimzi.io/cluster: old}}
spec:
  replicas: 1
  roles: [controller, broker]
  storage: {type: persistent-claim, size: 1Gi}
---
# The two ends of a migration.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: old}
spec:
  clusterCa: {validityDays: 36500}
  clientsCa: {validityDays: 36500}
  kafka:
    listeners: [{name: plain, port: 9098, type: internal, tls: false}]
    authorization: {type: simple, superUsers: [ANONYMOUS]}
    config:
      group.initial.rebalance.delay.ms: 0
      log.retention.ms: -1
      offsets.retention.minutes: 100000000
      offsets.topic.num.partitions: 1
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: arriving, labels: {strimzi.io/cluster: new}}
spec:
  replicas: 1
  roles: [controller, broker]
  storage: {type: persistent-claim, size: 1Gi}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: new}
spec:
  clusterCa: {validityDays: 36500}
  clientsCa: {validityDays: 36500}
  kafka:
    listeners: [{name: plain, port: 9099, type: internal, tls: false}]
    authorization: {type: simple, superUsers: [ANONYMOUS]}
    config:
      group.initial.rebalance.delay.ms: 0
      log.retention.ms: -1
      offsets.retention.minutes: 100000000
      offsets.topic.num.partitions: 1
      transaction.state.log.num.partitions: 1
