# One worker with Debezium's two connectors, which its pod downloads when it is created.
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnect
metadata:
  name: debezium
  annotations:
    strimzi.io/use-connector-resources: "true"
spec:
  replicas: 1
  bootstrapServers: changes-kafka-bootstrap:9092
  groupId: debezium
  configStorageTopic: debezium-configs
  offsetStorageTopic: debezium-offsets
  statusStorageTopic: debezium-status
  config:
    # Lets connectors name the files of the Secret, as ${dir:/mnt/databases:password}.
    config.providers: dir
    config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
    config.providers.dir.param.allowed.paths: /mnt/databases
    # The sink notices the topic of a new table within this time, instead of five minutes.
    consumer.metadata.max.age.ms: 5000
    # Instead of a minute. A worker that is killed before it stores Debezium's position takes a second snapshot.
    offset.flush.interval.ms: 5000
  resources:
    requests:
      memory: 1Gi
    limits:
      memory: 1Gi
  # Debezium's own plugin archives, from Maven's default repository.
  build:
    plugins:
      - name: debezium-postgres
        artifacts:
          - type: maven
            group: io.debezium
            artifact: debezium-connector-postgres:tar.gz:plugin
            version: 3.7.1.Final
      - name: debezium-jdbc
        artifacts:
          - type: maven
            group: io.debezium
            artifact: debezium-connector-jdbc:tar.gz:plugin
            version: 3.6.0.Final
  template:
    pod:
      volumes:
        - name: databases
          secret:
            secretName: databases
    connectContainer:
      volumeMounts:
        - name: databases
          mountPath: /mnt/databases
