apiVersion: v1
kind: Secret
metadata:
  name: my-user
  labels:
    app.kubernetes.io/instance: my-user
    app.kubernetes.io/managed-by: strimzi-user-operator
    app.kubernetes.io/name: strimzi-user-operator
    app.kubernetes.io/part-of: strimzi-my-user
    strimzi.io/cluster: my-cluster
    strimzi.io/kind: KafkaUser
stringData:
  password: <PASSWORD>
  sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required username="my-user" password="<PASSWORD>";
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: my-user, labels: {strimzi.io/cluster: my-cluster}}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls: [{resource: {type: topic, name: my-topic}, operations: [Write]}]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: my-topic, labels: {strimzi.io/cluster: my-cluster}, finalizers: [strimzi.io/topic-operator]}
spec: {partitions: 3, replicas: 3, config: {min.insync.replicas: 2}}
