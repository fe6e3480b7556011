# The manifests of the samples beside this file. Each sample covers the clusters that existed at its release, so add
# clusters for new fields, and never change one.
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: outdated, namespace: streams, uid: 6f1c2c1e-7c55-4c0e-9d0f-2f6f0a3c9b11}
spec:
  kafka:
    version: 3.9.0
    replicas: 1
    listeners:
    - {name: plain, port: 9092, type: internal, tls: false}
    - name: mounted
      port: 9093
      type: internal
      tls: true
      authentication: {type: custom, sasl: false, secrets: [{secretName: trust, key: ca.crt}]}
    storage: {type: ephemeral, sizeLimit: 1Gi}
    config:
      log.message.timestamp.difference.max.ms: 60000
      offsets.topic.segment.bytes: 1000
      num.replica.fetchers: 4
      num.recovery.threads.per.data.dir: 4
      socket.connection.setup.timeout.ms: 2000
      socket.connection.setup.timeout.max.ms: 9000
      num.io.threads: 16
      num.partitions: 3
      log.retention.ms: 3600000
    quotas: {type: strimzi, producerByteRate: 1000000, minAvailableRatioPerVolume: 0.1}
  zookeeper: {replicas: 1, storage: {type: ephemeral}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: services, namespace: streams, uid: 6f1c2c1e-7c55-4c0e-9d0f-2f6f0a3c9b11}
spec:
  kafka:
    replicas: 1
    listeners:
    - name: tokens
      port: 9093
      type: internal
      tls: true
      authentication:
        type: oauth
        validIssuerUri: https://login.example.com
        jwksEndpointUri: https://login.example.com/keys
        serverBearerTokenLocation: /var/run/secrets/kubernetes.io/serviceaccount/token
    authorization: {type: opa, url: "https://opa.example.com/v1/data/kafka/allow", superUsers: [admin]}
    storage: {type: persistent-claim, size: 1Gi}
    tieredStorage:
      type: custom
      remoteStorageManager:
        config:
          storage.backend.class: S3Storage
          storage.s3.bucket.name: records
          storage.aws.checksum.check.enabled: "false"
    logging: {type: inline, loggers: {rootLogger.level: DEBUG}}
    metricsConfig: {type: strimziMetricsReporter}
    config: {auto.create.topics.enable: "${strimzienv:CREATE}"}
    template:
      kafkaContainer: {env: [{name: CREATE, value: "false"}]}
  kafkaExporter: {topicRegex: orders.*}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: pooled, namespace: streams, uid: 6f1c2c1e-7c55-4c0e-9d0f-2f6f0a3c9b11, labels: {team: archive}}
spec:
  kafka:
    listeners:
    - {name: certified, port: 9093, type: internal, tls: true, authentication: {type: tls}}
    - name: password
      port: 9094
      type: cluster-ip
      tls: false
      authentication: {type: scram-sha-512}
      configuration: {maxConnections: 10}
    - {name: outside, port: 9095, type: nodeport, tls: true, configuration: {brokers: [{broker: 0, nodePort: 32000}]}}
    authorization: {type: simple, superUsers: [admin]}
    rack: {topologyKey: topology.kubernetes.io/zone}
    config: {ssl.enabled.protocols: TLSv1.3}
    readinessProbe: {periodSeconds: 3}
    template:
      serviceAccount: {metadata: {annotations: {eks.amazonaws.com/role-arn: brokers}}}
  cruiseControl: {}
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: brokers, namespace: streams, labels: {strimzi.io/cluster: pooled}}
spec:
  replicas: 1
  roles: [broker]
  storage:
    type: jbod
    volumes:
    - {id: 0, type: persistent-claim, size: 10Gi}
    - {id: 1, type: persistent-claim, size: 1Gi, kraftMetadata: shared}
  resources: {requests: {cpu: 0.5, memory: 256Mi}}
  jvmOptions: {-Xmx: 2g}
  template:
    pod:
      metadata: {annotations: {sidecar.istio.io/inject: "false"}}
      imagePullSecrets: [{name: own}]
      terminationGracePeriodSeconds: 90
      tolerations: [{key: kafka, operator: Exists}]
      volumes: [{name: extra, secret: {secretName: extra}}]
    kafkaContainer: {volumeMounts: [{name: extra, mountPath: /mnt/extra}]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: controllers, namespace: streams, labels: {strimzi.io/cluster: pooled}}
spec: {replicas: 1, roles: [controller], storage: {type: persistent-claim, size: 1Gi}}
