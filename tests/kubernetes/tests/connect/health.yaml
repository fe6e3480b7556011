# The resources of health.rs. The test removes the part `life`:
#   change   a patch of the spec
#   mistake  a patch that the API server accepts and the operator refuses
#   pod      a pod that must have started, or been replaced, before Flux may call the resource current
#   pause    "false" if the resource is never paused
#   a stage  its verdicts, where they are not the usual ones
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: c, annotations: {ottla.io/key-algorithm: ECDSA}}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}
  entityOperator: {topicOperator: {}, userOperator: {}}
  cruiseControl: {}
life:
  pod: c-a-0
  change: {kafka: {readinessProbe: {timeoutSeconds: 7}}}
  mistake: {kafka: {listeners: [{name: plain, port: 9404, type: internal, tls: false}]}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: a, labels: {strimzi.io/cluster: c}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, size: 256Mi}}
life:
  pod: c-a-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
  # The pools of a paused Kafka keep their status.
  paused: Failed - Degraded
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: t, labels: {strimzi.io/cluster: c}}
spec: {partitions: 1}
life:
  change: {partitions: 2}
  mistake: {partitions: 1}
  # Argo CD's own check does not know `Ready=False`, which Strimzi's topics have too.
  invalid: Failed Progressing Degraded
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: unmanaged, labels: {strimzi.io/cluster: c}, annotations: {strimzi.io/managed: "false"}}
spec: {partitions: 1}
life:
  change: {partitions: 2}
  mistake: {partitions: 1}
  creating: &unmanaged Current Progressing Healthy
  ready: *unmanaged
  changed: InProgress Progressing Progressing
  rolled: *unmanaged
  invalid: *unmanaged
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: u, labels: {strimzi.io/cluster: c}}
spec: {authentication: {type: scram-sha-512}}
life:
  change: {quotas: {producerByteRate: 100000}}
  mistake: {authorization: {type: simple, acls: [{resource: {type: topic}, operations: [Read]}]}}
---
apiVersion: access.strimzi.io/v1alpha1
kind: KafkaAccess
metadata: {name: app}
spec: {kafka: {name: c}}
life:
  change: {secretName: other}
  mistake: {secretName: not a name}
  # Its Secret needs only the address of the cluster.
  creating: Current - Healthy
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaRebalance
metadata: {name: even, labels: {strimzi.io/cluster: c}, annotations: {strimzi.io/rebalance-auto-approval: "true"}}
spec: {}
life:
  change: {replicationThrottle: 1000000}
  mistake: {goals: [NoSuchGoal]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaRebalance
metadata: {name: template, annotations: {strimzi.io/rebalance-template: "true"}}
spec: {}
life:
  change: {replicationThrottle: 1000000}
  mistake: {goals: [NoSuchGoal]}
  unseen: InProgress - Healthy
  creating: &template Current - Healthy
  changed: InProgress - Healthy
  invalid: *template
  paused: *template
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaBridge
metadata: {name: b}
spec: {replicas: 1, bootstrapServers: "c-kafka-bootstrap:9092", http: {port: 8080}}
life:
  pod: b-bridge-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
---
apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
metadata: {name: r, labels: {strimzi.io/cluster: c}}
spec: {replicas: 1}
life:
  pod: r-registry-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
---
apiVersion: ottla.io/v1alpha1
kind: Schema
metadata: {name: s}
spec: {registry: r, schema: '"int"'}
life:
  change: {schema: '"long"'}
  mistake: {schema: null}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata: {name: k}
spec: {replicas: 1, bootstrapServers: "k:9092"}
life:
  pod: k-connect-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata: {name: host, annotations: {strimzi.io/use-connector-resources: "true"}}
spec: {replicas: 1, bootstrapServers: "host:9092"}
life:
  pod: host-connect-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
  # The connectors of a paused KafkaConnect would keep their status.
  pause: "false"
  paused: Failed Degraded Degraded
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata: {name: sink, labels: {strimzi.io/cluster: host}}
spec: {class: Sink, config: {topics: orders}}
life:
  change: {config: {topics: payments}}
  mistake: {class: null}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnectS2I
metadata: {name: o}
spec: {replicas: 1, bootstrapServers: "o:9092"}
life:
  pod: o-connect-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: m}
spec:
  replicas: 1
  target: {alias: b, bootstrapServers: "m:9092", groupId: m, configStorageTopic: mc, offsetStorageTopic: mo, statusStorageTopic: ms}
  mirrors: [{source: {alias: a, bootstrapServers: "127.0.0.1:1"}, topicsPattern: orders, sourceConnector: {}}]
life:
  pod: m-mirrormaker2-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker
metadata: {name: old}
spec: {replicas: 1, include: orders, consumer: {bootstrapServers: "127.0.0.1:1", groupId: old}, producer: {bootstrapServers: "old:9092"}}
life:
  pod: old-mirror-maker-0
  change: {template: {pod: {terminationGracePeriodSeconds: 7}}}
  mistake: {resources: {limits: {memory: []}}}
