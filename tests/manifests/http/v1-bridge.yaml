# Strimzi 1.2: HTTPS, the metrics reporter and tracing. The login is Ottla's own.
apiVersion: kafka.strimzi.io/v1
kind: KafkaBridge
metadata:
  name: edge
spec:
  replicas: 2
  bootstrapServers: my-cluster-kafka-bootstrap:9094
  authentication:
    type: scram-sha-512
    username: my-user
    passwordSecret: {secretName: my-user, password: password}
  http:
    port: 8443
    tls:
      certificateAndKey: {secretName: server, certificate: tls.crt, key: tls.key}
      config:
        ssl.enabled.protocols: TLSv1.3
  consumer:
    enabled: false
  config:
    bridge.http.authentication: basic
    bridge.executor.pool.size: 8
    http.port: 1234
  metricsConfig:
    type: strimziMetricsReporter
    values:
      allowList: ["kafka_producer_.*"]
  tracing:
    type: opentelemetry
