# Generated from operator/crds/schema by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 0.1.0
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
                description: a certificate authority
                properties:
                  certManager:
                    description: the issuer, for the type cert-manager
                    properties:
                      caCert:
                        description: the entry of a Secret with the CA certificates of the issuer, in PEM form
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        description: copied into each Certificate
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
                    description: 'who issues the certificates: the operator (the default) or cert-manager'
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
                description: a certificate authority
                properties:
                  certManager:
                    description: the issuer, for the type cert-manager
                    properties:
                      caCert:
                        description: the entry of a Secret with the CA certificates of the issuer, in PEM form
                        properties:
                          certificate:
                            type: string
                          secretName:
                            type: string
                        type: object
                      issuerRef:
                        description: copied into each Certificate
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
                    description: 'who issues the certificates: the operator (the default) or cert-manager'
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
                description: moves partitions between brokers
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
                    description: options of a Java virtual machine; Ottla has none, so they change nothing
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
                    description: settings of a liveness or readiness probe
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
                    description: which metrics are exposed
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
                    description: settings of a liveness or readiness probe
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
                    description: CPU and memory requests and limits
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
                        description: labels, annotations and strategy of the deployment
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
                    description: the TLS sidecar, which only ZooKeeper needed
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: settings of a liveness or readiness probe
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
                        description: settings of a liveness or readiness probe
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                type: object
              entityOperator:
                description: the operators of topics and users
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
                        description: labels, annotations and strategy of the deployment
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      entityOperatorRole:
                        description: labels and annotations of the object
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
                      topicOperatorContainer:
                        description: template for the container
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topicOperatorRoleBinding:
                        description: labels and annotations of the object
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorContainer:
                        description: template for the container
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      userOperatorRoleBinding:
                        description: labels and annotations of the object
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  tlsSidecar:
                    description: the TLS sidecar, which only ZooKeeper needed
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: settings of a liveness or readiness probe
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
                        description: settings of a liveness or readiness probe
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits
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
                    description: manages KafkaTopic resources
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        description: options of a Java virtual machine; Ottla has none, so they change nothing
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
                        description: settings of a liveness or readiness probe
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
                        description: settings of a liveness or readiness probe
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
                        description: CPU and memory requests and limits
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
                        description: settings of a liveness or readiness probe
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
                    description: manages KafkaUser resources
                    properties:
                      image:
                        type: string
                      jvmOptions:
                        description: options of a Java virtual machine; Ottla has none, so they change nothing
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
                        description: settings of a liveness or readiness probe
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
                        description: settings of a liveness or readiness probe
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
                        description: CPU and memory requests and limits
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
                        type: string
                      watchedNamespace:
                        type: string
                      zookeeperSessionTimeoutSeconds:
                        minimum: 0
                        type: integer
                    type: object
                type: object
              jmxTrans:
                description: JmxTrans, which forwarded metrics until 0.34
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
                    description: CPU and memory requests and limits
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
                  authorization:
                    description: authorization of clients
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
                        description: principals that may do everything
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
                    description: 'configuration of the brokers, by Kafka''s own keys, such as `default.replication.factor: 3`'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image of the pods; the operator's default when absent
                    type: string
                  jmxOptions:
                    description: JMX access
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
                    description: options of a Java virtual machine; Ottla has none, so they change nothing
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
                    description: |
                      where clients connect: an array, or an object in the oldest versions

                      Fields of each element of a list:
                        name <string> -required-: 1 to 11 lower-case letters and digits
                        port <integer> -required-: port inside Kubernetes; 9404 and 9999 are reserved
                        type <internal | cluster-ip | nodeport | loadbalancer | route | ingress | tlsroute> -required-: how clients reach it; internal is for clients in the same Kubernetes
                        tls <boolean> -required-: whether connections are encrypted
                        authentication <Object>: how clients authenticate; without it, everyone may connect
                          type <tls | scram-sha-512 | oauth | custom> -required-: tls: client certificates
                          sasl <boolean>
                          listenerConfig <Object>
                          secrets <[]Object>
                          accessTokenIsJwt <boolean>
                          checkAccessTokenType <boolean>
                          checkAudience <boolean>
                          checkIssuer <boolean>
                          clientAudience <string>
                          clientGrantType <string>
                          clientId <string>
                          clientScope <string>
                          clientSecret <Object>
                          connectTimeoutSeconds <integer>
                          customClaimCheck <string>
                          disableTlsHostnameVerification <boolean>
                          enableECDSA <boolean>
                          enableMetrics <boolean>
                          enableOauthBearer <boolean>
                          enablePlain <boolean>
                          failFast <boolean>
                          fallbackUserNameClaim <string>
                          fallbackUserNamePrefix <string>
                          groupsClaim <string>
                          groupsClaimDelimiter <string>
                          httpRetries <integer>
                          httpRetryPauseMs <integer>
                          includeAcceptHeader <boolean>
                          introspectionEndpointUri <string>
                          jwksEndpointUri <string>
                          jwksExpirySeconds <integer>
                          jwksIgnoreKeyUse <boolean>
                          jwksMinRefreshPauseSeconds <integer>
                          jwksRefreshSeconds <integer>
                          maxSecondsWithoutReauthentication <integer>
                          readTimeoutSeconds <integer>
                          serverBearerTokenLocation <string>
                          tlsTrustedCertificates <[]Object>
                          tokenEndpointUri <string>
                          userInfoEndpointUri <string>
                          userNameClaim <string>
                          userNamePrefix <string>
                          validIssuerUri <string>
                          validTokenType <string>
                        networkPolicyPeers <[]Object>: who may connect; everybody when absent
                          ipBlock <Object>
                          namespaceSelector <Object>
                          podSelector <Object>
                        configuration <Object>: certificates, addresses and limits
                          brokerCertChainAndKey <Object>: a certificate of your own
                          bootstrap <Object>: the address that clients start with
                          brokers <[]Object>: the addresses of single brokers
                          hostTemplate <string>
                          advertisedHostTemplate <string>
                          advertisedPortTemplate <string>
                          sharedAddressPortTemplate <string>: puts all brokers behind one load balancer address, each at its own port, such as 9100 + {nodeId}
                          perBrokerAnnotationsTemplate <Object>
                          perBrokerLabelsTemplate <Object>
                          class <string>
                          externalTrafficPolicy <Local | Cluster>
                          loadBalancerSourceRanges <[]string>
                          finalizers <[]string>
                          createBootstrapService <boolean>
                          allocateLoadBalancerNodePorts <boolean>
                          publishNotReadyAddresses <boolean>
                          useServiceDnsDomain <boolean>
                          ipFamilyPolicy <SingleStack | PreferDualStack | RequireDualStack>
                          ipFamilies <[]IPv4 | IPv6>
                          maxConnections <integer>: maximum connections per broker
                          maxConnectionCreationRate <integer>: maximum new connections per broker and second
                          preferredNodePortAddressType <ExternalDNS | ExternalIP | InternalDNS | InternalIP | Hostname>
                          parentRefs <[]Object>


                      Fields of an object:
                        plain <Object>
                          authentication <Object>
                          networkPolicyPeers <[]Object>
                        tls <Object>
                          authentication <Object>
                          networkPolicyPeers <[]Object>
                          configuration <Object>
                        external <Object>
                          type <route | loadbalancer | nodeport | ingress> -required-
                          tls <boolean>
                          authentication <Object>
                          class <string>
                          networkPolicyPeers <[]Object>
                          configuration <Object>
                          overrides <Object>
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    description: settings of a liveness or readiness probe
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
                    description: version of the metadata log's format
                    type: string
                  metrics:
                    description: rules of the JMX exporter, until 0.22
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  metricsConfig:
                    description: which metrics are exposed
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
                    description: default client quotas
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
                    description: how a broker learns its rack
                    properties:
                      envVarName:
                        type: string
                      topologyKey:
                        description: label of the Kubernetes node that names the rack
                        type: string
                      type:
                        enum:
                        - topology-label
                        - environment-variable
                        type: string
                    type: object
                  readinessProbe:
                    description: settings of a liveness or readiness probe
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
                    description: CPU and memory requests and limits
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
                    description: storage of the nodes
                    properties:
                      class:
                        description: storage class of the claim
                        type: string
                      deleteClaim:
                        description: whether the claim is deleted with the cluster
                        type: boolean
                      id:
                        description: number of the volume among those of jbod
                        minimum: 0
                        type: integer
                      kraftMetadata:
                        description: marks the volume of the metadata log
                        enum:
                        - shared
                        type: string
                      overrides:
                        description: storage class of single brokers; node pools replaced it in 0.46
                        items:
                          properties:
                            broker:
                              type: integer
                            class:
                              type: string
                          type: object
                        type: array
                      selector:
                        description: labels of the volume that the claim may bind
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      size:
                        description: size of the claim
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
                        type: string
                      volumes:
                        description: the volumes of jbod
                        items:
                          properties:
                            class:
                              type: string
                            deleteClaim:
                              type: boolean
                            id:
                              description: number of the volume, which names its claims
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
                              description: size of the claim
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
                    description: templates for the generated objects
                    properties:
                      bootstrapService:
                        description: labels, annotations and IP families of the service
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
                        description: labels, annotations and IP families of the service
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
                        description: labels and annotations of the object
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
                        description: labels and annotations of the object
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
                        description: labels and annotations of the object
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
                        description: labels and annotations of the object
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
                        description: labels and annotations of the service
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
                        description: template for the container
                        properties:
                          env:
                            description: additional environment variables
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
                        description: labels and annotations of the object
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
                        description: template for the container
                        properties:
                          env:
                            description: additional environment variables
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
                        description: labels and annotations of the object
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
                        description: labels and annotations of the object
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
                        description: labels and annotations of the service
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
                        description: labels and annotations of the object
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
                        description: template for the pods
                        properties:
                          affinity:
                            description: node and pod affinity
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
                            description: Secrets with credentials of a registry
                            items:
                              properties:
                                name:
                                  type: string
                              type: object
                            type: array
                          metadata:
                            description: labels and annotations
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
                            description: users, groups and profiles that the pods run with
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
                            description: time to shut down before the pod is killed
                            minimum: 0
                            type: integer
                          tmpDirSizeLimit:
                            pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                            type: string
                          tolerations:
                            description: taints of nodes that the pods tolerate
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
                            description: how pods are spread over zones and nodes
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
                        description: labels, annotations and maxUnavailable of the PodDisruptionBudget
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
                        description: labels and annotations of the object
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
                        description: labels and annotations of the object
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
                        description: labels, annotations and pod management policy of the stateful set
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
                        description: template for the container
                        properties:
                          env:
                            description: additional environment variables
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
                    description: older segments in a remote store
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
                    description: the TLS sidecar, which only ZooKeeper needed
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: settings of a liveness or readiness probe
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
                        description: settings of a liveness or readiness probe
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits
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
                    description: version of Kafka; Ottla's brokers speak 4.4 whatever it says
                    type: string
                required:
                - listeners
                type: object
              kafkaExporter:
                description: metrics of topics and groups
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
                    description: settings of a liveness or readiness probe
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
                    description: settings of a liveness or readiness probe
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
                    description: CPU and memory requests and limits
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
                    type: boolean
                  template:
                    properties:
                      container:
                        description: template for the container
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      deployment:
                        description: labels, annotations and strategy of the deployment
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
                    type: string
                  topicRegex:
                    type: string
                type: object
              maintenanceTimeWindows:
                description: when certificates may be renewed
                items:
                  type: string
                type: array
              topicOperator:
                description: the topic operator, as the oldest versions declared it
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
                    description: options of a Java virtual machine; Ottla has none, so they change nothing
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
                    description: settings of a liveness or readiness probe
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
                    description: settings of a liveness or readiness probe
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
                    description: CPU and memory requests and limits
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
                    description: the TLS sidecar, which only ZooKeeper needed
                    properties:
                      image:
                        type: string
                      livenessProbe:
                        description: settings of a liveness or readiness probe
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
                        description: settings of a liveness or readiness probe
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      resources:
                        description: CPU and memory requests and limits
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
                description: ZooKeeper, which no cluster needs any more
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
                    description: JMX access
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  jvmOptions:
                    description: options of a Java virtual machine; Ottla has none, so they change nothing
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  livenessProbe:
                    description: settings of a liveness or readiness probe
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
                    description: which metrics are exposed
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  readinessProbe:
                    description: settings of a liveness or readiness probe
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    minimum: 1
                    type: integer
                  resources:
                    description: CPU and memory requests and limits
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
                    description: the TLS sidecar, which only ZooKeeper needed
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
                description: addresses for clients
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
              operatorLastSuccessfulVersion:
                type: string
              phase:
                description: short description of the state of the cluster
                type: string
              readyBrokers:
                description: ready and total brokers, such as 1/1
                type: string
              registeredNodeIds:
                items:
                  type: integer
                type: array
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
              operatorLastSuccessfulVersion:
                type: string
              phase:
                type: string
              readyBrokers:
                type: string
              registeredNodeIds:
                items:
                  type: integer
                type: array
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
              operatorLastSuccessfulVersion:
                type: string
              phase:
                type: string
              readyBrokers:
                type: string
              registeredNodeIds:
                items:
                  type: integer
                type: array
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
              operatorLastSuccessfulVersion:
                type: string
              phase:
                type: string
              readyBrokers:
                type: string
              registeredNodeIds:
                items:
                  type: integer
                type: array
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
