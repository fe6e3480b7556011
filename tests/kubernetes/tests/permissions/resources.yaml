# Resources that make the operator use as many of its permissions as it can without running brokers.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: a, labels: {strimzi.io/cluster: c}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, size: 2Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: c}
spec:
  entityOperator: {topicOperator: {}}
  kafka:
    rack: {topologyKey: example.com/rack}
    listeners:
    - {name: plain, port: 9092, type: internal, tls: false}
    - {name: i, port: 9093, type: ingress, tls: true, configuration: {bootstrap: {host: i.test}, hostTemplate: "i{nodeId}.test"}}
    - {name: r, port: 9094, type: route, tls: true, configuration: {bootstrap: {host: r.test}, hostTemplate: "r{nodeId}.test"}}
    - {name: t, port: 9095, type: tlsroute, tls: true, configuration: {bootstrap: {host: t.test}, hostTemplate: "t{nodeId}.test", parentRefs: [{name: g}]}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: t, labels: {strimzi.io/cluster: c}, finalizers: [strimzi.io/topic-operator], annotations: {strimzi.io/managed: "false"}}
spec: {}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: u, labels: {strimzi.io/cluster: c}}
spec: {}
---
apiVersion: access.strimzi.io/v1alpha1
kind: KafkaAccess
metadata: {name: app}
spec: {kafka: {name: c}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata: {name: b}
spec:
  bootstrapServers: "b:9092"
  build:
    output: {type: docker, image: registry.test/connect:1}
    plugins: [{name: jar, artifacts: [{type: jar, url: "https://plugins.test/p.jar"}]}]
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnectS2I
metadata: {name: s}
spec:
  bootstrapServers: "s:9092"
  build:
    output: {type: docker, image: registry.test/connect:2}
    plugins: [{name: jar, artifacts: [{type: jar, url: "https://plugins.test/p.jar"}]}]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata: {name: x, labels: {strimzi.io/cluster: b}}
spec: {class: Sink}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata: {name: m}
spec:
  connectCluster: b
  clusters: [{alias: a, bootstrapServers: "a:9092"}, {alias: b, bootstrapServers: "m:9092"}]
  mirrors: [{sourceCluster: a, targetCluster: b, sourceConnector: {}}]
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker
metadata: {name: o}
spec: {replicas: 1, include: t, consumer: {bootstrapServers: "a:9092", groupId: g}, producer: {bootstrapServers: "o:9092"}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaRebalance
metadata: {name: r, labels: {strimzi.io/cluster: c}}
spec: {}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaBridge
metadata: {name: h}
spec: {replicas: 1, bootstrapServers: "c:9092", http: {port: 8080}}
---
# The registry gets a user on this cluster's listener.
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: d, annotations: {strimzi.io/pause-reconciliation: "true"}}
spec:
  entityOperator: {userOperator: {}}
  kafka:
    listeners: [{name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}]
---
apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
metadata: {name: g, labels: {strimzi.io/cluster: d}}
spec: {}
---
apiVersion: ottla.io/v1alpha1
kind: Schema
metadata: {name: s}
spec: {registry: g, schema: '"long"'}
