# The age before lists of listeners took hold: everything at once, in one object.
apiVersion: kafka.strimzi.io/v1beta1
kind: Kafka
metadata:
  name: elder
spec:
  kafka:
    version: 2.5.0
    replicas: 1
    image: strimzi/kafka:0.18.0-kafka-2.5.0
    listeners:
      plain:
        networkPolicyPeers:
        - podSelector:
            matchLabels:
              role: frontend
        - namespaceSelector:
            matchExpressions:
            - key: team
              operator: In
              values:
              - archive
      tls:
        authentication:
          type: oauth
          clientId: broker
          clientSecret:
            secretName: oauth
            key: secret
          validIssuerUri: https://issuer.example.com
          introspectionEndpointUri: https://issuer.example.com/introspect
          tlsTrustedCertificates:
          - secretName: issuer
            certificate: ca.crt
        configuration:
          brokerCertChainAndKey:
            secretName: own
            certificate: tls.crt
            key: tls.key
      external:
        type: ingress
        class: nginx
        configuration:
          bootstrap:
            host: bootstrap.example.com
            dnsAnnotations:
              external-dns.alpha.kubernetes.io/ttl: "60"
          brokers:
          - broker: 0
            host: broker-0.example.com
    rack:
      topologyKey: topology.kubernetes.io/zone
    brokerRackInitImage: example/init:latest
    jmxOptions:
      authentication:
        type: password
    metrics: {}
    logging:
      type: external
      name: kafka-logging
    config:
      auto.create.topics.enable: false
      offsets.topic.replication.factor: 1
      transaction.state.log.replication.factor: 1
      transaction.state.log.min.isr: 1
      listeners: PLAINTEXT://:9999
      num.partitions: "6"
    storage:
      type: jbod
      volumes:
      - id: 0
        type: persistent-claim
        size: 1Gi
        class: standard
        deleteClaim: true
        overrides:
        - broker: 0
          class: standard
      - id: 3
        type: persistent-claim
        size: 2Gi
        deleteClaim: true
    template:
      statefulset:
        podManagementPolicy: OrderedReady
        metadata:
          labels:
            cost-centre: 42
      pod:
        metadata:
          annotations:
            note: elder
        terminationGracePeriodSeconds: 120
        securityContext:
          runAsUser: 2000
          fsGroup: 2000
      kafkaContainer:
        env:
        - name: EXAMPLE
          value: "1"
      externalBootstrapService:
        externalTrafficPolicy: Local
        loadBalancerSourceRanges:
        - 10.0.0.0/8
  zookeeper:
    replicas: 3
    storage:
      type: persistent-claim
      size: 1Gi
      overrides:
      - broker: 0
        class: zone-a
    metrics: {}
  entityOperator:
    tlsSidecar:
      logLevel: debug
    topicOperator:
      reconciliationIntervalSeconds: 60
      topicMetadataMaxAttempts: 3
    userOperator:
      zookeeperSessionTimeoutSeconds: 6
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - labelSelector:
            matchLabels:
              app: other
          topologyKey: kubernetes.io/hostname
  clusterCa:
    validityDays: 365
    renewalDays: 30
  jmxTrans:
    outputDefinitions:
    - outputType: com.googlecode.jmxtrans.model.output.StdOutWriter
      name: standardOut
    kafkaQueries:
    - targetMBean: kafka.server:type=BrokerTopicMetrics,name=*
      attributes:
      - Count
      outputs:
      - standardOut
