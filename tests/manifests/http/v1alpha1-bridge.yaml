# Strimzi 0.20: the smallest bridge, and one with a client certificate and the oldest forms of logging and metrics.
apiVersion: kafka.strimzi.io/v1alpha1
kind: KafkaBridge
metadata:
  name: my-bridge
spec:
  replicas: 1
  bootstrapServers: my-cluster-kafka-bootstrap:9092
  http:
    port: 8080
---
apiVersion: kafka.strimzi.io/v1alpha1
kind: KafkaBridge
metadata:
  name: old
spec:
  image: strimzi/kafka-bridge:0.19.0
  bootstrapServers: my-cluster-kafka-bootstrap:9093
  tls:
    trustedCertificates:
      - secretName: my-cluster-cluster-ca-cert
        certificate: ca.crt
  authentication:
    type: tls
    certificateAndKey:
      secretName: my-user
      certificate: user.crt
      key: user.key
  http:
    port: 8080
  enableMetrics: true
  logging:
    type: inline
    loggers:
      log4j.rootLogger: WARN
  tracing:
    type: jaeger
  jvmOptions:
    -Xmx: 256m
