# A registry on another Kafka, with every field that the label would otherwise stand for.
apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
metadata:
  name: schemas
spec:
  replicas: 2
  bootstrapServers: kafka.example.com:9093
  tls:
    trustedCertificates:
      - {secretName: my-cluster-cluster-ca-cert, certificate: ca.crt}
  authentication:
    type: scram-sha-512
    username: my-user
    passwordSecret: {secretName: my-user, password: password}
  topic: contracts
  compatibility: FULL
  http:
    tls:
      certificateAndKey: {secretName: server, certificate: tls.crt, key: tls.key}
      trustedCertificates:
        - {secretName: my-cluster-cluster-ca-cert, certificate: ca.crt}
    authentication:
      type: mtls
    networkPolicyPeers:
      - podSelector: {matchLabels: {uses: schemas}}
  config:
    leader.eligibility: false
    kafkastore.topic: other
  template:
    registryContainer:
      env:
        - {name: TZ, value: UTC}
