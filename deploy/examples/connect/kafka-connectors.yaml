# Writes the rows of each table, and then every change, to the topic shop.public.<table>.
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata:
  name: shop-source
  labels:
    strimzi.io/cluster: debezium
spec:
  class: io.debezium.connector.postgresql.PostgresConnector
  tasksMax: 1
  autoRestart:
    enabled: true
  config:
    database.hostname: shop
    database.dbname: shop
    database.user: postgres
    database.password: ${dir:/mnt/databases:password}
    plugin.name: pgoutput
    topic.prefix: shop
    topic.creation.default.partitions: 3
    topic.creation.default.replication.factor: -1
---
# Applies these topics to the second database. Upserts by key make it harmless when a change is delivered twice.
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata:
  name: copy-sink
  labels:
    strimzi.io/cluster: debezium
spec:
  class: io.debezium.connector.jdbc.JdbcSinkConnector
  tasksMax: 1
  autoRestart:
    enabled: true
  config:
    connection.url: jdbc:postgresql://copy/copy
    connection.username: postgres
    connection.password: ${dir:/mnt/databases:password}
    topics.regex: shop\.public\..*
    insert.mode: upsert
    primary.key.mode: record_key
    delete.enabled: true
    schema.evolution: basic
    # Names each table after the last part of its topic.
    transforms: table
    transforms.table.type: org.apache.kafka.connect.transforms.RegexRouter
    transforms.table.regex: .*\.([^.]+)
    transforms.table.replacement: $1
