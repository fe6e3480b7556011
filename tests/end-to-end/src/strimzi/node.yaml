apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-0-<POD>, labels: {strimzi.io/pool-name: dual-role}, annotations: {strimzi.io/delete-claim: "false"}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-1-<POD>, labels: {strimzi.io/pool-name: dual-role}, annotations: {strimzi.io/delete-claim: "false"}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: <POD>, labels: {strimzi.io/pool-name: dual-role, strimzi.io/pod-name: <POD>}}
data:
  cluster.id: <CLUSTER_ID>
  metadata.version: <METADATA_VERSION>
  server.config: |
    node.id=<ID>
    process.roles=broker,controller
    controller.quorum.voters=0@my-cluster-dual-role-0.my-cluster-kafka-brokers.<NAMESPACE>.svc.cluster.local:9090,1@my-cluster-dual-role-1.my-cluster-kafka-brokers.<NAMESPACE>.svc.cluster.local:9090,5@my-cluster-dual-role-5.my-cluster-kafka-brokers.<NAMESPACE>.svc.cluster.local:9090
    log.dirs=/var/lib/kafka/data-0/kafka-log<ID>,/var/lib/kafka/data-1/kafka-log<ID>
    metadata.log.dir=/var/lib/kafka/data-0/kafka-log<ID>

    listeners=CONTROLPLANE-9090://:9090,REPLICATION-9091://:9091,PLAIN-9092://:9092,TLS-9093://:9093
    advertised.listeners=CONTROLPLANE-9090://<POD>.my-cluster-kafka-brokers.<NAMESPACE>.svc:9090,REPLICATION-9091://<POD>.my-cluster-kafka-brokers.<NAMESPACE>.svc:9091,PLAIN-9092://<POD>.my-cluster-kafka-brokers.<NAMESPACE>.svc:9092,TLS-9093://<POD>.my-cluster-kafka-brokers.<NAMESPACE>.svc:9093
    listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,PLAIN-9092:PLAINTEXT,TLS-9093:SASL_SSL
    controller.listener.names=CONTROLPLANE-9090
    inter.broker.listener.name=REPLICATION-9091

    # Strimzi's provider asks the API server. This one finds the same Secrets below the working directory.
    config.providers=strimzisecrets
    config.providers.strimzisecrets.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    ssl.keystore.type=PEM
    ssl.keystore.key=${strimzisecrets:<NAMESPACE>/<POD>:<POD>.key}
    ssl.keystore.certificate.chain=${strimzisecrets:<NAMESPACE>/<POD>:<POD>.crt}
    ssl.truststore.type=PEM
    ssl.truststore.certificates=${strimzisecrets:<NAMESPACE>/my-cluster-trustbundle:cluster-ca.crt}
    listener.name.controlplane-9090.ssl.client.auth=required
    listener.name.replication-9091.ssl.client.auth=required
    sasl.enabled.mechanisms=SCRAM-SHA-512
    listener.name.tls-9093.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users=User:CN=my-cluster-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi;User:ANONYMOUS

    offsets.topic.replication.factor=3
    offsets.topic.num.partitions=3
    transaction.state.log.replication.factor=3
    transaction.state.log.num.partitions=3
    transaction.state.log.min.isr=2
    default.replication.factor=3
    min.insync.replicas=2
    group.initial.rebalance.delay.ms=0

    # Unlike Strimzi's nodes, these must start on an overloaded machine.
    initial.broker.registration.timeout.ms=300000
    log.cleaner.dedupe.buffer.size=4194304
