apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata:
  name: my
  namespace: streams
  annotations:
    strimzi.io/use-connector-resources: "true"
spec:
  replicas: 3
  bootstrapServers: kafka:9092
  groupId: connect
  configStorageTopic: connect-configs
  offsetStorageTopic: connect-offsets
  statusStorageTopic: connect-status
  image: registry.example/own:1
  tls:
    trustedCertificates: [{secretName: ca, pattern: "*.crt"}]
  authentication:
    type: tls
    certificateAndKey: {secretName: user, certificate: user.crt, key: user.key}
  config:
    config.providers: env
    config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
    value.converter.password: ${strimzisecrets:streams/user:password}
    scheduled.rebalance.max.delay.ms: 10000
  resources:
    limits: {memory: 1Gi}
  jvmOptions:
    -Xms: 256m
    -XX: {UseZGC: "true", MaxGCPauseMillis: "20", UnlockExperimentalVMOptions: "true"}
    javaSystemProperties: [{name: file.encoding, value: UTF-8}]
  jmxOptions:
    authentication: {type: password}
  readinessProbe: {periodSeconds: 7}
  logging:
    type: inline
    loggers: {rootLogger.level: DEBUG}
  metricsConfig:
    type: jmxPrometheusExporter
    valueFrom:
      configMapKeyRef: {name: metrics, key: rules.yaml}
  tracing: {type: opentelemetry}
  rack: {topologyKey: topology.kubernetes.io/zone}
  externalConfiguration:
    env:
      - name: PASSWORD
        valueFrom:
          secretKeyRef: {name: user, key: password}
    volumes:
      - name: database
        secret: {secretName: user}
  template:
    pod:
      metadata:
        labels: {team: data}
      priorityClassName: high
    connectContainer:
      env: [{name: OTEL_SERVICE_NAME, value: connect}]
    apiService:
      metadata:
        annotations: {team: data}
    podDisruptionBudget: {maxUnavailable: 2}
