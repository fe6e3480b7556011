# Proposes to move the replicas on JBOD volume 1 of broker 0 to the other volumes of that broker.
apiVersion: kafka.strimzi.io/v1
kind: KafkaRebalance
metadata:
  name: empty-disk
  labels:
    strimzi.io/cluster: my-cluster
spec:
  mode: remove-disks
  moveReplicasOffVolumes:
    - brokerId: 0
      volumeIds: [1]
