# The cluster under fire, with its topics and users, and a mirror to a second cluster. The test replaces $STORE.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: dual-role
  labels: {strimzi.io/cluster: my-cluster}
  annotations: {strimzi.io/next-node-ids: "[0-2]"}
spec: {replicas: 3, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi, class: fire}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: extra, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 0, roles: [broker], storage: {type: persistent-claim, size: 1Gi, deleteClaim: true}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: my-cluster
  annotations:
    ottla.io/key-algorithm: ECDSA
    ottla.io/healing-graces: volume=1s, rest=10s
    ottla.io/backup-to: store
    ottla.io/backup-every: 2m
spec:
  kafka:
    rack: {topologyKey: topology.kubernetes.io/zone}
    listeners:
      - {name: clients, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}
      - {name: mirror, port: 9094, type: internal, tls: true, authentication: {type: tls}}
    authorization: {type: simple}
    metricsConfig: {type: strimziMetricsReporter}
    config:
      default.replication.factor: 3
      min.insync.replicas: 2
      offsets.topic.num.partitions: 3
      transaction.state.log.num.partitions: 3
      group.initial.rebalance.delay.ms: 0
      log.cleaner.backoff.ms: 2000
      log.initial.task.delay.ms: 2000
      log.retention.check.interval.ms: 2000
      remote.log.manager.task.interval.ms: 2000
    tieredStorage:
      type: custom
      remoteStorageManager:
        config: $STORE
  cruiseControl:
    autoRebalance: [{mode: add-brokers}, {mode: remove-brokers}]
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: my-cluster}}
spec:
  partitions: 3
  replicas: 3
  config: {remote.storage.enable: true, segment.ms: 5000, local.retention.ms: 10000}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: invoices, labels: {strimzi.io/cluster: my-cluster}}
spec:
  partitions: 3
  replicas: 3
  config: {remote.storage.enable: true, segment.ms: 5000, local.retention.ms: 10000}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: balances, labels: {strimzi.io/cluster: my-cluster}}
spec:
  partitions: 3
  replicas: 3
  config: {cleanup.policy: compact, segment.ms: 5000, min.cleanable.dirty.ratio: 0.1}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: shop, labels: {strimzi.io/cluster: my-cluster}}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: "*"}, operations: [Read, Write, DescribeConfigs]}
      - {resource: {type: group, name: copiers}, operations: [Read]}
      - {resource: {type: transactionalId, name: copier}, operations: [Write]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: mirror, labels: {strimzi.io/cluster: my-cluster}}
spec:
  authentication: {type: tls}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: "*"}, operations: [Read, DescribeConfigs]}
      - {resource: {type: group, name: "*"}, operations: [Describe]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: standby, labels: {strimzi.io/cluster: standby}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: standby, annotations: {ottla.io/key-algorithm: ECDSA}}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config: {group.initial.rebalance.delay.ms: 0, offsets.topic.num.partitions: 3}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: my, annotations: {ottla.io/runtime: native}}
spec:
  replicas: 1
  target:
    alias: standby
    bootstrapServers: standby-kafka-bootstrap:9092
    groupId: mirror
    configStorageTopic: mirror-configs
    offsetStorageTopic: mirror-offsets
    statusStorageTopic: mirror-status
  mirrors:
    - source:
        alias: main
        bootstrapServers: my-cluster-kafka-bootstrap:9094
        tls:
          trustedCertificates: [{secretName: my-cluster-cluster-ca-cert, certificate: ca.crt}]
        authentication:
          type: tls
          certificateAndKey: {secretName: mirror, certificate: user.crt, key: user.key}
      topicsPattern: orders,invoices,balances
      sourceConnector:
        config:
          ottla.identical.offsets: true
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
          config.properties.exclude: .*throttled.replicas,min.insync.replicas,remote.*,local.retention.*
          sync.topic.acls.enabled: false
          offset-syncs.topic.location: target
