# Strimzi 0.20: the two kinds that later releases removed.
apiVersion: kafka.strimzi.io/v1beta1
kind: KafkaConnectS2I
metadata:
  name: openshift
spec:
  version: 2.6.0
  replicas: 1
  image: registry.example.com/base/connect-s2i:2.6
  insecureSourceRepository: true
  buildResources:
    limits:
      memory: 1Gi
  bootstrapServers: events-kafka-bootstrap:9092
  logging:
    type: external
    name: connect-logging
  tracing:
    type: jaeger
  template:
    deployment:
      metadata:
        labels:
          team: data
---
apiVersion: kafka.strimzi.io/v1beta1
kind: KafkaMirrorMaker
metadata:
  name: collect
spec:
  version: 2.6.0
  replicas: 2
  consumer:
    bootstrapServers: shop-kafka-bootstrap.shop.svc:9093
    groupId: collect
    numStreams: 3
    offsetCommitInterval: 10000
    tls:
      trustedCertificates:
        - secretName: shop-cluster-ca-cert
          certificate: ca.crt
    authentication:
      type: scram-sha-512
      username: collect
      passwordSecret:
        secretName: collect
        password: password
    config:
      auto.offset.reset: latest
  producer:
    bootstrapServers: events-kafka-bootstrap:9092
    abortOnSendFailure: false
    config:
      max.request.size: 2097152
  whitelist: shop\..*
  jvmOptions:
    -Xmx: 1g
  logging:
    type: inline
    loggers:
      mirrormaker.root.logger: INFO
  template:
    mirrorMakerContainer:
      env:
        - name: TZ
          value: UTC
