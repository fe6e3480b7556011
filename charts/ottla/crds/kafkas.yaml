# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: kafkas.kafka.strimzi.io
spec:
  conversion:
    strategy: None
  group: kafka.strimzi.io
  names:
    categories:
    - strimzi
    kind: Kafka
    listKind: KafkaList
    plural: kafkas
    shortNames:
    - k
    singular: kafka
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: What the cluster is doing
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: Number of brokers that are ready, and of all
      jsonPath: .status.readyBrokers
      name: Brokers
      type: string
    - description: Whether the status has warnings
      jsonPath: .status.conditions[?(@.type=="Warning")].status
      name: Warnings
      type: string
    - description: Version of Kafka that the brokers speak
      jsonPath: .status.kafkaVersion
      name: Kafka version
      type: string
    - description: Version of the metadata log
      jsonPath: .status.kafkaMetadataVersion
      name: Metadata version
      type: string
    - description: Partitions without a leader
      jsonPath: .status.offlinePartitions
      name: Offline
      priority: 1
      type: integer
    - description: Partitions that lag
      jsonPath: .status.underReplicatedPartitions
      name: Under-replicated
      priority: 1
      type: integer
    - description: The active controller
      jsonPath: .status.quorumLeader
      name: Quorum leader
      priority: 1
      type: integer
    - description: When that CA expires
      jsonPath: .status.clusterCaExpiry
      name: Cluster CA expiry
      priority: 1
      type: string
    - description: When that CA expires
      jsonPath: .status.clientsCaExpiry
      name: Clients CA expiry
      priority: 1
      type: string
    - description: Time since the resource was created
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: the desired state of the cluster
            properties:
              clientsCa:
                description: the authority for the certificates of users
                properties:
                  certManager:
                    description: the issuer, for the type cert-manager
                    properties:
                      caCert:
                        description: the entry of a Secret with the CA certificates of the issuer, in PEM form
                        properties:
                          certificate:
                            description: key of the entry
                            type: string
                          secretName:
                            description: name of the Secret
                            type: string
                        type: object
                      issuerRef:
                        description: copied into each Certificate
                        properties:
                          group:
                            description: cert-manager.io by default
                            type: string
                          kind:
                            description: Issuer by default
                            type: string
                          name:
                            description: name of the issuer
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    description: whether a renewal keeps the CA's key (the default) or replaces it
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    description: false if you provide the CA, or cert-manager does
                    type: boolean
                  generateSecretOwnerReference:
                    description: false keeps the CA's Secrets when the cluster is deleted; true deletes them, and keeps no copy with the claims
                    type: boolean
                  renewalDays:
                    description: how long before its expiry a certificate is renewed; 30 by default
                    minimum: 1
                    type: integer
                  type:
                    description: 'who issues the certificates: the operator (the default) or cert-manager'
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    description: validity of new certificates; 365 by default
                    minimum: 1
                    type: integer
                type: object
              clusterCa:
                description: the authority for the certificates of the nodes
                properties:
                  certManager:
                    description: the issuer, for the type cert-manager
                    properties:
                      caCert:
                        description: the entry of a Secret with the CA certificates of the issuer, in PEM form
                        properties:
                          certificate:
                            description: key of the entry
                            type: string
                          secretName:
                            description: name of the Secret
                            type: string
                        type: object
                      issuerRef:
                        description: copied into each Certificate
                        properties:
                          group:
                            description: cert-manager.io by default
                            type: string
                          kind:
                            description: Issuer by default
                            type: string
                          name:
                            description: name of the issuer
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    description: whether a renewal keeps the CA's key (the default) or replaces it
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    description: false if you provide the CA, or cert-manager does
                    type: boolean
                  generateSecretOwnerReference:
                    description: false keeps the CA's Secrets when the cluster is deleted; true deletes them, and keeps no copy with the claims
                    type: boolean
                  renewalDays:
                    description: how long before its expiry a certificate is renewed; 30 by default
                    minimum: 1
                    type: integer
                  type:
                    description: 'who issues the certificates: the operator (the default) or cert-manager'
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    description: validity of new certificates; 365 by default
                    minimum: 1
                    type: integer
                type: object
              cruiseControl:
                description: settings of the operator's balancer, which needs no pod
                properties:
                  apiUsers:
                    description: 'no effect: Cruise Control''s REST API is not served'
                    properties:
                      type:
                        enum:
                        - hashLoginService
                        type: string
                      valueFrom:
                        description: an entry of a Secret
                        properties:
                          secretKeyRef:
                            description: as in Kubernetes
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    - valueFrom
                    type: object
                  autoRebalance:
                    description: the rebalances that the operator starts itself
                    items:
                      properties:
                        mode:
                          description: after a scale-up, before a scale-down, or when the load is uneven
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                        template:
                          description: a KafkaRebalance whose goals and limits are copied
                          properties:
                            name:
                              description: in the same namespace
                              type: string
                          type: object
                      required:
                      - mode
                      type: object
                    type: array
                  brokerCapacity:
                    description: the load that a broker can carry
                    properties:
                      cpu:
                        description: cores, such as 500m; by default from the broker's resources
                        pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                        type: string
                      cpuUtilization:
                        description: 'no effect: use cpu'
                        maximum: 100
                        minimum: 0
                        type: integer
                      disk:
                        description: 'no effect: the brokers report the sizes of their volumes'
                        pattern: ^[0-9]+([.][0-9]*)?([KMGTPE]i?|e[0-9]+)?$
                        type: string
                      inboundNetwork:
                        description: a rate such as 10MiB/s
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      outboundNetwork:
                        description: a rate such as 10MiB/s
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      overrides:
                        description: other capacities for some brokers
                        items:
                          properties:
                            brokers:
                              description: their ids
                              items:
                                type: integer
                              type: array
                            cpu:
                              description: cores, such as 500m
                              pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                              type: string
                            inboundNetwork:
                              description: a rate such as 10MiB/s
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                            outboundNetwork:
                              description: a rate such as 10MiB/s
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                          required:
                          - brokers
                          type: object
                        type: array
                    type: object
                  config:
                    description: goals, thresholds and limits, by Cruise Control's keys
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: 'no effect: there is no pod'
                    type: string
                  jvmOptions:
                    description: 'no effect: there is no pod'
                    properties:
                      -XX:
                        description: advanced options
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        description: initial heap
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        description: largest heap; 75% of the memory by default
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        description: logs garbage collections
                        type: boolean
                      javaSystemProperties:
                        description: system properties
                        items:
                          properties:
                            name:
                              description: its key
                              type: string
                            value:
                              description: its value
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    description: 'no effect: there is no pod'
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    description: the operator's log level for this cluster's rebalances and healing
                    properties:
                      loggers:
                        description: levels, by Log4j's keys
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        description: the ConfigMap, until 0.22
                        type: string
                      type:
                        description: inline reads loggers, and external reads valueFrom
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        description: a Log4j configuration
                        properties:
                          configMapKeyRef:
                            description: as in Kubernetes
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metrics:
                    description: 'no effect: there is no pod'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    description: 'no effect: there is no pod'
                    properties:
                      type:
                        description: the exporter reads valueFrom, and the reporter reads values
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        description: rules of the JMX exporter
                        properties:
                          configMapKeyRef:
                            description: as in Kubernetes
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        description: settings of the reporter
                        properties:
                          allowList:
                            description: regular expressions for the names to serve
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    description: 'no effect: there is no pod'
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    description: 'no effect: there is no pod'
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        description: 'limits, such as `memory: 4Gi`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        description: 'requests, such as `cpu: 500m`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    description: 'no effect: there is no pod'
                    properties:
                      apiService:
                        description: labels, annotations and IP families of the service
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      cruiseControlContainer:
                        description: template for the container
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        description: metadata and strategy of the Deployment, or of the StatefulSet of workers
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        description: template for the pods
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        description: labels, annotations and maxUnavailable of the PodDisruptionBudget
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        description: labels and annotations of the object
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        description: template for the container
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    description: 'no effect: no sidecar is needed'
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                type: object
              entityOperator:
                description: turns on the management of topics and users, which needs no pod
                properties:
                  affinity:
                    description: 'no effect: there is no pod'
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    description: only some variables of the two containers are read
                    properties:
                      deployment:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      entityOperatorRole:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorContainer:
                        description: only the variable STRIMZI_ALTERABLE_TOPIC_CONFIG is read
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorRoleBinding:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorContainer:
                        description: only the variables STRIMZI_IGNORED_USERS_PATTERN and STRIMZI_SCRAM_SHA_PASSWORD_LENGTH are read
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorRoleBinding:
                        description: 'no effect: there is no pod'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    description: 'no effect: no sidecar is needed'
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    description: 'no effect: there is no pod'
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  topicOperator:
                    description: manages KafkaTopic resources
                    properties:
                      image:
                        description: 'no effect: there is no pod'
                        type: string
                      jvmOptions:
                        description: 'no effect: there is no pod'
                        properties:
                          -XX:
                            description: advanced options
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            description: initial heap
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            description: largest heap; 75% of the memory by default
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            description: logs garbage collections
                            type: boolean
                          javaSystemProperties:
                            description: system properties
                            items:
                              properties:
                                name:
                                  description: its key
                                  type: string
                                value:
                                  description: its value
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        description: 'no effect: there is no pod'
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        description: the operator's log level for this cluster's topics
                        properties:
                          loggers:
                            description: levels, by Log4j's keys
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            description: the ConfigMap, until 0.22
                            type: string
                          type:
                            description: inline reads loggers, and external reads valueFrom
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            description: a Log4j configuration
                            properties:
                              configMapKeyRef:
                                description: as in Kubernetes
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        description: 'no effect: there is no pod'
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        description: time between full comparisons with the brokers; 120000 by default
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        description: the older form of reconciliationIntervalMs
                        minimum: 0
                        type: integer
                      resources:
                        description: 'no effect: there is no pod'
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            description: 'limits, such as `memory: 4Gi`'
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            description: 'requests, such as `cpu: 500m`'
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      startupProbe:
                        description: 'no effect: there is no pod'
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      topicMetadataMaxAttempts:
                        description: no effect
                        minimum: 0
                        type: integer
                      watchedNamespace:
                        description: namespace of the KafkaTopics, if the operator allows another than the cluster's
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        description: no effect
                        minimum: 0
                        type: integer
                    type: object
                  userOperator:
                    description: manages KafkaUser resources
                    properties:
                      image:
                        description: 'no effect: there is no pod'
                        type: string
                      jvmOptions:
                        description: 'no effect: there is no pod'
                        properties:
                          -XX:
                            description: advanced options
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            description: initial heap
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            description: largest heap; 75% of the memory by default
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            description: logs garbage collections
                            type: boolean
                          javaSystemProperties:
                            description: system properties
                            items:
                              properties:
                                name:
                                  description: its key
                                  type: string
                                value:
                                  description: its value
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        description: 'no effect: there is no pod'
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        description: the operator's log level for this cluster's users
                        properties:
                          loggers:
                            description: levels, by Log4j's keys
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            description: the ConfigMap, until 0.22
                            type: string
                          type:
                            description: inline reads loggers, and external reads valueFrom
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            description: a Log4j configuration
                            properties:
                              configMapKeyRef:
                                description: as in Kubernetes
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        description: 'no effect: there is no pod'
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        description: time between full comparisons with the brokers; 120000 by default
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        description: the older form of reconciliationIntervalMs
                        minimum: 0
                        type: integer
                      resources:
                        description: 'no effect: there is no pod'
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            description: 'limits, such as `memory: 4Gi`'
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            description: 'requests, such as `cpu: 500m`'
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      secretPrefix:
                        description: prefix of the names of users' Secrets
                        type: string
                      watchedNamespace:
                        description: namespace of the KafkaUsers, if the operator allows another than the cluster's
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        description: no effect
                        minimum: 0
                        type: integer
                    type: object
                type: object
              jmxTrans:
                description: 'no effect: the brokers serve their metrics to Prometheus'
                properties:
                  image:
                    type: string
                  kafkaQueries:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  logLevel:
                    type: string
                  outputDefinitions:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  resources:
                    description: CPU and memory requests and limits, as in Kubernetes
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                required:
                - outputDefinitions
                - kafkaQueries
                type: object
              kafka:
                description: the brokers and controllers
                properties:
                  affinity:
                    description: as in Kubernetes; template.pod.affinity takes precedence
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  authorization:
                    description: authorization of clients
                    properties:
                      allowOnError:
                        description: 'opa: allows a request if the policy cannot be asked'
                        type: boolean
                      authorizerClass:
                        description: 'custom: Kafka''s StandardAuthorizer, OpaAuthorizer or KeycloakAuthorizer'
                        type: string
                      clientId:
                        description: 'keycloak: the client that owns the permissions'
                        type: string
                      connectTimeoutSeconds:
                        description: 'keycloak: 60 by default'
                        minimum: 1
                        type: integer
                      delegateToKafkaAcls:
                        description: 'keycloak: ACLs decide what Keycloak does not grant'
                        type: boolean
                      disableTlsHostnameVerification:
                        description: 'keycloak: accepts a certificate for another host'
                        type: boolean
                      enableMetrics:
                        description: 'no effect: calls to the service are always counted'
                        type: boolean
                      expireAfterMs:
                        description: 'opa: how long a decision is cached; 20 seconds by default'
                        type: integer
                      grantsAlwaysLatest:
                        description: 'keycloak: fetches grants for each new session'
                        type: boolean
                      grantsGcPeriodSeconds:
                        description: 'keycloak: time between removals of unused grants; 300 by default'
                        minimum: 1
                        type: integer
                      grantsMaxIdleTimeSeconds:
                        description: 'keycloak: how long unused grants are kept; 300 by default'
                        minimum: 1
                        type: integer
                      grantsRefreshPeriodSeconds:
                        description: 'keycloak: time between refreshes of grants; 20 by default'
                        minimum: 0
                        type: integer
                      grantsRefreshPoolSize:
                        description: 'keycloak: refreshes at a time; 5 by default'
                        minimum: 1
                        type: integer
                      httpRetries:
                        description: 'keycloak: repetitions of a failed call; 0 by default'
                        minimum: 0
                        type: integer
                      includeAcceptHeader:
                        description: 'keycloak: sends an Accept header; true by default'
                        type: boolean
                      initialCacheCapacity:
                        description: 'no effect: the cache grows as needed'
                        type: integer
                      maximumCacheSize:
                        description: 'opa: cached decisions; 50000 by default'
                        type: integer
                      readTimeoutSeconds:
                        description: 'keycloak: 60 by default'
                        minimum: 1
                        type: integer
                      superUsers:
                        description: principals that may do everything
                        items:
                          type: string
                        type: array
                      supportsAdminApi:
                        description: 'custom: lets the operator manage the ACLs of KafkaUsers'
                        type: boolean
                      tlsTrustedCertificates:
                        description: 'opa, keycloak: the CAs of the service, instead of the public ones'
                        items:
                          properties:
                            certificate:
                              description: one entry, such as ca.crt
                              type: string
                            pattern:
                              description: instead, a pattern for several entries, such as *.crt
                              type: string
                            secretName:
                              description: name of the Secret
                              type: string
                          required:
                          - secretName
                          type: object
                        type: array
                      tokenEndpointUri:
                        description: 'keycloak: where grants are requested'
                        type: string
                      type:
                        description: simple uses ACLs; opa and keycloak ask those services; custom names a built-in class
                        enum:
                        - simple
                        - opa
                        - keycloak
                        - custom
                        type: string
                      url:
                        description: 'opa: the deciding rule, on a server or in a file'
                        type: string
                    required:
                    - type
                    type: object
                  brokerRackInitImage:
                    description: 'no effect: the operator tells the brokers their racks'
                    type: string
                  config:
                    description: 'configuration of the brokers, by Kafka''s own keys, such as `default.replication.factor: 3`'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image of the pods; the operator's default when absent
                    type: string
                  jmxOptions:
                    description: 'no effect: the brokers have no Java virtual machine'
                    properties:
                      authentication:
                        description: requires a login
                        properties:
                          type:
                            description: a generated password in a Secret
                            enum:
                            - password
                            type: string
                        required:
                        - type
                        type: object
                    type: object
                  jvmOptions:
                    description: 'no effect: the brokers have no Java virtual machine'
                    properties:
                      -XX:
                        description: advanced options
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        description: initial heap
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        description: largest heap; 75% of the memory by default
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        description: logs garbage collections
                        type: boolean
                      javaSystemProperties:
                        description: system properties
                        items:
                          properties:
                            name:
                              description: its key
                              type: string
                            value:
                              description: its value
                              type: string
                          type: object
                        type: array
                    type: object
                  listeners:
                    description: |
                      where clients connect: an array, or an object in the oldest versions

                      Fields of an object:
                        plain <Object>: port 9092, without TLS
                          authentication <Object>: how clients authenticate
                          networkPolicyPeers <[]Object>: who may connect, as in Kubernetes
                        tls <Object>: port 9093, with TLS
                          authentication <Object>: how clients authenticate
                          networkPolicyPeers <[]Object>: who may connect, as in Kubernetes
                          configuration <Object>: a certificate of your own
                        external <Object>: port 9094, for clients outside Kubernetes
                          type <route | loadbalancer | nodeport | ingress> -required-: how clients reach it
                          tls <boolean>: true by default
                          authentication <Object>: how clients authenticate
                          class <string>: class of the Ingresses
                          networkPolicyPeers <[]Object>: who may connect, as in Kubernetes
                          configuration <Object>: certificates and addresses
                          overrides <Object>: more addresses
                    items:
                      properties:
                        authentication:
                          description: how clients authenticate; without it, everyone may connect
                          properties:
                            accessTokenIsJwt:
                              description: 'oauth: false for opaque tokens, which need introspection'
                              type: boolean
                            checkAccessTokenType:
                              description: 'oauth: requires the token type Bearer; true by default'
                              type: boolean
                            checkAudience:
                              description: 'oauth: requires clientId among the audiences'
                              type: boolean
                            checkIssuer:
                              description: 'oauth: requires validIssuerUri; true by default'
                              type: boolean
                            clientAudience:
                              description: 'oauth: audience of tokens for PLAIN clients'
                              type: string
                            clientGrantType:
                              description: 'oauth: grant type of tokens for PLAIN clients'
                              type: string
                            clientId:
                              description: 'oauth: the brokers'' id at the provider'
                              type: string
                            clientScope:
                              description: 'oauth: scope of tokens for PLAIN clients'
                              type: string
                            clientSecret:
                              description: 'oauth: the brokers'' secret, for introspection'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            connectTimeoutSeconds:
                              description: 'oauth: 60 by default'
                              type: integer
                            customClaimCheck:
                              description: 'oauth: a JsonPath filter that tokens must match'
                              type: string
                            disableTlsHostnameVerification:
                              description: 'oauth: accepts a provider''s certificate for another host'
                              type: boolean
                            enableECDSA:
                              description: 'no effect: always enabled'
                              type: boolean
                            enableMetrics:
                              description: 'no effect: calls are always counted'
                              type: boolean
                            enableOauthBearer:
                              description: 'oauth: offers OAUTHBEARER; true by default'
                              type: boolean
                            enablePlain:
                              description: 'oauth: offers PLAIN'
                              type: boolean
                            failFast:
                              description: 'oauth: a broker does not start without the provider''s keys'
                              type: boolean
                            fallbackUserNameClaim:
                              description: 'oauth: used if userNameClaim is missing'
                              type: string
                            fallbackUserNamePrefix:
                              description: 'oauth: prefix of such names'
                              type: string
                            groupsClaim:
                              description: 'no effect: no authorizer uses groups'
                              type: string
                            groupsClaimDelimiter:
                              description: 'no effect: no authorizer uses groups'
                              type: string
                            httpRetries:
                              description: 'oauth: repetitions of a failed call; 0 by default'
                              type: integer
                            httpRetryPauseMs:
                              description: 'oauth: pause between them'
                              type: integer
                            includeAcceptHeader:
                              description: 'oauth: sends an Accept header; true by default'
                              type: boolean
                            introspectionEndpointUri:
                              description: 'oauth: asks the provider about each token'
                              type: string
                            jwksEndpointUri:
                              description: 'oauth: the keys that verify tokens on the broker'
                              type: string
                            jwksExpirySeconds:
                              description: 'oauth: how long keys stay valid; 360 by default'
                              minimum: 1
                              type: integer
                            jwksIgnoreKeyUse:
                              description: 'oauth: also uses keys not marked for signing'
                              type: boolean
                            jwksMinRefreshPauseSeconds:
                              description: 'oauth: least time between downloads; 1 by default'
                              minimum: 0
                              type: integer
                            jwksRefreshSeconds:
                              description: 'oauth: time between downloads; 300 by default'
                              minimum: 1
                              type: integer
                            listenerConfig:
                              description: 'custom: the listener''s settings, by Kafka''s keys without their prefix'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxSecondsWithoutReauthentication:
                              description: 'oauth: longest session'
                              type: integer
                            readTimeoutSeconds:
                              description: 'oauth: 60 by default'
                              type: integer
                            sasl:
                              description: 'custom: uses SASL'
                              type: boolean
                            secrets:
                              description: 'custom: mounted below /opt/kafka/custom-authn-secrets'
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            serverBearerTokenLocation:
                              description: 'oauth: a file with a token for calling the provider'
                              type: string
                            tlsTrustedCertificates:
                              description: 'oauth: the provider''s CAs, instead of the public ones'
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            tokenEndpointUri:
                              description: 'oauth: exchanges the id and secret of PLAIN clients for tokens'
                              type: string
                            type:
                              description: client certificates, passwords, access tokens, or listenerConfig
                              enum:
                              - tls
                              - scram-sha-512
                              - oauth
                              - custom
                              type: string
                            userInfoEndpointUri:
                              description: 'oauth: asked for the name if introspection has none'
                              type: string
                            userNameClaim:
                              description: 'oauth: the claim with the user''s name'
                              type: string
                            userNamePrefix:
                              description: 'oauth: prefix of user names'
                              type: string
                            validIssuerUri:
                              description: 'oauth: the required issuer'
                              type: string
                            validTokenType:
                              description: 'oauth: the token type that introspection must report'
                              type: string
                          required:
                          - type
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        configuration:
                          description: certificates, addresses and limits
                          properties:
                            advertisedHostTemplate:
                              description: the host that each broker tells clients, in the same form
                              type: string
                            advertisedPortTemplate:
                              description: the port that each broker tells clients, such as 9000 + {nodeId}
                              type: string
                            allocateLoadBalancerNodePorts:
                              description: 'loadbalancer: as in Kubernetes'
                              type: boolean
                            bootstrap:
                              description: the address that clients start with
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokerCertChainAndKey:
                              description: a certificate of your own
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokers:
                              description: the addresses of single brokers
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            class:
                              description: class of the Ingresses or load balancers
                              type: string
                            createBootstrapService:
                              description: 'loadbalancer: true by default'
                              type: boolean
                            externalTrafficPolicy:
                              description: 'nodeport, loadbalancer: as in Kubernetes'
                              enum:
                              - Local
                              - Cluster
                              type: string
                            finalizers:
                              description: 'loadbalancer: finalizers of the Services'
                              items:
                                type: string
                              type: array
                            hostTemplate:
                              description: host of each broker's Ingress or route, with {nodeId} or {nodePodName}
                              type: string
                            ipFamilies:
                              description: of the listener's own Services, as in Kubernetes
                              items:
                                enum:
                                - IPv4
                                - IPv6
                                type: string
                              type: array
                            ipFamilyPolicy:
                              description: of the listener's own Services, as in Kubernetes
                              enum:
                              - SingleStack
                              - PreferDualStack
                              - RequireDualStack
                              type: string
                            loadBalancerSourceRanges:
                              description: 'loadbalancer: as in Kubernetes'
                              items:
                                type: string
                              type: array
                            maxConnectionCreationRate:
                              description: maximum new connections per broker and second
                              type: integer
                            maxConnections:
                              description: maximum connections per broker
                              type: integer
                            parentRefs:
                              description: 'tlsroute: the Gateways, as in Kubernetes'
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            perBrokerAnnotationsTemplate:
                              description: annotations of each broker's Service and route
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            perBrokerLabelsTemplate:
                              description: labels of each broker's Service and route
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            preferredNodePortAddressType:
                              description: 'nodeport: the address of the machine to advertise'
                              enum:
                              - ExternalDNS
                              - ExternalIP
                              - InternalDNS
                              - InternalIP
                              - Hostname
                              type: string
                            publishNotReadyAddresses:
                              description: of the listener's own Services, as in Kubernetes
                              type: boolean
                            sharedAddressPortTemplate:
                              description: puts all brokers behind one load balancer address, each at its own port, such as 9100 + {nodeId}
                              type: string
                            useServiceDnsDomain:
                              description: 'internal, cluster-ip: advertises names with the cluster''s DNS domain'
                              type: boolean
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        name:
                          description: 1 to 11 lower-case letters and digits
                          pattern: ^[a-z0-9]{1,11}$
                          type: string
                        networkPolicyPeers:
                          description: who may connect, as in Kubernetes; everybody when absent
                          items:
                            properties:
                              ipBlock:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              namespaceSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              podSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        port:
                          description: port inside Kubernetes; 9404 and 9999 are reserved
                          maximum: 65535
                          minimum: 9092
                          type: integer
                        tls:
                          description: whether connections are encrypted
                          type: boolean
                        type:
                          description: how clients reach it; internal is for clients in the same Kubernetes
                          enum:
                          - internal
                          - cluster-ip
                          - nodeport
                          - loadbalancer
                          - route
                          - ingress
                          - tlsroute
                          type: string
                      required:
                      - name
                      - port
                      - type
                      - tls
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    description: timing of the probe, as in Kubernetes
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    description: log levels, here or in a ConfigMap
                    properties:
                      loggers:
                        description: levels, by Log4j's keys
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        description: the ConfigMap, until 0.22
                        type: string
                      type:
                        description: inline reads loggers, and external reads valueFrom
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        description: a Log4j configuration
                        properties:
                          configMapKeyRef:
                            description: as in Kubernetes
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metadataVersion:
                    description: version of the metadata log's format; only compared with the cluster's, and a difference gets a warning
                    type: string
                  metrics:
                    description: rules of the JMX exporter, until 0.22; metricsConfig takes precedence
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    description: which metrics are served, under which names
                    properties:
                      type:
                        description: the exporter reads valueFrom, and the reporter reads values
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        description: rules of the JMX exporter
                        properties:
                          configMapKeyRef:
                            description: as in Kubernetes
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        description: settings of the reporter
                        properties:
                          allowList:
                            description: regular expressions for the names to serve
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  quotas:
                    description: quotas of clients
                    properties:
                      consumerByteRate:
                        description: bytes per second read from each broker
                        minimum: 0
                        type: integer
                      controllerMutationRate:
                        description: 'kafka: partitions created or deleted per second'
                        minimum: 0
                        type: number
                      excludedPrincipals:
                        description: 'strimzi: exempt principals, each as User:name'
                        items:
                          type: string
                        type: array
                      minAvailableBytesPerVolume:
                        description: 'strimzi: producers stop at this much free space on any volume'
                        minimum: 0
                        type: integer
                      minAvailableRatioPerVolume:
                        description: 'strimzi: the same, as a share of its size'
                        maximum: 1
                        minimum: 0
                        type: number
                      producerByteRate:
                        description: bytes per second written to each broker
                        minimum: 0
                        type: integer
                      requestPercentage:
                        description: 'kafka: share of one thread''s time on each broker'
                        minimum: 0
                        type: integer
                      type:
                        description: kafka limits each user, strimzi all clients together
                        enum:
                        - kafka
                        - strimzi
                        type: string
                    required:
                    - type
                    type: object
                  rack:
                    description: how a broker learns its rack
                    properties:
                      envVarName:
                        description: the variable with the rack, for the type environment-variable
                        type: string
                      topologyKey:
                        description: label of the Kubernetes node that names the rack
                        type: string
                      type:
                        description: topology-label by default
                        enum:
                        - topology-label
                        - environment-variable
                        type: string
                    type: object
                  readinessProbe:
                    description: timing of the probe, as in Kubernetes
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  replicas:
                    description: number of nodes of a cluster without node pools
                    minimum: 1
                    type: integer
                  resources:
                    description: CPU and memory of nodes whose pool sets none, as in Kubernetes
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        description: 'limits, such as `memory: 4Gi`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        description: 'requests, such as `cpu: 500m`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  storage:
                    description: storage of the nodes of a cluster without node pools
                    properties:
                      class:
                        description: storage class of the claim
                        type: string
                      deleteClaim:
                        description: whether the claim is deleted with the cluster
                        type: boolean
                      id:
                        description: 'no effect: only the volumes of jbod have ids'
                        minimum: 0
                        type: integer
                      kraftMetadata:
                        description: 'no effect: a single volume always has the metadata log'
                        enum:
                        - shared
                        type: string
                      overrides:
                        description: 'old claims only: use a pool for each class'
                        items:
                          properties:
                            broker:
                              description: id of the node
                              type: integer
                            class:
                              description: storage class of its claim
                              type: string
                          type: object
                        type: array
                      selector:
                        description: labels of the volume that the claim may bind
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      size:
                        description: size of the claim, which can only grow
                        type: string
                      sizeLimit:
                        description: size limit of ephemeral storage
                        pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                        type: string
                      type:
                        description: ephemeral (deleted with the pod), persistent-claim, or jbod (several volumes)
                        enum:
                        - ephemeral
                        - persistent-claim
                        - jbod
                        type: string
                      volumeAttributesClass:
                        description: VolumeAttributesClass of the claim
                        type: string
                      volumes:
                        description: the volumes of jbod
                        items:
                          properties:
                            class:
                              description: storage class of the claim
                              type: string
                            deleteClaim:
                              description: whether the claim is deleted with the cluster
                              type: boolean
                            id:
                              description: number of the volume, which names its claims
                              minimum: 0
                              type: integer
                            kraftMetadata:
                              description: marks the volume of the metadata log; by default the one with the lowest id
                              enum:
                              - shared
                              type: string
                            overrides:
                              description: 'old claims only: use a pool for each class'
                              items:
                                properties:
                                  broker:
                                    description: id of the node
                                    type: integer
                                  class:
                                    description: storage class of its claim
                                    type: string
                                type: object
                              type: array
                            selector:
                              description: labels of the volume that the claim may bind
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            size:
                              description: size of the claim, which can only grow
                              type: string
                            sizeLimit:
                              description: size limit of an ephemeral volume
                              pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                              type: string
                            type:
                              description: ephemeral or persistent-claim
                              enum:
                              - ephemeral
                              - persistent-claim
                              - jbod
                              type: string
                            volumeAttributesClass:
                              description: VolumeAttributesClass of the claim
                              type: string
                          required:
                          - type
                          type: object
                        type: array
                    required:
                    - type
                    type: object
                  template:
                    description: templates for the generated objects
                    properties:
                      bootstrapService:
                        description: the Service that pods bootstrap from
                        properties:
                          ipFamilies:
                            description: as in Kubernetes
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            description: as in Kubernetes
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      brokersService:
                        description: the headless Service of the nodes
                        properties:
                          ipFamilies:
                            description: as in Kubernetes
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            description: as in Kubernetes
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterCaCert:
                        description: metadata of the Secret with the cluster CA's certificate
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterRoleBinding:
                        description: 'no effect: the brokers need no rights in Kubernetes'
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapIngress:
                        description: metadata of the bootstrap Ingresses
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapRoute:
                        description: metadata of the bootstrap Routes and TLSRoutes
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapService:
                        description: the bootstrap Service of each listener that is not internal
                        properties:
                          externalTrafficPolicy:
                            description: used if the listener's configuration has none
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            description: used if the listener's configuration has none
                            items:
                              type: string
                            type: array
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      initContainer:
                        description: template for the container that formats the volumes
                        properties:
                          env:
                            description: additional environment variables, as in Kubernetes
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            description: as in Kubernetes
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            description: mounts below /mnt, as in Kubernetes
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      jmxSecret:
                        description: 'no effect: the brokers have no Java virtual machine'
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      kafkaContainer:
                        description: template for the node's container
                        properties:
                          env:
                            description: additional environment variables, as in Kubernetes
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            description: as in Kubernetes
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            description: mounts below /mnt, as in Kubernetes
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      perPodIngress:
                        description: metadata of each broker's Ingresses
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodRoute:
                        description: metadata of each broker's Routes and TLSRoutes
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodService:
                        description: each broker's Service for such a listener
                        properties:
                          externalTrafficPolicy:
                            description: used if the listener's configuration has none
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            description: used if the listener's configuration has none
                            items:
                              type: string
                            type: array
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      persistentVolumeClaim:
                        description: metadata of the claims
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      pod:
                        description: template for the pods
                        properties:
                          affinity:
                            description: node and pod affinity, as in Kubernetes
                            properties:
                              nodeAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        preference:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    properties:
                                      nodeSelectorTerms:
                                        items:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        type: array
                                    type: object
                                type: object
                              podAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                              podAntiAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                            type: object
                          dnsConfig:
                            description: as in Kubernetes
                            properties:
                              nameservers:
                                items:
                                  type: string
                                type: array
                              options:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              searches:
                                items:
                                  type: string
                                type: array
                            type: object
                          dnsPolicy:
                            description: as in Kubernetes
                            enum:
                            - ClusterFirst
                            - ClusterFirstWithHostNet
                            - Default
                            - None
                            type: string
                          enableServiceLinks:
                            description: as in Kubernetes
                            type: boolean
                          hostAliases:
                            description: as in Kubernetes
                            items:
                              properties:
                                hostnames:
                                  items:
                                    type: string
                                  type: array
                                ip:
                                  type: string
                              type: object
                            type: array
                          hostUsers:
                            description: as in Kubernetes
                            type: boolean
                          imagePullSecrets:
                            description: Secrets with credentials of a registry, as in Kubernetes
                            items:
                              properties:
                                name:
                                  description: in the same namespace
                                  type: string
                              type: object
                            type: array
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          priorityClassName:
                            description: as in Kubernetes
                            type: string
                          schedulerName:
                            description: as in Kubernetes
                            type: string
                          securityContext:
                            description: users, groups and profiles that the pods run with, as in Kubernetes
                            properties:
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              fsGroup:
                                type: integer
                              fsGroupChangePolicy:
                                type: string
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxChangePolicy:
                                type: string
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              supplementalGroups:
                                items:
                                  type: integer
                                type: array
                              supplementalGroupsPolicy:
                                type: string
                              sysctls:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          templatedVolumes:
                            description: 'nodes and workers only: volumes of single pods'
                            items:
                              properties:
                                configMap:
                                  description: as in Kubernetes
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                name:
                                  description: the name that mounts refer to
                                  type: string
                                persistentVolumeClaim:
                                  description: as in Kubernetes
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  description: as in Kubernetes
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                          terminationGracePeriodSeconds:
                            description: time to shut down before the pod is killed
                            minimum: 0
                            type: integer
                          tmpDirSizeLimit:
                            description: size of /tmp; by default 5Mi for nodes, and 64Mi for workers and servers
                            pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                            type: string
                          tolerations:
                            description: taints of nodes that the pods tolerate, as in Kubernetes
                            items:
                              properties:
                                effect:
                                  type: string
                                key:
                                  type: string
                                operator:
                                  type: string
                                tolerationSeconds:
                                  type: integer
                                value:
                                  type: string
                              type: object
                            type: array
                          topologySpreadConstraints:
                            description: how pods are spread over zones and nodes, as in Kubernetes
                            items:
                              properties:
                                labelSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      type: array
                                    matchLabels:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                matchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                maxSkew:
                                  type: integer
                                minDomains:
                                  type: integer
                                nodeAffinityPolicy:
                                  type: string
                                nodeTaintsPolicy:
                                  type: string
                                topologyKey:
                                  type: string
                                whenUnsatisfiable:
                                  type: string
                              type: object
                            type: array
                          volumes:
                            description: additional volumes, as in Kubernetes
                            items:
                              properties:
                                configMap:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                csi:
                                  properties:
                                    driver:
                                      type: string
                                    fsType:
                                      type: string
                                    nodePublishSecretRef:
                                      properties:
                                        name:
                                          description: in the same namespace
                                          type: string
                                      type: object
                                    readOnly:
                                      type: boolean
                                    volumeAttributes:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                emptyDir:
                                  properties:
                                    medium:
                                      type: string
                                    sizeLimit:
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                image:
                                  properties:
                                    pullPolicy:
                                      type: string
                                    reference:
                                      type: string
                                  type: object
                                name:
                                  type: string
                                persistentVolumeClaim:
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                        type: object
                      podDisruptionBudget:
                        description: labels, annotations and maxUnavailable of the PodDisruptionBudget
                        properties:
                          maxUnavailable:
                            description: pods that may be evicted at a time; 1 by default
                            minimum: 0
                            type: integer
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      podSet:
                        description: metadata of the StatefulSets
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      serviceAccount:
                        description: metadata of the nodes' ServiceAccount
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      statefulset:
                        description: the older name of podSet
                        properties:
                          metadata:
                            description: labels and annotations, as in Kubernetes
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          podManagementPolicy:
                            description: 'no effect: pods are managed in parallel'
                            enum:
                            - OrderedReady
                            - Parallel
                            type: string
                        type: object
                      tlsSidecarContainer:
                        description: 'no effect: no sidecar is needed'
                        properties:
                          env:
                            description: additional environment variables, as in Kubernetes
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            description: as in Kubernetes
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            description: mounts below /mnt, as in Kubernetes
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                    type: object
                  tieredStorage:
                    description: older segments in a remote store
                    properties:
                      remoteStorageManager:
                        description: the store
                        properties:
                          className:
                            description: the class of Aiven's plug-in, or absent; any other leaves tiering off
                            type: string
                          classPath:
                            description: 'no effect: tiered storage is built in'
                            type: string
                          config:
                            description: settings of the store, by the keys of Aiven's plug-in
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      type:
                        description: always custom, although the store is built in
                        enum:
                        - custom
                        type: string
                    required:
                    - type
                    type: object
                  tlsSidecar:
                    description: 'no effect: no sidecar is needed'
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    description: as in Kubernetes; template.pod.tolerations takes precedence
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  version:
                    description: version of Kafka; Ottla's brokers speak 4.4 whatever it says
                    type: string
                required:
                - listeners
                type: object
              kafkaExporter:
                description: makes the brokers serve Kafka Exporter's metrics of topics and groups
                properties:
                  enableSaramaLogging:
                    description: 'no effect: there is no pod'
                    type: boolean
                  groupExcludeRegex:
                    description: the groups that are left out
                    type: string
                  groupRegex:
                    description: the groups that are reported
                    type: string
                  image:
                    description: 'no effect: there is no pod'
                    type: string
                  livenessProbe:
                    description: 'no effect: there is no pod'
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    description: 'no effect: there is no pod'
                    type: string
                  readinessProbe:
                    description: 'no effect: there is no pod'
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    description: 'no effect: there is no pod'
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        description: 'limits, such as `memory: 4Gi`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        description: 'requests, such as `cpu: 500m`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  showAllOffsets:
                    description: also reports partitions that no member is assigned; true by default
                    type: boolean
                  template:
                    description: 'no effect: there is no pod'
                    properties:
                      container:
                        description: template for the container
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        description: metadata and strategy of the Deployment, or of the StatefulSet of workers
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        description: template for the pods
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        description: labels, annotations and maxUnavailable of the PodDisruptionBudget
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      service:
                        description: labels and annotations of the object
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        description: labels and annotations of the object
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicExcludeRegex:
                    description: the topics that are left out
                    type: string
                  topicRegex:
                    description: the topics that are reported
                    type: string
                type: object
              maintenanceTimeWindows:
                description: 'when certificates are renewed, optional healing runs and, on request, nodes are upgraded: Quartz cron expressions in UTC'
                items:
                  type: string
                type: array
              tenants:
                description: |
                  other namespaces that may keep topics and users in this cluster

                  Fields of each element of a list:
                    namespace <string> -required-: the namespace whose KafkaTopics and KafkaUsers may name this cluster
                    prefix <string>: the start of its topics, groups and transactional ids; the namespace and a dot by default
                    maxPartitions <integer>: the most partitions of all its topics; 1000 by default
                    maxStorage <any>: the most that all replicas of its topics may be configured to retain, such as 100Gi
                    maxUsers <integer>: the most users; 100 by default
                    quotas <Object>: the default and the maximum for each of its users
                      producerByteRate <integer>: bytes per second that a user may write to each broker
                      consumerByteRate <integer>: bytes per second that a user may read from each broker
                      requestPercentage <integer>: share of one thread's time on each broker
                      controllerMutationRate <number>: partitions created or deleted per second
                    topicConfig <[]Object>: further topic settings that it may use, or other bounds for the usual ones
                      name <string> -required-: the key
                      min <number>: the least value
                      max <number>: the greatest value
                    allowTopicAdmin <boolean>: lets its clients create and alter topics, which no cap restricts; false by default
                x-kubernetes-preserve-unknown-fields: true
              topicOperator:
                description: the oldest form of entityOperator.topicOperator
                properties:
                  affinity:
                    description: 'no effect: there is no pod'
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  image:
                    description: 'no effect: there is no pod'
                    type: string
                  jvmOptions:
                    description: 'no effect: there is no pod'
                    properties:
                      -XX:
                        description: advanced options
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        description: initial heap
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        description: largest heap; 75% of the memory by default
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        description: logs garbage collections
                        type: boolean
                      javaSystemProperties:
                        description: system properties
                        items:
                          properties:
                            name:
                              description: its key
                              type: string
                            value:
                              description: its value
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    description: 'no effect: there is no pod'
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    description: the operator's log level for this cluster's topics
                    properties:
                      loggers:
                        description: levels, by Log4j's keys
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        description: the ConfigMap, until 0.22
                        type: string
                      type:
                        description: inline reads loggers, and external reads valueFrom
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        description: a Log4j configuration
                        properties:
                          configMapKeyRef:
                            description: as in Kubernetes
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    description: 'no effect: there is no pod'
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  reconciliationIntervalSeconds:
                    description: time between full comparisons with the brokers; 120 by default
                    minimum: 0
                    type: integer
                  resources:
                    description: 'no effect: there is no pod'
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        description: 'limits, such as `memory: 4Gi`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        description: 'requests, such as `cpu: 500m`'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    description: 'no effect: no sidecar is needed'
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        description: timing of the probe, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits, as in Kubernetes
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicMetadataMaxAttempts:
                    description: no effect
                    minimum: 0
                    type: integer
                  watchedNamespace:
                    description: namespace of the KafkaTopics, if the operator allows another than the cluster's
                    type: string
                  zookeeperSessionTimeoutSeconds:
                    description: no effect
                    minimum: 0
                    type: integer
                type: object
              zookeeper:
                description: 'no effect: no ZooKeeper is run'
                properties:
                  affinity:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jmxOptions:
                    description: opens the JMX port 9999 of a Java worker
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  jvmOptions:
                    description: options of the Java virtual machine
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    description: timing of the probe, as in Kubernetes
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  logging:
                    description: log levels, here or in a ConfigMap
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    description: which metrics are served, under which names
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  readinessProbe:
                    description: timing of the probe, as in Kubernetes
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    description: CPU and memory requests and limits, as in Kubernetes
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  storage:
                    description: storage of the nodes
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tlsSidecar:
                    description: 'no effect: no sidecar is needed'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                required:
                - replicas
                - storage
                type: object
            required:
            - kafka
            type: object
          status:
            default:
              observedGeneration: -1
            description: the observed state of the cluster
            properties:
              autoRebalance:
                description: the state of spec.cruiseControl.autoRebalance
                properties:
                  lastTransitionTime:
                    description: when the state last changed
                    type: string
                  modes:
                    description: the rebalances that are due
                    items:
                      properties:
                        brokers:
                          description: the brokers to fill or to empty
                          items:
                            type: integer
                          type: array
                        mode:
                          description: the kind of rebalance
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                      type: object
                    type: array
                  state:
                    description: the rebalance in progress
                    enum:
                    - Idle
                    - RebalanceOnScaleDown
                    - RebalanceOnScaleUp
                    - RebalanceOnImbalance
                    type: string
                type: object
              clientsCaExpiry:
                description: when the certificate of the clients CA expires
                type: string
              clusterCaExpiry:
                description: when the certificate of the cluster CA expires
                type: string
              clusterId:
                description: Kafka's id of the cluster
                type: string
              clusterSecurity:
                description: only Strimzi writes it
                type: object
                x-kubernetes-preserve-unknown-fields: true
              conditions:
                description: the state and any warnings, as in Kubernetes
                items:
                  properties:
                    lastTransitionTime:
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              kafkaMetadataState:
                description: only Strimzi writes it
                enum:
                - ZooKeeper
                - KRaftMigration
                - KRaftDualWriting
                - KRaftPostMigration
                - PreKRaft
                - KRaft
                type: string
              kafkaMetadataVersion:
                description: version of the metadata log's format
                type: string
              kafkaNodePools:
                description: the pools of the cluster
                items:
                  properties:
                    name:
                      description: in the same namespace
                      type: string
                  type: object
                type: array
              kafkaVersion:
                description: version of Kafka that the brokers speak
                type: string
              listeners:
                description: addresses for clients
                items:
                  properties:
                    addresses:
                      description: the bootstrap addresses
                      items:
                        properties:
                          host:
                            description: a name or an IP address
                            type: string
                          port:
                            description: its port
                            type: integer
                        type: object
                      type: array
                    bootstrapServers:
                      description: the same, as a value for bootstrap.servers
                      type: string
                    certificates:
                      description: the certificates that clients must trust, in PEM form
                      items:
                        type: string
                      type: array
                    name:
                      description: name of the listener
                      type: string
                    type:
                      description: the name again, if spec.kafka.listeners is an object
                      type: string
                  type: object
                type: array
              observedGeneration:
                description: the generation of the spec that this status describes
                type: integer
              offlinePartitions:
                description: partitions without a leader; absent while unknown
                type: integer
              operatorLastSuccessfulVersion:
                description: the release of the operator that last found the cluster ready and settled
                type: string
              phase:
                description: short description of the state of the cluster
                type: string
              quorumLeader:
                description: node id of the active controller; absent while there is none, or it is unknown
                type: integer
              readyBrokers:
                description: ready and total brokers, such as 1/1
                type: string
              registeredNodeIds:
                description: the nodes that have joined the cluster
                items:
                  type: integer
                type: array
              release:
                description: the release of Ottla that the nodes run; it changes when an upgrade has ended
                type: string
              underReplicatedPartitions:
                description: partitions with a replica that is out of sync; absent while unknown
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
  - additionalPrinterColumns:
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: What the cluster is doing
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: Number of brokers that are ready, and of all
      jsonPath: .status.readyBrokers
      name: Brokers
      type: string
    - description: Whether the status has warnings
      jsonPath: .status.conditions[?(@.type=="Warning")].status
      name: Warnings
      type: string
    - description: Version of Kafka that the brokers speak
      jsonPath: .status.kafkaVersion
      name: Kafka version
      type: string
    - description: Version of the metadata log
      jsonPath: .status.kafkaMetadataVersion
      name: Metadata version
      type: string
    - description: Partitions without a leader
      jsonPath: .status.offlinePartitions
      name: Offline
      priority: 1
      type: integer
    - description: Partitions that lag
      jsonPath: .status.underReplicatedPartitions
      name: Under-replicated
      priority: 1
      type: integer
    - description: The active controller
      jsonPath: .status.quorumLeader
      name: Quorum leader
      priority: 1
      type: integer
    - description: When that CA expires
      jsonPath: .status.clusterCaExpiry
      name: Cluster CA expiry
      priority: 1
      type: string
    - description: When that CA expires
      jsonPath: .status.clientsCaExpiry
      name: Clients CA expiry
      priority: 1
      type: string
    - description: Time since the resource was created
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta2
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              clientsCa:
                properties:
                  certManager:
                    properties:
                      caCert:
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        properties:
                          group:
                            type: string
                          kind:
                            type: string
                          name:
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    type: boolean
                  generateSecretOwnerReference:
                    type: boolean
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                type: object
              clusterCa:
                properties:
                  certManager:
                    properties:
                      caCert:
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        properties:
                          group:
                            type: string
                          kind:
                            type: string
                          name:
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    type: boolean
                  generateSecretOwnerReference:
                    type: boolean
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                type: object
              cruiseControl:
                properties:
                  apiUsers:
                    properties:
                      type:
                        enum:
                        - hashLoginService
                        type: string
                      valueFrom:
                        properties:
                          secretKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    - valueFrom
                    type: object
                  autoRebalance:
                    items:
                      properties:
                        mode:
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                        template:
                          properties:
                            name:
                              type: string
                          type: object
                      required:
                      - mode
                      type: object
                    type: array
                  brokerCapacity:
                    properties:
                      cpu:
                        pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                        type: string
                      cpuUtilization:
                        maximum: 100
                        minimum: 0
                        type: integer
                      disk:
                        pattern: ^[0-9]+([.][0-9]*)?([KMGTPE]i?|e[0-9]+)?$
                        type: string
                      inboundNetwork:
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      outboundNetwork:
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      overrides:
                        items:
                          properties:
                            brokers:
                              items:
                                type: integer
                              type: array
                            cpu:
                              pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                              type: string
                            inboundNetwork:
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                            outboundNetwork:
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                          required:
                          - brokers
                          type: object
                        type: array
                    type: object
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    properties:
                      type:
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        properties:
                          allowList:
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    properties:
                      apiService:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      cruiseControlContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                type: object
              entityOperator:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    properties:
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      entityOperatorRole:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorRoleBinding:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorRoleBinding:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  topicOperator:
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        properties:
                          -XX:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            type: boolean
                          javaSystemProperties:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        properties:
                          loggers:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            type: string
                          type:
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        minimum: 0
                        type: integer
                      resources:
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      startupProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      topicMetadataMaxAttempts:
                        minimum: 0
                        type: integer
                      watchedNamespace:
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  userOperator:
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        properties:
                          -XX:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            type: boolean
                          javaSystemProperties:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        properties:
                          loggers:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            type: string
                          type:
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        minimum: 0
                        type: integer
                      resources:
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      secretPrefix:
                        type: string
                      watchedNamespace:
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                type: object
              jmxTrans:
                properties:
                  image:
                    type: string
                  kafkaQueries:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  logLevel:
                    type: string
                  outputDefinitions:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                required:
                - outputDefinitions
                - kafkaQueries
                type: object
              kafka:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  authorization:
                    properties:
                      allowOnError:
                        type: boolean
                      authorizerClass:
                        type: string
                      clientId:
                        type: string
                      connectTimeoutSeconds:
                        minimum: 1
                        type: integer
                      delegateToKafkaAcls:
                        type: boolean
                      disableTlsHostnameVerification:
                        type: boolean
                      enableMetrics:
                        type: boolean
                      expireAfterMs:
                        type: integer
                      grantsAlwaysLatest:
                        type: boolean
                      grantsGcPeriodSeconds:
                        minimum: 1
                        type: integer
                      grantsMaxIdleTimeSeconds:
                        minimum: 1
                        type: integer
                      grantsRefreshPeriodSeconds:
                        minimum: 0
                        type: integer
                      grantsRefreshPoolSize:
                        minimum: 1
                        type: integer
                      httpRetries:
                        minimum: 0
                        type: integer
                      includeAcceptHeader:
                        type: boolean
                      initialCacheCapacity:
                        type: integer
                      maximumCacheSize:
                        type: integer
                      readTimeoutSeconds:
                        minimum: 1
                        type: integer
                      superUsers:
                        items:
                          type: string
                        type: array
                      supportsAdminApi:
                        type: boolean
                      tlsTrustedCertificates:
                        items:
                          properties:
                            certificate:
                              type: string
                            pattern:
                              type: string
                            secretName:
                              type: string
                          required:
                          - secretName
                          type: object
                        type: array
                      tokenEndpointUri:
                        type: string
                      type:
                        enum:
                        - simple
                        - opa
                        - keycloak
                        - custom
                        type: string
                      url:
                        type: string
                    required:
                    - type
                    type: object
                  brokerRackInitImage:
                    type: string
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jmxOptions:
                    properties:
                      authentication:
                        properties:
                          type:
                            enum:
                            - password
                            type: string
                        required:
                        - type
                        type: object
                    type: object
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  listeners:
                    items:
                      properties:
                        authentication:
                          properties:
                            accessTokenIsJwt:
                              type: boolean
                            checkAccessTokenType:
                              type: boolean
                            checkAudience:
                              type: boolean
                            checkIssuer:
                              type: boolean
                            clientAudience:
                              type: string
                            clientGrantType:
                              type: string
                            clientId:
                              type: string
                            clientScope:
                              type: string
                            clientSecret:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            connectTimeoutSeconds:
                              type: integer
                            customClaimCheck:
                              type: string
                            disableTlsHostnameVerification:
                              type: boolean
                            enableECDSA:
                              type: boolean
                            enableMetrics:
                              type: boolean
                            enableOauthBearer:
                              type: boolean
                            enablePlain:
                              type: boolean
                            failFast:
                              type: boolean
                            fallbackUserNameClaim:
                              type: string
                            fallbackUserNamePrefix:
                              type: string
                            groupsClaim:
                              type: string
                            groupsClaimDelimiter:
                              type: string
                            httpRetries:
                              type: integer
                            httpRetryPauseMs:
                              type: integer
                            includeAcceptHeader:
                              type: boolean
                            introspectionEndpointUri:
                              type: string
                            jwksEndpointUri:
                              type: string
                            jwksExpirySeconds:
                              minimum: 1
                              type: integer
                            jwksIgnoreKeyUse:
                              type: boolean
                            jwksMinRefreshPauseSeconds:
                              minimum: 0
                              type: integer
                            jwksRefreshSeconds:
                              minimum: 1
                              type: integer
                            listenerConfig:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxSecondsWithoutReauthentication:
                              type: integer
                            readTimeoutSeconds:
                              type: integer
                            sasl:
                              type: boolean
                            secrets:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            serverBearerTokenLocation:
                              type: string
                            tlsTrustedCertificates:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            tokenEndpointUri:
                              type: string
                            type:
                              enum:
                              - tls
                              - scram-sha-512
                              - oauth
                              - custom
                              type: string
                            userInfoEndpointUri:
                              type: string
                            userNameClaim:
                              type: string
                            userNamePrefix:
                              type: string
                            validIssuerUri:
                              type: string
                            validTokenType:
                              type: string
                          required:
                          - type
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        configuration:
                          properties:
                            advertisedHostTemplate:
                              type: string
                            advertisedPortTemplate:
                              type: string
                            allocateLoadBalancerNodePorts:
                              type: boolean
                            bootstrap:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokerCertChainAndKey:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokers:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            class:
                              type: string
                            createBootstrapService:
                              type: boolean
                            externalTrafficPolicy:
                              enum:
                              - Local
                              - Cluster
                              type: string
                            finalizers:
                              items:
                                type: string
                              type: array
                            hostTemplate:
                              type: string
                            ipFamilies:
                              items:
                                enum:
                                - IPv4
                                - IPv6
                                type: string
                              type: array
                            ipFamilyPolicy:
                              enum:
                              - SingleStack
                              - PreferDualStack
                              - RequireDualStack
                              type: string
                            loadBalancerSourceRanges:
                              items:
                                type: string
                              type: array
                            maxConnectionCreationRate:
                              type: integer
                            maxConnections:
                              type: integer
                            parentRefs:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            perBrokerAnnotationsTemplate:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            perBrokerLabelsTemplate:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            preferredNodePortAddressType:
                              enum:
                              - ExternalDNS
                              - ExternalIP
                              - InternalDNS
                              - InternalIP
                              - Hostname
                              type: string
                            publishNotReadyAddresses:
                              type: boolean
                            sharedAddressPortTemplate:
                              type: string
                            useServiceDnsDomain:
                              type: boolean
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        name:
                          pattern: ^[a-z0-9]{1,11}$
                          type: string
                        networkPolicyPeers:
                          items:
                            properties:
                              ipBlock:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              namespaceSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              podSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        port:
                          maximum: 65535
                          minimum: 9092
                          type: integer
                        tls:
                          type: boolean
                        type:
                          enum:
                          - internal
                          - cluster-ip
                          - nodeport
                          - loadbalancer
                          - route
                          - ingress
                          - tlsroute
                          type: string
                      required:
                      - name
                      - port
                      - type
                      - tls
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metadataVersion:
                    type: string
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    properties:
                      type:
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        properties:
                          allowList:
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  quotas:
                    properties:
                      consumerByteRate:
                        minimum: 0
                        type: integer
                      controllerMutationRate:
                        minimum: 0
                        type: number
                      excludedPrincipals:
                        items:
                          type: string
                        type: array
                      minAvailableBytesPerVolume:
                        minimum: 0
                        type: integer
                      minAvailableRatioPerVolume:
                        maximum: 1
                        minimum: 0
                        type: number
                      producerByteRate:
                        minimum: 0
                        type: integer
                      requestPercentage:
                        minimum: 0
                        type: integer
                      type:
                        enum:
                        - kafka
                        - strimzi
                        type: string
                    required:
                    - type
                    type: object
                  rack:
                    properties:
                      envVarName:
                        type: string
                      topologyKey:
                        type: string
                      type:
                        enum:
                        - topology-label
                        - environment-variable
                        type: string
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  storage:
                    properties:
                      class:
                        type: string
                      deleteClaim:
                        type: boolean
                      id:
                        minimum: 0
                        type: integer
                      kraftMetadata:
                        enum:
                        - shared
                        type: string
                      overrides:
                        items:
                          properties:
                            broker:
                              type: integer
                            class:
                              type: string
                          type: object
                        type: array
                      selector:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      size:
                        type: string
                      sizeLimit:
                        pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                        type: string
                      type:
                        enum:
                        - ephemeral
                        - persistent-claim
                        - jbod
                        type: string
                      volumeAttributesClass:
                        type: string
                      volumes:
                        items:
                          properties:
                            class:
                              type: string
                            deleteClaim:
                              type: boolean
                            id:
                              minimum: 0
                              type: integer
                            kraftMetadata:
                              enum:
                              - shared
                              type: string
                            overrides:
                              items:
                                properties:
                                  broker:
                                    type: integer
                                  class:
                                    type: string
                                type: object
                              type: array
                            selector:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            size:
                              type: string
                            sizeLimit:
                              pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                              type: string
                            type:
                              enum:
                              - ephemeral
                              - persistent-claim
                              - jbod
                              type: string
                            volumeAttributesClass:
                              type: string
                          required:
                          - type
                          type: object
                        type: array
                    required:
                    - type
                    type: object
                  template:
                    properties:
                      bootstrapService:
                        properties:
                          ipFamilies:
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      brokersService:
                        properties:
                          ipFamilies:
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterCaCert:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterRoleBinding:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapIngress:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapRoute:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapService:
                        properties:
                          externalTrafficPolicy:
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            items:
                              type: string
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      initContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      jmxSecret:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      kafkaContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      perPodIngress:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodRoute:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodService:
                        properties:
                          externalTrafficPolicy:
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            items:
                              type: string
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      persistentVolumeClaim:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      pod:
                        properties:
                          affinity:
                            properties:
                              nodeAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        preference:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    properties:
                                      nodeSelectorTerms:
                                        items:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        type: array
                                    type: object
                                type: object
                              podAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                              podAntiAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                            type: object
                          dnsConfig:
                            properties:
                              nameservers:
                                items:
                                  type: string
                                type: array
                              options:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              searches:
                                items:
                                  type: string
                                type: array
                            type: object
                          dnsPolicy:
                            enum:
                            - ClusterFirst
                            - ClusterFirstWithHostNet
                            - Default
                            - None
                            type: string
                          enableServiceLinks:
                            type: boolean
                          hostAliases:
                            items:
                              properties:
                                hostnames:
                                  items:
                                    type: string
                                  type: array
                                ip:
                                  type: string
                              type: object
                            type: array
                          hostUsers:
                            type: boolean
                          imagePullSecrets:
                            items:
                              properties:
                                name:
                                  type: string
                              type: object
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          priorityClassName:
                            type: string
                          schedulerName:
                            type: string
                          securityContext:
                            properties:
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              fsGroup:
                                type: integer
                              fsGroupChangePolicy:
                                type: string
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxChangePolicy:
                                type: string
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              supplementalGroups:
                                items:
                                  type: integer
                                type: array
                              supplementalGroupsPolicy:
                                type: string
                              sysctls:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          templatedVolumes:
                            items:
                              properties:
                                configMap:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                name:
                                  type: string
                                persistentVolumeClaim:
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                          terminationGracePeriodSeconds:
                            minimum: 0
                            type: integer
                          tmpDirSizeLimit:
                            pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                            type: string
                          tolerations:
                            items:
                              properties:
                                effect:
                                  type: string
                                key:
                                  type: string
                                operator:
                                  type: string
                                tolerationSeconds:
                                  type: integer
                                value:
                                  type: string
                              type: object
                            type: array
                          topologySpreadConstraints:
                            items:
                              properties:
                                labelSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      type: array
                                    matchLabels:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                matchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                maxSkew:
                                  type: integer
                                minDomains:
                                  type: integer
                                nodeAffinityPolicy:
                                  type: string
                                nodeTaintsPolicy:
                                  type: string
                                topologyKey:
                                  type: string
                                whenUnsatisfiable:
                                  type: string
                              type: object
                            type: array
                          volumes:
                            items:
                              properties:
                                configMap:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                csi:
                                  properties:
                                    driver:
                                      type: string
                                    fsType:
                                      type: string
                                    nodePublishSecretRef:
                                      properties:
                                        name:
                                          type: string
                                      type: object
                                    readOnly:
                                      type: boolean
                                    volumeAttributes:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                emptyDir:
                                  properties:
                                    medium:
                                      type: string
                                    sizeLimit:
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                image:
                                  properties:
                                    pullPolicy:
                                      type: string
                                    reference:
                                      type: string
                                  type: object
                                name:
                                  type: string
                                persistentVolumeClaim:
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                        type: object
                      podDisruptionBudget:
                        properties:
                          maxUnavailable:
                            minimum: 0
                            type: integer
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      podSet:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      serviceAccount:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      statefulset:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          podManagementPolicy:
                            enum:
                            - OrderedReady
                            - Parallel
                            type: string
                        type: object
                      tlsSidecarContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                    type: object
                  tieredStorage:
                    properties:
                      remoteStorageManager:
                        properties:
                          className:
                            type: string
                          classPath:
                            type: string
                          config:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      type:
                        enum:
                        - custom
                        type: string
                    required:
                    - type
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  version:
                    type: string
                required:
                - listeners
                type: object
              kafkaExporter:
                properties:
                  enableSaramaLogging:
                    type: boolean
                  groupExcludeRegex:
                    type: string
                  groupRegex:
                    type: string
                  image:
                    type: string
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    type: string
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  showAllOffsets:
                    type: boolean
                  template:
                    properties:
                      container:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      service:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicExcludeRegex:
                    type: string
                  topicRegex:
                    type: string
                type: object
              maintenanceTimeWindows:
                items:
                  type: string
                type: array
              tenants:
                x-kubernetes-preserve-unknown-fields: true
              topicOperator:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  image:
                    type: string
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  reconciliationIntervalSeconds:
                    minimum: 0
                    type: integer
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicMetadataMaxAttempts:
                    minimum: 0
                    type: integer
                  watchedNamespace:
                    type: string
                  zookeeperSessionTimeoutSeconds:
                    minimum: 0
                    type: integer
                type: object
              zookeeper:
                properties:
                  affinity:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jmxOptions:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  jvmOptions:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  logging:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  readinessProbe:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  storage:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tlsSidecar:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                required:
                - replicas
                - storage
                type: object
            required:
            - kafka
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              autoRebalance:
                properties:
                  lastTransitionTime:
                    type: string
                  modes:
                    items:
                      properties:
                        brokers:
                          items:
                            type: integer
                          type: array
                        mode:
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                      type: object
                    type: array
                  state:
                    enum:
                    - Idle
                    - RebalanceOnScaleDown
                    - RebalanceOnScaleUp
                    - RebalanceOnImbalance
                    type: string
                type: object
              clientsCaExpiry:
                type: string
              clusterCaExpiry:
                type: string
              clusterId:
                type: string
              clusterSecurity:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              conditions:
                items:
                  properties:
                    lastTransitionTime:
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              kafkaMetadataState:
                enum:
                - ZooKeeper
                - KRaftMigration
                - KRaftDualWriting
                - KRaftPostMigration
                - PreKRaft
                - KRaft
                type: string
              kafkaMetadataVersion:
                type: string
              kafkaNodePools:
                items:
                  properties:
                    name:
                      type: string
                  type: object
                type: array
              kafkaVersion:
                type: string
              listeners:
                items:
                  properties:
                    addresses:
                      items:
                        properties:
                          host:
                            type: string
                          port:
                            type: integer
                        type: object
                      type: array
                    bootstrapServers:
                      type: string
                    certificates:
                      items:
                        type: string
                      type: array
                    name:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              observedGeneration:
                type: integer
              offlinePartitions:
                type: integer
              operatorLastSuccessfulVersion:
                type: string
              phase:
                type: string
              quorumLeader:
                type: integer
              readyBrokers:
                type: string
              registeredNodeIds:
                items:
                  type: integer
                type: array
              release:
                type: string
              underReplicatedPartitions:
                type: integer
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: What the cluster is doing
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: Number of brokers that are ready, and of all
      jsonPath: .status.readyBrokers
      name: Brokers
      type: string
    - description: Whether the status has warnings
      jsonPath: .status.conditions[?(@.type=="Warning")].status
      name: Warnings
      type: string
    - description: Version of Kafka that the brokers speak
      jsonPath: .status.kafkaVersion
      name: Kafka version
      type: string
    - description: Version of the metadata log
      jsonPath: .status.kafkaMetadataVersion
      name: Metadata version
      type: string
    - description: Partitions without a leader
      jsonPath: .status.offlinePartitions
      name: Offline
      priority: 1
      type: integer
    - description: Partitions that lag
      jsonPath: .status.underReplicatedPartitions
      name: Under-replicated
      priority: 1
      type: integer
    - description: The active controller
      jsonPath: .status.quorumLeader
      name: Quorum leader
      priority: 1
      type: integer
    - description: When that CA expires
      jsonPath: .status.clusterCaExpiry
      name: Cluster CA expiry
      priority: 1
      type: string
    - description: When that CA expires
      jsonPath: .status.clientsCaExpiry
      name: Clients CA expiry
      priority: 1
      type: string
    - description: Time since the resource was created
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              clientsCa:
                properties:
                  certManager:
                    properties:
                      caCert:
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        properties:
                          group:
                            type: string
                          kind:
                            type: string
                          name:
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    type: boolean
                  generateSecretOwnerReference:
                    type: boolean
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                type: object
              clusterCa:
                properties:
                  certManager:
                    properties:
                      caCert:
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        properties:
                          group:
                            type: string
                          kind:
                            type: string
                          name:
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    type: boolean
                  generateSecretOwnerReference:
                    type: boolean
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                type: object
              cruiseControl:
                properties:
                  apiUsers:
                    properties:
                      type:
                        enum:
                        - hashLoginService
                        type: string
                      valueFrom:
                        properties:
                          secretKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    - valueFrom
                    type: object
                  autoRebalance:
                    items:
                      properties:
                        mode:
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                        template:
                          properties:
                            name:
                              type: string
                          type: object
                      required:
                      - mode
                      type: object
                    type: array
                  brokerCapacity:
                    properties:
                      cpu:
                        pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                        type: string
                      cpuUtilization:
                        maximum: 100
                        minimum: 0
                        type: integer
                      disk:
                        pattern: ^[0-9]+([.][0-9]*)?([KMGTPE]i?|e[0-9]+)?$
                        type: string
                      inboundNetwork:
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      outboundNetwork:
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      overrides:
                        items:
                          properties:
                            brokers:
                              items:
                                type: integer
                              type: array
                            cpu:
                              pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                              type: string
                            inboundNetwork:
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                            outboundNetwork:
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                          required:
                          - brokers
                          type: object
                        type: array
                    type: object
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    properties:
                      type:
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        properties:
                          allowList:
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    properties:
                      apiService:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      cruiseControlContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                type: object
              entityOperator:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    properties:
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      entityOperatorRole:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorRoleBinding:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorRoleBinding:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  topicOperator:
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        properties:
                          -XX:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            type: boolean
                          javaSystemProperties:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        properties:
                          loggers:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            type: string
                          type:
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        minimum: 0
                        type: integer
                      resources:
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      startupProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      topicMetadataMaxAttempts:
                        minimum: 0
                        type: integer
                      watchedNamespace:
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  userOperator:
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        properties:
                          -XX:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            type: boolean
                          javaSystemProperties:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        properties:
                          loggers:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            type: string
                          type:
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        minimum: 0
                        type: integer
                      resources:
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      secretPrefix:
                        type: string
                      watchedNamespace:
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                type: object
              jmxTrans:
                properties:
                  image:
                    type: string
                  kafkaQueries:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  logLevel:
                    type: string
                  outputDefinitions:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                required:
                - outputDefinitions
                - kafkaQueries
                type: object
              kafka:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  authorization:
                    properties:
                      allowOnError:
                        type: boolean
                      authorizerClass:
                        type: string
                      clientId:
                        type: string
                      connectTimeoutSeconds:
                        minimum: 1
                        type: integer
                      delegateToKafkaAcls:
                        type: boolean
                      disableTlsHostnameVerification:
                        type: boolean
                      enableMetrics:
                        type: boolean
                      expireAfterMs:
                        type: integer
                      grantsAlwaysLatest:
                        type: boolean
                      grantsGcPeriodSeconds:
                        minimum: 1
                        type: integer
                      grantsMaxIdleTimeSeconds:
                        minimum: 1
                        type: integer
                      grantsRefreshPeriodSeconds:
                        minimum: 0
                        type: integer
                      grantsRefreshPoolSize:
                        minimum: 1
                        type: integer
                      httpRetries:
                        minimum: 0
                        type: integer
                      includeAcceptHeader:
                        type: boolean
                      initialCacheCapacity:
                        type: integer
                      maximumCacheSize:
                        type: integer
                      readTimeoutSeconds:
                        minimum: 1
                        type: integer
                      superUsers:
                        items:
                          type: string
                        type: array
                      supportsAdminApi:
                        type: boolean
                      tlsTrustedCertificates:
                        items:
                          properties:
                            certificate:
                              type: string
                            pattern:
                              type: string
                            secretName:
                              type: string
                          required:
                          - secretName
                          type: object
                        type: array
                      tokenEndpointUri:
                        type: string
                      type:
                        enum:
                        - simple
                        - opa
                        - keycloak
                        - custom
                        type: string
                      url:
                        type: string
                    required:
                    - type
                    type: object
                  brokerRackInitImage:
                    type: string
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jmxOptions:
                    properties:
                      authentication:
                        properties:
                          type:
                            enum:
                            - password
                            type: string
                        required:
                        - type
                        type: object
                    type: object
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  listeners:
                    items:
                      properties:
                        authentication:
                          properties:
                            accessTokenIsJwt:
                              type: boolean
                            checkAccessTokenType:
                              type: boolean
                            checkAudience:
                              type: boolean
                            checkIssuer:
                              type: boolean
                            clientAudience:
                              type: string
                            clientGrantType:
                              type: string
                            clientId:
                              type: string
                            clientScope:
                              type: string
                            clientSecret:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            connectTimeoutSeconds:
                              type: integer
                            customClaimCheck:
                              type: string
                            disableTlsHostnameVerification:
                              type: boolean
                            enableECDSA:
                              type: boolean
                            enableMetrics:
                              type: boolean
                            enableOauthBearer:
                              type: boolean
                            enablePlain:
                              type: boolean
                            failFast:
                              type: boolean
                            fallbackUserNameClaim:
                              type: string
                            fallbackUserNamePrefix:
                              type: string
                            groupsClaim:
                              type: string
                            groupsClaimDelimiter:
                              type: string
                            httpRetries:
                              type: integer
                            httpRetryPauseMs:
                              type: integer
                            includeAcceptHeader:
                              type: boolean
                            introspectionEndpointUri:
                              type: string
                            jwksEndpointUri:
                              type: string
                            jwksExpirySeconds:
                              minimum: 1
                              type: integer
                            jwksIgnoreKeyUse:
                              type: boolean
                            jwksMinRefreshPauseSeconds:
                              minimum: 0
                              type: integer
                            jwksRefreshSeconds:
                              minimum: 1
                              type: integer
                            listenerConfig:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxSecondsWithoutReauthentication:
                              type: integer
                            readTimeoutSeconds:
                              type: integer
                            sasl:
                              type: boolean
                            secrets:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            serverBearerTokenLocation:
                              type: string
                            tlsTrustedCertificates:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            tokenEndpointUri:
                              type: string
                            type:
                              enum:
                              - tls
                              - scram-sha-512
                              - oauth
                              - custom
                              type: string
                            userInfoEndpointUri:
                              type: string
                            userNameClaim:
                              type: string
                            userNamePrefix:
                              type: string
                            validIssuerUri:
                              type: string
                            validTokenType:
                              type: string
                          required:
                          - type
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        configuration:
                          properties:
                            advertisedHostTemplate:
                              type: string
                            advertisedPortTemplate:
                              type: string
                            allocateLoadBalancerNodePorts:
                              type: boolean
                            bootstrap:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokerCertChainAndKey:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokers:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            class:
                              type: string
                            createBootstrapService:
                              type: boolean
                            externalTrafficPolicy:
                              enum:
                              - Local
                              - Cluster
                              type: string
                            finalizers:
                              items:
                                type: string
                              type: array
                            hostTemplate:
                              type: string
                            ipFamilies:
                              items:
                                enum:
                                - IPv4
                                - IPv6
                                type: string
                              type: array
                            ipFamilyPolicy:
                              enum:
                              - SingleStack
                              - PreferDualStack
                              - RequireDualStack
                              type: string
                            loadBalancerSourceRanges:
                              items:
                                type: string
                              type: array
                            maxConnectionCreationRate:
                              type: integer
                            maxConnections:
                              type: integer
                            parentRefs:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            perBrokerAnnotationsTemplate:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            perBrokerLabelsTemplate:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            preferredNodePortAddressType:
                              enum:
                              - ExternalDNS
                              - ExternalIP
                              - InternalDNS
                              - InternalIP
                              - Hostname
                              type: string
                            publishNotReadyAddresses:
                              type: boolean
                            sharedAddressPortTemplate:
                              type: string
                            useServiceDnsDomain:
                              type: boolean
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        name:
                          pattern: ^[a-z0-9]{1,11}$
                          type: string
                        networkPolicyPeers:
                          items:
                            properties:
                              ipBlock:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              namespaceSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              podSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        port:
                          maximum: 65535
                          minimum: 9092
                          type: integer
                        tls:
                          type: boolean
                        type:
                          enum:
                          - internal
                          - cluster-ip
                          - nodeport
                          - loadbalancer
                          - route
                          - ingress
                          - tlsroute
                          type: string
                      required:
                      - name
                      - port
                      - type
                      - tls
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metadataVersion:
                    type: string
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    properties:
                      type:
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        properties:
                          allowList:
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  quotas:
                    properties:
                      consumerByteRate:
                        minimum: 0
                        type: integer
                      controllerMutationRate:
                        minimum: 0
                        type: number
                      excludedPrincipals:
                        items:
                          type: string
                        type: array
                      minAvailableBytesPerVolume:
                        minimum: 0
                        type: integer
                      minAvailableRatioPerVolume:
                        maximum: 1
                        minimum: 0
                        type: number
                      producerByteRate:
                        minimum: 0
                        type: integer
                      requestPercentage:
                        minimum: 0
                        type: integer
                      type:
                        enum:
                        - kafka
                        - strimzi
                        type: string
                    required:
                    - type
                    type: object
                  rack:
                    properties:
                      envVarName:
                        type: string
                      topologyKey:
                        type: string
                      type:
                        enum:
                        - topology-label
                        - environment-variable
                        type: string
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  storage:
                    properties:
                      class:
                        type: string
                      deleteClaim:
                        type: boolean
                      id:
                        minimum: 0
                        type: integer
                      kraftMetadata:
                        enum:
                        - shared
                        type: string
                      overrides:
                        items:
                          properties:
                            broker:
                              type: integer
                            class:
                              type: string
                          type: object
                        type: array
                      selector:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      size:
                        type: string
                      sizeLimit:
                        pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                        type: string
                      type:
                        enum:
                        - ephemeral
                        - persistent-claim
                        - jbod
                        type: string
                      volumeAttributesClass:
                        type: string
                      volumes:
                        items:
                          properties:
                            class:
                              type: string
                            deleteClaim:
                              type: boolean
                            id:
                              minimum: 0
                              type: integer
                            kraftMetadata:
                              enum:
                              - shared
                              type: string
                            overrides:
                              items:
                                properties:
                                  broker:
                                    type: integer
                                  class:
                                    type: string
                                type: object
                              type: array
                            selector:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            size:
                              type: string
                            sizeLimit:
                              pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                              type: string
                            type:
                              enum:
                              - ephemeral
                              - persistent-claim
                              - jbod
                              type: string
                            volumeAttributesClass:
                              type: string
                          required:
                          - type
                          type: object
                        type: array
                    required:
                    - type
                    type: object
                  template:
                    properties:
                      bootstrapService:
                        properties:
                          ipFamilies:
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      brokersService:
                        properties:
                          ipFamilies:
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterCaCert:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterRoleBinding:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapIngress:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapRoute:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapService:
                        properties:
                          externalTrafficPolicy:
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            items:
                              type: string
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      initContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      jmxSecret:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      kafkaContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      perPodIngress:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodRoute:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodService:
                        properties:
                          externalTrafficPolicy:
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            items:
                              type: string
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      persistentVolumeClaim:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      pod:
                        properties:
                          affinity:
                            properties:
                              nodeAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        preference:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    properties:
                                      nodeSelectorTerms:
                                        items:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        type: array
                                    type: object
                                type: object
                              podAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                              podAntiAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                            type: object
                          dnsConfig:
                            properties:
                              nameservers:
                                items:
                                  type: string
                                type: array
                              options:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              searches:
                                items:
                                  type: string
                                type: array
                            type: object
                          dnsPolicy:
                            enum:
                            - ClusterFirst
                            - ClusterFirstWithHostNet
                            - Default
                            - None
                            type: string
                          enableServiceLinks:
                            type: boolean
                          hostAliases:
                            items:
                              properties:
                                hostnames:
                                  items:
                                    type: string
                                  type: array
                                ip:
                                  type: string
                              type: object
                            type: array
                          hostUsers:
                            type: boolean
                          imagePullSecrets:
                            items:
                              properties:
                                name:
                                  type: string
                              type: object
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          priorityClassName:
                            type: string
                          schedulerName:
                            type: string
                          securityContext:
                            properties:
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              fsGroup:
                                type: integer
                              fsGroupChangePolicy:
                                type: string
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxChangePolicy:
                                type: string
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              supplementalGroups:
                                items:
                                  type: integer
                                type: array
                              supplementalGroupsPolicy:
                                type: string
                              sysctls:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          templatedVolumes:
                            items:
                              properties:
                                configMap:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                name:
                                  type: string
                                persistentVolumeClaim:
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                          terminationGracePeriodSeconds:
                            minimum: 0
                            type: integer
                          tmpDirSizeLimit:
                            pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                            type: string
                          tolerations:
                            items:
                              properties:
                                effect:
                                  type: string
                                key:
                                  type: string
                                operator:
                                  type: string
                                tolerationSeconds:
                                  type: integer
                                value:
                                  type: string
                              type: object
                            type: array
                          topologySpreadConstraints:
                            items:
                              properties:
                                labelSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      type: array
                                    matchLabels:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                matchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                maxSkew:
                                  type: integer
                                minDomains:
                                  type: integer
                                nodeAffinityPolicy:
                                  type: string
                                nodeTaintsPolicy:
                                  type: string
                                topologyKey:
                                  type: string
                                whenUnsatisfiable:
                                  type: string
                              type: object
                            type: array
                          volumes:
                            items:
                              properties:
                                configMap:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                csi:
                                  properties:
                                    driver:
                                      type: string
                                    fsType:
                                      type: string
                                    nodePublishSecretRef:
                                      properties:
                                        name:
                                          type: string
                                      type: object
                                    readOnly:
                                      type: boolean
                                    volumeAttributes:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                emptyDir:
                                  properties:
                                    medium:
                                      type: string
                                    sizeLimit:
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                image:
                                  properties:
                                    pullPolicy:
                                      type: string
                                    reference:
                                      type: string
                                  type: object
                                name:
                                  type: string
                                persistentVolumeClaim:
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                        type: object
                      podDisruptionBudget:
                        properties:
                          maxUnavailable:
                            minimum: 0
                            type: integer
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      podSet:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      serviceAccount:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      statefulset:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          podManagementPolicy:
                            enum:
                            - OrderedReady
                            - Parallel
                            type: string
                        type: object
                      tlsSidecarContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                    type: object
                  tieredStorage:
                    properties:
                      remoteStorageManager:
                        properties:
                          className:
                            type: string
                          classPath:
                            type: string
                          config:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      type:
                        enum:
                        - custom
                        type: string
                    required:
                    - type
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  version:
                    type: string
                required:
                - listeners
                type: object
              kafkaExporter:
                properties:
                  enableSaramaLogging:
                    type: boolean
                  groupExcludeRegex:
                    type: string
                  groupRegex:
                    type: string
                  image:
                    type: string
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    type: string
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  showAllOffsets:
                    type: boolean
                  template:
                    properties:
                      container:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      service:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicExcludeRegex:
                    type: string
                  topicRegex:
                    type: string
                type: object
              maintenanceTimeWindows:
                items:
                  type: string
                type: array
              tenants:
                x-kubernetes-preserve-unknown-fields: true
              topicOperator:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  image:
                    type: string
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  reconciliationIntervalSeconds:
                    minimum: 0
                    type: integer
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicMetadataMaxAttempts:
                    minimum: 0
                    type: integer
                  watchedNamespace:
                    type: string
                  zookeeperSessionTimeoutSeconds:
                    minimum: 0
                    type: integer
                type: object
              zookeeper:
                properties:
                  affinity:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jmxOptions:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  jvmOptions:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  logging:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  readinessProbe:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  storage:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tlsSidecar:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                required:
                - replicas
                - storage
                type: object
            required:
            - kafka
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              autoRebalance:
                properties:
                  lastTransitionTime:
                    type: string
                  modes:
                    items:
                      properties:
                        brokers:
                          items:
                            type: integer
                          type: array
                        mode:
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                      type: object
                    type: array
                  state:
                    enum:
                    - Idle
                    - RebalanceOnScaleDown
                    - RebalanceOnScaleUp
                    - RebalanceOnImbalance
                    type: string
                type: object
              clientsCaExpiry:
                type: string
              clusterCaExpiry:
                type: string
              clusterId:
                type: string
              clusterSecurity:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              conditions:
                items:
                  properties:
                    lastTransitionTime:
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              kafkaMetadataState:
                enum:
                - ZooKeeper
                - KRaftMigration
                - KRaftDualWriting
                - KRaftPostMigration
                - PreKRaft
                - KRaft
                type: string
              kafkaMetadataVersion:
                type: string
              kafkaNodePools:
                items:
                  properties:
                    name:
                      type: string
                  type: object
                type: array
              kafkaVersion:
                type: string
              listeners:
                items:
                  properties:
                    addresses:
                      items:
                        properties:
                          host:
                            type: string
                          port:
                            type: integer
                        type: object
                      type: array
                    bootstrapServers:
                      type: string
                    certificates:
                      items:
                        type: string
                      type: array
                    name:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              observedGeneration:
                type: integer
              offlinePartitions:
                type: integer
              operatorLastSuccessfulVersion:
                type: string
              phase:
                type: string
              quorumLeader:
                type: integer
              readyBrokers:
                type: string
              registeredNodeIds:
                items:
                  type: integer
                type: array
              release:
                type: string
              underReplicatedPartitions:
                type: integer
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: What the cluster is doing
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: Number of brokers that are ready, and of all
      jsonPath: .status.readyBrokers
      name: Brokers
      type: string
    - description: Whether the status has warnings
      jsonPath: .status.conditions[?(@.type=="Warning")].status
      name: Warnings
      type: string
    - description: Version of Kafka that the brokers speak
      jsonPath: .status.kafkaVersion
      name: Kafka version
      type: string
    - description: Version of the metadata log
      jsonPath: .status.kafkaMetadataVersion
      name: Metadata version
      type: string
    - description: Partitions without a leader
      jsonPath: .status.offlinePartitions
      name: Offline
      priority: 1
      type: integer
    - description: Partitions that lag
      jsonPath: .status.underReplicatedPartitions
      name: Under-replicated
      priority: 1
      type: integer
    - description: The active controller
      jsonPath: .status.quorumLeader
      name: Quorum leader
      priority: 1
      type: integer
    - description: When that CA expires
      jsonPath: .status.clusterCaExpiry
      name: Cluster CA expiry
      priority: 1
      type: string
    - description: When that CA expires
      jsonPath: .status.clientsCaExpiry
      name: Clients CA expiry
      priority: 1
      type: string
    - description: Time since the resource was created
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              clientsCa:
                properties:
                  certManager:
                    properties:
                      caCert:
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        properties:
                          group:
                            type: string
                          kind:
                            type: string
                          name:
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    type: boolean
                  generateSecretOwnerReference:
                    type: boolean
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                type: object
              clusterCa:
                properties:
                  certManager:
                    properties:
                      caCert:
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        properties:
                          group:
                            type: string
                          kind:
                            type: string
                          name:
                            type: string
                        type: object
                    type: object
                  certificateExpirationPolicy:
                    enum:
                    - renew-certificate
                    - replace-key
                    type: string
                  generateCertificateAuthority:
                    type: boolean
                  generateSecretOwnerReference:
                    type: boolean
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - strimzi
                    - cert-manager
                    - strimzi.io
                    - cert-manager.io
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                type: object
              cruiseControl:
                properties:
                  apiUsers:
                    properties:
                      type:
                        enum:
                        - hashLoginService
                        type: string
                      valueFrom:
                        properties:
                          secretKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    - valueFrom
                    type: object
                  autoRebalance:
                    items:
                      properties:
                        mode:
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                        template:
                          properties:
                            name:
                              type: string
                          type: object
                      required:
                      - mode
                      type: object
                    type: array
                  brokerCapacity:
                    properties:
                      cpu:
                        pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                        type: string
                      cpuUtilization:
                        maximum: 100
                        minimum: 0
                        type: integer
                      disk:
                        pattern: ^[0-9]+([.][0-9]*)?([KMGTPE]i?|e[0-9]+)?$
                        type: string
                      inboundNetwork:
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      outboundNetwork:
                        pattern: '[0-9]+([KMG]i?)?B/s'
                        type: string
                      overrides:
                        items:
                          properties:
                            brokers:
                              items:
                                type: integer
                              type: array
                            cpu:
                              pattern: ^[0-9]+([.][0-9]{0,3}|[m]?)$
                              type: string
                            inboundNetwork:
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                            outboundNetwork:
                              pattern: '[0-9]+([KMG]i?)?B/s'
                              type: string
                          required:
                          - brokers
                          type: object
                        type: array
                    type: object
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    properties:
                      type:
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        properties:
                          allowList:
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    properties:
                      apiService:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      cruiseControlContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                type: object
              entityOperator:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  template:
                    properties:
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      entityOperatorRole:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      tlsSidecarContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorRoleBinding:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorContainer:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorRoleBinding:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  topicOperator:
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        properties:
                          -XX:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            type: boolean
                          javaSystemProperties:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        properties:
                          loggers:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            type: string
                          type:
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        minimum: 0
                        type: integer
                      resources:
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      startupProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      topicMetadataMaxAttempts:
                        minimum: 0
                        type: integer
                      watchedNamespace:
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  userOperator:
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        properties:
                          -XX:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          -Xms:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          -Xmx:
                            pattern: '[0-9]+[mMgG]?'
                            type: string
                          gcLoggingEnabled:
                            type: boolean
                          javaSystemProperties:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                              type: object
                            type: array
                        type: object
                      livenessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      logging:
                        properties:
                          loggers:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          name:
                            type: string
                          type:
                            enum:
                            - inline
                            - external
                            type: string
                          valueFrom:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    type: string
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                            type: object
                        required:
                        - type
                        type: object
                      readinessProbe:
                        properties:
                          failureThreshold:
                            type: integer
                          initialDelaySeconds:
                            minimum: 0
                            type: integer
                          periodSeconds:
                            type: integer
                          successThreshold:
                            type: integer
                          timeoutSeconds:
                            minimum: 0
                            type: integer
                        type: object
                      reconciliationIntervalMs:
                        minimum: 0
                        type: integer
                      reconciliationIntervalSeconds:
                        minimum: 0
                        type: integer
                      resources:
                        properties:
                          claims:
                            items:
                              properties:
                                name:
                                  type: string
                                request:
                                  type: string
                              type: object
                            type: array
                          limits:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          requests:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      secretPrefix:
                        type: string
                      watchedNamespace:
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                type: object
              jmxTrans:
                properties:
                  image:
                    type: string
                  kafkaQueries:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  logLevel:
                    type: string
                  outputDefinitions:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                required:
                - outputDefinitions
                - kafkaQueries
                type: object
              kafka:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  authorization:
                    properties:
                      allowOnError:
                        type: boolean
                      authorizerClass:
                        type: string
                      clientId:
                        type: string
                      connectTimeoutSeconds:
                        minimum: 1
                        type: integer
                      delegateToKafkaAcls:
                        type: boolean
                      disableTlsHostnameVerification:
                        type: boolean
                      enableMetrics:
                        type: boolean
                      expireAfterMs:
                        type: integer
                      grantsAlwaysLatest:
                        type: boolean
                      grantsGcPeriodSeconds:
                        minimum: 1
                        type: integer
                      grantsMaxIdleTimeSeconds:
                        minimum: 1
                        type: integer
                      grantsRefreshPeriodSeconds:
                        minimum: 0
                        type: integer
                      grantsRefreshPoolSize:
                        minimum: 1
                        type: integer
                      httpRetries:
                        minimum: 0
                        type: integer
                      includeAcceptHeader:
                        type: boolean
                      initialCacheCapacity:
                        type: integer
                      maximumCacheSize:
                        type: integer
                      readTimeoutSeconds:
                        minimum: 1
                        type: integer
                      superUsers:
                        items:
                          type: string
                        type: array
                      supportsAdminApi:
                        type: boolean
                      tlsTrustedCertificates:
                        items:
                          properties:
                            certificate:
                              type: string
                            pattern:
                              type: string
                            secretName:
                              type: string
                          required:
                          - secretName
                          type: object
                        type: array
                      tokenEndpointUri:
                        type: string
                      type:
                        enum:
                        - simple
                        - opa
                        - keycloak
                        - custom
                        type: string
                      url:
                        type: string
                    required:
                    - type
                    type: object
                  brokerRackInitImage:
                    type: string
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jmxOptions:
                    properties:
                      authentication:
                        properties:
                          type:
                            enum:
                            - password
                            type: string
                        required:
                        - type
                        type: object
                    type: object
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  listeners:
                    items:
                      properties:
                        authentication:
                          properties:
                            accessTokenIsJwt:
                              type: boolean
                            checkAccessTokenType:
                              type: boolean
                            checkAudience:
                              type: boolean
                            checkIssuer:
                              type: boolean
                            clientAudience:
                              type: string
                            clientGrantType:
                              type: string
                            clientId:
                              type: string
                            clientScope:
                              type: string
                            clientSecret:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            connectTimeoutSeconds:
                              type: integer
                            customClaimCheck:
                              type: string
                            disableTlsHostnameVerification:
                              type: boolean
                            enableECDSA:
                              type: boolean
                            enableMetrics:
                              type: boolean
                            enableOauthBearer:
                              type: boolean
                            enablePlain:
                              type: boolean
                            failFast:
                              type: boolean
                            fallbackUserNameClaim:
                              type: string
                            fallbackUserNamePrefix:
                              type: string
                            groupsClaim:
                              type: string
                            groupsClaimDelimiter:
                              type: string
                            httpRetries:
                              type: integer
                            httpRetryPauseMs:
                              type: integer
                            includeAcceptHeader:
                              type: boolean
                            introspectionEndpointUri:
                              type: string
                            jwksEndpointUri:
                              type: string
                            jwksExpirySeconds:
                              minimum: 1
                              type: integer
                            jwksIgnoreKeyUse:
                              type: boolean
                            jwksMinRefreshPauseSeconds:
                              minimum: 0
                              type: integer
                            jwksRefreshSeconds:
                              minimum: 1
                              type: integer
                            listenerConfig:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxSecondsWithoutReauthentication:
                              type: integer
                            readTimeoutSeconds:
                              type: integer
                            sasl:
                              type: boolean
                            secrets:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            serverBearerTokenLocation:
                              type: string
                            tlsTrustedCertificates:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            tokenEndpointUri:
                              type: string
                            type:
                              enum:
                              - tls
                              - scram-sha-512
                              - oauth
                              - custom
                              type: string
                            userInfoEndpointUri:
                              type: string
                            userNameClaim:
                              type: string
                            userNamePrefix:
                              type: string
                            validIssuerUri:
                              type: string
                            validTokenType:
                              type: string
                          required:
                          - type
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        configuration:
                          properties:
                            advertisedHostTemplate:
                              type: string
                            advertisedPortTemplate:
                              type: string
                            allocateLoadBalancerNodePorts:
                              type: boolean
                            bootstrap:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokerCertChainAndKey:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            brokers:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            class:
                              type: string
                            createBootstrapService:
                              type: boolean
                            externalTrafficPolicy:
                              enum:
                              - Local
                              - Cluster
                              type: string
                            finalizers:
                              items:
                                type: string
                              type: array
                            hostTemplate:
                              type: string
                            ipFamilies:
                              items:
                                enum:
                                - IPv4
                                - IPv6
                                type: string
                              type: array
                            ipFamilyPolicy:
                              enum:
                              - SingleStack
                              - PreferDualStack
                              - RequireDualStack
                              type: string
                            loadBalancerSourceRanges:
                              items:
                                type: string
                              type: array
                            maxConnectionCreationRate:
                              type: integer
                            maxConnections:
                              type: integer
                            parentRefs:
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                            perBrokerAnnotationsTemplate:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            perBrokerLabelsTemplate:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            preferredNodePortAddressType:
                              enum:
                              - ExternalDNS
                              - ExternalIP
                              - InternalDNS
                              - InternalIP
                              - Hostname
                              type: string
                            publishNotReadyAddresses:
                              type: boolean
                            sharedAddressPortTemplate:
                              type: string
                            useServiceDnsDomain:
                              type: boolean
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        name:
                          pattern: ^[a-z0-9]{1,11}$
                          type: string
                        networkPolicyPeers:
                          items:
                            properties:
                              ipBlock:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              namespaceSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              podSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        port:
                          maximum: 65535
                          minimum: 9092
                          type: integer
                        tls:
                          type: boolean
                        type:
                          enum:
                          - internal
                          - cluster-ip
                          - nodeport
                          - loadbalancer
                          - route
                          - ingress
                          - tlsroute
                          type: string
                      required:
                      - name
                      - port
                      - type
                      - tls
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  metadataVersion:
                    type: string
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    properties:
                      type:
                        enum:
                        - jmxPrometheusExporter
                        - strimziMetricsReporter
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                      values:
                        properties:
                          allowList:
                            items:
                              type: string
                            type: array
                        type: object
                    required:
                    - type
                    type: object
                  quotas:
                    properties:
                      consumerByteRate:
                        minimum: 0
                        type: integer
                      controllerMutationRate:
                        minimum: 0
                        type: number
                      excludedPrincipals:
                        items:
                          type: string
                        type: array
                      minAvailableBytesPerVolume:
                        minimum: 0
                        type: integer
                      minAvailableRatioPerVolume:
                        maximum: 1
                        minimum: 0
                        type: number
                      producerByteRate:
                        minimum: 0
                        type: integer
                      requestPercentage:
                        minimum: 0
                        type: integer
                      type:
                        enum:
                        - kafka
                        - strimzi
                        type: string
                    required:
                    - type
                    type: object
                  rack:
                    properties:
                      envVarName:
                        type: string
                      topologyKey:
                        type: string
                      type:
                        enum:
                        - topology-label
                        - environment-variable
                        type: string
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  storage:
                    properties:
                      class:
                        type: string
                      deleteClaim:
                        type: boolean
                      id:
                        minimum: 0
                        type: integer
                      kraftMetadata:
                        enum:
                        - shared
                        type: string
                      overrides:
                        items:
                          properties:
                            broker:
                              type: integer
                            class:
                              type: string
                          type: object
                        type: array
                      selector:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      size:
                        type: string
                      sizeLimit:
                        pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                        type: string
                      type:
                        enum:
                        - ephemeral
                        - persistent-claim
                        - jbod
                        type: string
                      volumeAttributesClass:
                        type: string
                      volumes:
                        items:
                          properties:
                            class:
                              type: string
                            deleteClaim:
                              type: boolean
                            id:
                              minimum: 0
                              type: integer
                            kraftMetadata:
                              enum:
                              - shared
                              type: string
                            overrides:
                              items:
                                properties:
                                  broker:
                                    type: integer
                                  class:
                                    type: string
                                type: object
                              type: array
                            selector:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            size:
                              type: string
                            sizeLimit:
                              pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                              type: string
                            type:
                              enum:
                              - ephemeral
                              - persistent-claim
                              - jbod
                              type: string
                            volumeAttributesClass:
                              type: string
                          required:
                          - type
                          type: object
                        type: array
                    required:
                    - type
                    type: object
                  template:
                    properties:
                      bootstrapService:
                        properties:
                          ipFamilies:
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      brokersService:
                        properties:
                          ipFamilies:
                            items:
                              enum:
                              - IPv4
                              - IPv6
                              type: string
                            type: array
                          ipFamilyPolicy:
                            enum:
                            - SingleStack
                            - PreferDualStack
                            - RequireDualStack
                            type: string
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterCaCert:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      clusterRoleBinding:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapIngress:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapRoute:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      externalBootstrapService:
                        properties:
                          externalTrafficPolicy:
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            items:
                              type: string
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      initContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      jmxSecret:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      kafkaContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                      perPodIngress:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodRoute:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      perPodService:
                        properties:
                          externalTrafficPolicy:
                            enum:
                            - Local
                            - Cluster
                            type: string
                          loadBalancerSourceRanges:
                            items:
                              type: string
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      persistentVolumeClaim:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      pod:
                        properties:
                          affinity:
                            properties:
                              nodeAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        preference:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    properties:
                                      nodeSelectorTerms:
                                        items:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchFields:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                          type: object
                                        type: array
                                    type: object
                                type: object
                              podAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                              podAntiAffinity:
                                properties:
                                  preferredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        podAffinityTerm:
                                          properties:
                                            labelSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            matchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            mismatchLabelKeys:
                                              items:
                                                type: string
                                              type: array
                                            namespaceSelector:
                                              properties:
                                                matchExpressions:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      operator:
                                                        type: string
                                                      values:
                                                        items:
                                                          type: string
                                                        type: array
                                                    type: object
                                                  type: array
                                                matchLabels:
                                                  type: object
                                                  x-kubernetes-preserve-unknown-fields: true
                                              type: object
                                            namespaces:
                                              items:
                                                type: string
                                              type: array
                                            topologyKey:
                                              type: string
                                          type: object
                                        weight:
                                          type: integer
                                      type: object
                                    type: array
                                  requiredDuringSchedulingIgnoredDuringExecution:
                                    items:
                                      properties:
                                        labelSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        matchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        mismatchLabelKeys:
                                          items:
                                            type: string
                                          type: array
                                        namespaceSelector:
                                          properties:
                                            matchExpressions:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    items:
                                                      type: string
                                                    type: array
                                                type: object
                                              type: array
                                            matchLabels:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                          type: object
                                        namespaces:
                                          items:
                                            type: string
                                          type: array
                                        topologyKey:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                            type: object
                          dnsConfig:
                            properties:
                              nameservers:
                                items:
                                  type: string
                                type: array
                              options:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              searches:
                                items:
                                  type: string
                                type: array
                            type: object
                          dnsPolicy:
                            enum:
                            - ClusterFirst
                            - ClusterFirstWithHostNet
                            - Default
                            - None
                            type: string
                          enableServiceLinks:
                            type: boolean
                          hostAliases:
                            items:
                              properties:
                                hostnames:
                                  items:
                                    type: string
                                  type: array
                                ip:
                                  type: string
                              type: object
                            type: array
                          hostUsers:
                            type: boolean
                          imagePullSecrets:
                            items:
                              properties:
                                name:
                                  type: string
                              type: object
                            type: array
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          priorityClassName:
                            type: string
                          schedulerName:
                            type: string
                          securityContext:
                            properties:
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              fsGroup:
                                type: integer
                              fsGroupChangePolicy:
                                type: string
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxChangePolicy:
                                type: string
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              supplementalGroups:
                                items:
                                  type: integer
                                type: array
                              supplementalGroupsPolicy:
                                type: string
                              sysctls:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                  type: object
                                type: array
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          templatedVolumes:
                            items:
                              properties:
                                configMap:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                name:
                                  type: string
                                persistentVolumeClaim:
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                          terminationGracePeriodSeconds:
                            minimum: 0
                            type: integer
                          tmpDirSizeLimit:
                            pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                            type: string
                          tolerations:
                            items:
                              properties:
                                effect:
                                  type: string
                                key:
                                  type: string
                                operator:
                                  type: string
                                tolerationSeconds:
                                  type: integer
                                value:
                                  type: string
                              type: object
                            type: array
                          topologySpreadConstraints:
                            items:
                              properties:
                                labelSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      type: array
                                    matchLabels:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                matchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                maxSkew:
                                  type: integer
                                minDomains:
                                  type: integer
                                nodeAffinityPolicy:
                                  type: string
                                nodeTaintsPolicy:
                                  type: string
                                topologyKey:
                                  type: string
                                whenUnsatisfiable:
                                  type: string
                              type: object
                            type: array
                          volumes:
                            items:
                              properties:
                                configMap:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    name:
                                      type: string
                                    optional:
                                      type: boolean
                                  type: object
                                csi:
                                  properties:
                                    driver:
                                      type: string
                                    fsType:
                                      type: string
                                    nodePublishSecretRef:
                                      properties:
                                        name:
                                          type: string
                                      type: object
                                    readOnly:
                                      type: boolean
                                    volumeAttributes:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                emptyDir:
                                  properties:
                                    medium:
                                      type: string
                                    sizeLimit:
                                      x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                image:
                                  properties:
                                    pullPolicy:
                                      type: string
                                    reference:
                                      type: string
                                  type: object
                                name:
                                  type: string
                                persistentVolumeClaim:
                                  properties:
                                    claimName:
                                      type: string
                                    readOnly:
                                      type: boolean
                                  type: object
                                secret:
                                  properties:
                                    defaultMode:
                                      type: integer
                                    items:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          mode:
                                            type: integer
                                          path:
                                            type: string
                                        type: object
                                      type: array
                                    optional:
                                      type: boolean
                                    secretName:
                                      type: string
                                  type: object
                              type: object
                            type: array
                        type: object
                      podDisruptionBudget:
                        properties:
                          maxUnavailable:
                            minimum: 0
                            type: integer
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      podSet:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      serviceAccount:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                        type: object
                      statefulset:
                        properties:
                          metadata:
                            properties:
                              annotations:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              labels:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            type: object
                          podManagementPolicy:
                            enum:
                            - OrderedReady
                            - Parallel
                            type: string
                        type: object
                      tlsSidecarContainer:
                        properties:
                          env:
                            items:
                              properties:
                                name:
                                  type: string
                                value:
                                  type: string
                                valueFrom:
                                  properties:
                                    configMapKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    secretKeyRef:
                                      properties:
                                        key:
                                          type: string
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                              type: object
                            type: array
                          securityContext:
                            properties:
                              allowPrivilegeEscalation:
                                type: boolean
                              appArmorProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              capabilities:
                                properties:
                                  add:
                                    items:
                                      type: string
                                    type: array
                                  drop:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              privileged:
                                type: boolean
                              procMount:
                                type: string
                              readOnlyRootFilesystem:
                                type: boolean
                              runAsGroup:
                                type: integer
                              runAsNonRoot:
                                type: boolean
                              runAsUser:
                                type: integer
                              seLinuxOptions:
                                properties:
                                  level:
                                    type: string
                                  role:
                                    type: string
                                  type:
                                    type: string
                                  user:
                                    type: string
                                type: object
                              seccompProfile:
                                properties:
                                  localhostProfile:
                                    type: string
                                  type:
                                    type: string
                                type: object
                              windowsOptions:
                                properties:
                                  gmsaCredentialSpec:
                                    type: string
                                  gmsaCredentialSpecName:
                                    type: string
                                  hostProcess:
                                    type: boolean
                                  runAsUserName:
                                    type: string
                                type: object
                            type: object
                          volumeMounts:
                            items:
                              properties:
                                mountPath:
                                  type: string
                                mountPropagation:
                                  type: string
                                name:
                                  type: string
                                readOnly:
                                  type: boolean
                                recursiveReadOnly:
                                  type: string
                                subPath:
                                  type: string
                                subPathExpr:
                                  type: string
                              type: object
                            type: array
                        type: object
                    type: object
                  tieredStorage:
                    properties:
                      remoteStorageManager:
                        properties:
                          className:
                            type: string
                          classPath:
                            type: string
                          config:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                      type:
                        enum:
                        - custom
                        type: string
                    required:
                    - type
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tolerations:
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  version:
                    type: string
                required:
                - listeners
                type: object
              kafkaExporter:
                properties:
                  enableSaramaLogging:
                    type: boolean
                  groupExcludeRegex:
                    type: string
                  groupRegex:
                    type: string
                  image:
                    type: string
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    type: string
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  showAllOffsets:
                    type: boolean
                  template:
                    properties:
                      container:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      pod:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podDisruptionBudget:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      service:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccount:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicExcludeRegex:
                    type: string
                  topicRegex:
                    type: string
                type: object
              maintenanceTimeWindows:
                items:
                  type: string
                type: array
              tenants:
                x-kubernetes-preserve-unknown-fields: true
              topicOperator:
                properties:
                  affinity:
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  image:
                    type: string
                  jvmOptions:
                    properties:
                      -XX:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      -Xms:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      -Xmx:
                        pattern: '[0-9]+[mMgG]?'
                        type: string
                      gcLoggingEnabled:
                        type: boolean
                      javaSystemProperties:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          type: object
                        type: array
                    type: object
                  livenessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  logging:
                    properties:
                      loggers:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      name:
                        type: string
                      type:
                        enum:
                        - inline
                        - external
                        type: string
                      valueFrom:
                        properties:
                          configMapKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            type: object
                        type: object
                    required:
                    - type
                    type: object
                  readinessProbe:
                    properties:
                      failureThreshold:
                        type: integer
                      initialDelaySeconds:
                        minimum: 0
                        type: integer
                      periodSeconds:
                        type: integer
                      successThreshold:
                        type: integer
                      timeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                  reconciliationIntervalSeconds:
                    minimum: 0
                    type: integer
                  resources:
                    properties:
                      claims:
                        items:
                          properties:
                            name:
                              type: string
                            request:
                              type: string
                          type: object
                        type: array
                      limits:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      logLevel:
                        enum:
                        - emerg
                        - alert
                        - crit
                        - err
                        - warning
                        - notice
                        - info
                        - debug
                        type: string
                      readinessProbe:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  topicMetadataMaxAttempts:
                    minimum: 0
                    type: integer
                  watchedNamespace:
                    type: string
                  zookeeperSessionTimeoutSeconds:
                    minimum: 0
                    type: integer
                type: object
              zookeeper:
                properties:
                  affinity:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  config:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                  jmxOptions:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  jvmOptions:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  logging:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metrics:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  readinessProbe:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  storage:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  template:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tlsSidecar:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                required:
                - replicas
                - storage
                type: object
            required:
            - kafka
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              autoRebalance:
                properties:
                  lastTransitionTime:
                    type: string
                  modes:
                    items:
                      properties:
                        brokers:
                          items:
                            type: integer
                          type: array
                        mode:
                          enum:
                          - add-brokers
                          - remove-brokers
                          - imbalance
                          type: string
                      type: object
                    type: array
                  state:
                    enum:
                    - Idle
                    - RebalanceOnScaleDown
                    - RebalanceOnScaleUp
                    - RebalanceOnImbalance
                    type: string
                type: object
              clientsCaExpiry:
                type: string
              clusterCaExpiry:
                type: string
              clusterId:
                type: string
              clusterSecurity:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              conditions:
                items:
                  properties:
                    lastTransitionTime:
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              kafkaMetadataState:
                enum:
                - ZooKeeper
                - KRaftMigration
                - KRaftDualWriting
                - KRaftPostMigration
                - PreKRaft
                - KRaft
                type: string
              kafkaMetadataVersion:
                type: string
              kafkaNodePools:
                items:
                  properties:
                    name:
                      type: string
                  type: object
                type: array
              kafkaVersion:
                type: string
              listeners:
                items:
                  properties:
                    addresses:
                      items:
                        properties:
                          host:
                            type: string
                          port:
                            type: integer
                        type: object
                      type: array
                    bootstrapServers:
                      type: string
                    certificates:
                      items:
                        type: string
                      type: array
                    name:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              observedGeneration:
                type: integer
              offlinePartitions:
                type: integer
              operatorLastSuccessfulVersion:
                type: string
              phase:
                type: string
              quorumLeader:
                type: integer
              readyBrokers:
                type: string
              registeredNodeIds:
                items:
                  type: integer
                type: array
              release:
                type: string
              underReplicatedPartitions:
                type: integer
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
