# Strimzi 0.45: SCRAM, CORS, the settings of Kafka's clients, a rack, and every template.
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaBridge
metadata:
  name: shop
  labels:
    team: web
spec:
  replicas: 3
  bootstrapServers: my-cluster-kafka-bootstrap:9093
  tls:
    trustedCertificates:
      - secretName: my-cluster-cluster-ca-cert
        pattern: "*.crt"
  authentication:
    type: scram-sha-512
    username: my-user
    passwordSecret:
      secretName: my-user
      password: password
  http:
    port: 9000
    cors:
      allowedOrigins: ["https://shop.example.com", "https://.*\\.example\\.org"]
      allowedMethods: [GET, POST]
  consumer:
    timeoutSeconds: 60
    config:
      auto.offset.reset: earliest
      group.id: fixed
  producer:
    enabled: true
    config:
      acks: 1
      linger.ms: 5
  adminClient:
    config:
      request.timeout.ms: 10000
  resources:
    limits: {memory: 128Mi}
  readinessProbe:
    initialDelaySeconds: 15
    timeoutSeconds: 5
  logging:
    type: inline
    loggers:
      logger.bridge.level: DEBUG
  metricsConfig:
    type: jmxPrometheusExporter
    valueFrom:
      configMapKeyRef: {name: bridge-metrics, key: metrics-config.yml}
  rack:
    topologyKey: topology.kubernetes.io/zone
  clientRackInitImage: strimzi/operator:0.45.0
  template:
    deployment:
      metadata: {annotations: {owner: web}}
      deploymentStrategy: Recreate
    pod:
      metadata: {labels: {tier: edge}}
      terminationGracePeriodSeconds: 60
    apiService:
      metadata: {annotations: {scrape: "false"}}
      ipFamilyPolicy: SingleStack
    podDisruptionBudget:
      maxUnavailable: 2
    serviceAccount:
      metadata: {labels: {identity: bridge}}
    clusterRoleBinding:
      metadata: {labels: {audit: "yes"}}
    bridgeContainer:
      env:
        - {name: OTEL_SERVICE_NAME, value: shop}
