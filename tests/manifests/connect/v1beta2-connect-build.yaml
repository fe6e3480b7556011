# Strimzi 0.28 to 0.45: a Kaniko build, OAuth as a type of its own, and metrics rules in a ConfigMap.
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata:
  name: capture
  annotations:
    strimzi.io/use-connector-resources: "true"
spec:
  version: 3.9.0
  replicas: 2
  bootstrapServers: events-kafka-bootstrap:9094
  tls: {}
  authentication:
    type: oauth
    tokenEndpointUri: https://login.example.com/token
    clientId: capture
    clientSecret:
      secretName: capture-oauth
      key: secret
    connectTimeoutSeconds: 10
    tlsTrustedCertificates:
      - secretName: login-ca
        pattern: "*.crt"
  config:
    group.id: capture
    config.storage.topic: capture-configs
    offset.storage.topic: capture-offsets
    status.storage.topic: capture-status
    config.providers: secrets
    config.providers.secrets.class: io.strimzi.kafka.KubernetesSecretConfigProvider
  resources:
    limits:
      memory: 2Gi
  readinessProbe:
    initialDelaySeconds: 15
  jvmOptions:
    -Xms: 512m
    -Xmx: 1g
    -XX:
      UseG1GC: true
    javaSystemProperties:
      - name: user.timezone
        value: UTC
  jmxOptions:
    authentication:
      type: password
  rack:
    topologyKey: topology.kubernetes.io/zone
  metricsConfig:
    type: jmxPrometheusExporter
    valueFrom:
      configMapKeyRef:
        name: connect-metrics
        key: rules.yaml
  build:
    output:
      type: docker
      image: registry.example.com/data/capture:latest
      pushSecret: registry-login
      additionalKanikoOptions: [--insecure, --reproducible]
    plugins:
      - name: postgres
        artifacts:
          - type: tgz
            url: https://downloads.example.com/postgres-plugin.tar.gz
            sha512sum: cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a81a538327af927da3e
          - type: other
            url: https://downloads.example.com/license?format=text
            fileName: license.txt
      - name: files
        artifacts:
          - type: maven
            group: org.apache.kafka
            artifact: connect-file
            version: 3.9.0
  template:
    deployment:
      deploymentStrategy: Recreate
    buildPod:
      priorityClassName: batch
    apiService:
      ipFamilyPolicy: PreferDualStack
    podDisruptionBudget:
      maxUnavailable: 2
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata:
  name: orders
  labels:
    strimzi.io/cluster: capture
spec:
  class: io.debezium.connector.postgresql.PostgresConnector
  autoRestart:
    enabled: true
  config:
    database.hostname: shop-database
    database.port: 5432
    database.password: ${secrets:shop-database:password}
    table.include.list: [public.orders, public.items]
