apiVersion: v1
kind: ServiceAccount
metadata: {name: my-cluster-kafka}
---
apiVersion: v1
kind: Service
metadata: {name: my-cluster-kafka-bootstrap, labels: {strimzi.io/discovery: "true"}}
spec:
  selector: {strimzi.io/cluster: my-cluster, strimzi.io/kind: Kafka, strimzi.io/name: my-cluster-kafka, strimzi.io/broker-role: "true"}
  ports:
    - {name: tcp-replication, port: 9091, targetPort: tcp-replication}
    - {name: tcp-clients, port: 9092, targetPort: tcp-clients}
    - {name: tcp-clientstls, port: 9093, targetPort: tcp-clientstls}
---
apiVersion: v1
kind: Service
metadata: {name: my-cluster-kafka-brokers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {strimzi.io/cluster: my-cluster, strimzi.io/kind: Kafka, strimzi.io/name: my-cluster-kafka}
  ports:
    - {name: tcp-ctrlplane, port: 9090, targetPort: tcp-ctrlplane}
    - {name: tcp-replication, port: 9091, targetPort: tcp-replication}
    - {name: tcp-kafkaagent, port: 8443, targetPort: tcp-kafkaagent}
    - {name: tcp-clients, port: 9092, targetPort: tcp-clients}
    - {name: tcp-clientstls, port: 9093, targetPort: tcp-clientstls}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: my-cluster-kafka}
spec:
  minAvailable: 2
  selector:
    matchLabels: {strimzi.io/cluster: my-cluster, strimzi.io/kind: Kafka, strimzi.io/name: my-cluster-kafka}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: my-cluster-network-policy-kafka}
spec:
  podSelector: &nodes
    matchLabels: {strimzi.io/cluster: my-cluster, strimzi.io/kind: Kafka, strimzi.io/name: my-cluster-kafka}
  ingress:
    - ports: [{port: 9090}, {port: 9091}]
      from:
        - podSelector: *nodes
        - podSelector: {matchLabels: {strimzi.io/kind: cluster-operator}}
    - ports: [{port: 9091}]
      from:
        - podSelector: {matchLabels: {strimzi.io/name: my-cluster-entity-operator}}
    - ports: [{port: 9092}, {port: 9093}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: my-cluster-entity-operator, labels: {strimzi.io/component-type: entity-operator}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: my-cluster-entity-operator, labels: {strimzi.io/component-type: entity-operator}}
spec:
  selector:
    matchLabels: {strimzi.io/cluster: my-cluster, strimzi.io/kind: Kafka, strimzi.io/name: my-cluster-entity-operator}
  template:
    metadata: {labels: {strimzi.io/component-type: entity-operator}}
    spec:
      serviceAccountName: my-cluster-entity-operator
      terminationGracePeriodSeconds: 1
      containers:
        - name: topic-operator
          image: <JAVA_IMAGE>
          args: [sleep, "86400"]
          securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
