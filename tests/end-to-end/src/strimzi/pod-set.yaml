apiVersion: core.strimzi.io/v1beta2
kind: StrimziPodSet
metadata:
  name: my-cluster-dual-role
  labels: {strimzi.io/pool-name: dual-role}
  annotations:
    strimzi.io/kafka-version: <VERSION>
    strimzi.io/storage: >-
      {"type":"jbod","volumes":[{"id":0,"type":"persistent-claim","size":"1Gi","kraftMetadata":"shared"},
      {"id":1,"type":"persistent-claim","size":"1Gi"}]}
spec:
  selector:
    matchLabels: {strimzi.io/cluster: my-cluster, strimzi.io/kind: Kafka, strimzi.io/name: my-cluster-kafka, strimzi.io/pool-name: dual-role}
