# Strimzi's objects for a KafkaConnect. The pod is repeated for each worker.
- apiVersion: v1
  kind: ServiceAccount
  metadata: &metadata
    name: my-connect
    labels: &labels
      app.kubernetes.io/managed-by: strimzi-cluster-operator
      strimzi.io/cluster: my
      strimzi.io/kind: KafkaConnect
      strimzi.io/name: my-connect
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: my-connect-config, labels: *labels}
  data:
    # The group and the topics have Strimzi's default names.
    kafka-connect.properties: |
      bootstrap.servers=my-cluster-kafka-bootstrap:9092
      group.id=connect-cluster
      config.storage.topic=connect-cluster-configs
      offset.storage.topic=connect-cluster-offsets
      offset.storage.partitions=1
      status.storage.topic=connect-cluster-status
      status.storage.partitions=1
      key.converter=org.apache.kafka.connect.json.JsonConverter
      value.converter=org.apache.kafka.connect.json.JsonConverter
      config.providers=strimzienv
      config.providers.strimzienv.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
      rest.advertised.host.name=${strimzienv:HOSTNAME}.my-connect.<NAMESPACE>.svc
      offset.flush.interval.ms=1000
      scheduled.rebalance.max.delay.ms=0
      plugin.discovery=service_load
- apiVersion: v1
  kind: Service
  metadata: {name: my-connect-api, labels: *labels}
  spec:
    selector: &selector {strimzi.io/cluster: my, strimzi.io/kind: KafkaConnect, strimzi.io/name: my-connect}
    ports: &ports [{name: rest-api, port: 8083, targetPort: rest-api}]
- apiVersion: v1
  kind: Service
  metadata: *metadata
  spec: {clusterIP: None, publishNotReadyAddresses: true, selector: *selector, ports: *ports}
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata: *metadata
  spec:
    podSelector: &workers {matchLabels: *selector}
    ingress:
      - ports: [{port: 8083}]
        from: [{podSelector: *workers}, {podSelector: {matchLabels: {strimzi.io/kind: cluster-operator}}}]
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: *metadata
  spec: {minAvailable: 1, selector: *workers}
- apiVersion: core.strimzi.io/v1beta2
  kind: StrimziPodSet
  metadata: *metadata
  spec:
    selector: *workers
    pods:
      - apiVersion: v1
        kind: Pod
        metadata: {labels: *labels, annotations: {strimzi.io/revision: abcdef01}}
        spec:
          subdomain: my-connect
          serviceAccountName: my-connect
          volumes: [{name: kafka-connect-configurations, configMap: {name: my-connect-config}}]
          containers:
            - name: my-connect
              image: <JAVA_IMAGE>
              args: [java, org.apache.kafka.connect.cli.ConnectDistributed, /opt/kafka/custom-config/kafka-connect.properties]
              env:
                - {name: CLASSPATH, value: /opt/kafka/libs/*}
                - {name: JAVA_TOOL_OPTIONS, value: "-Xms128m -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xverify:none"}
              ports: [{name: rest-api, containerPort: 8083}]
              # A worker that fails its probe on a busy machine would be restarted out of turn.
              readinessProbe: {httpGet: {path: /health, port: rest-api}, periodSeconds: 1, timeoutSeconds: 30, failureThreshold: 300}
              securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
              volumeMounts: [{name: kafka-connect-configurations, mountPath: /opt/kafka/custom-config}]
