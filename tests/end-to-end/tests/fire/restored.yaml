# A cluster that is filled from the last backup.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: restored, labels: {strimzi.io/cluster: restored}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: ephemeral}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: restored
  annotations:
    ottla.io/key-algorithm: ECDSA
    ottla.io/restore-from: store
    ottla.io/restore-topic-config: remote.storage.enable=false
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
