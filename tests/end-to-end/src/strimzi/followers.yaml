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
