# Generated from operator/crds/schema by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 0.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: schemaregistries.ottla.io
spec:
  conversion:
    strategy: None
  group: ottla.io
  names:
    categories:
    - strimzi
    kind: SchemaRegistry
    listKind: SchemaRegistryList
    plural: schemaregistries
    shortNames:
    - ksr
    singular: schemaregistry
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Desired number of servers
      jsonPath: .spec.replicas
      name: Desired replicas
      type: integer
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Address of the API
      jsonPath: .status.url
      name: URL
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
            description: the desired state of the registry; the label strimzi.io/cluster names its Kafka
            properties:
              authentication:
                description: how the servers authenticate to the brokers
                properties:
                  accessToken:
                    properties:
                      key:
                        type: string
                      secretName:
                        type: string
                    required:
                    - secretName
                    - key
                    type: object
                  accessTokenIsJwt:
                    type: boolean
                  accessTokenLocation:
                    type: string
                  audience:
                    type: string
                  certificateAndKey:
                    description: the client certificate, for the type tls
                    properties:
                      certificate:
                        type: string
                      key:
                        type: string
                      secretName:
                        type: string
                    required:
                    - secretName
                    - certificate
                    - key
                    type: object
                  clientAssertion:
                    properties:
                      key:
                        type: string
                      secretName:
                        type: string
                    required:
                    - secretName
                    - key
                    type: object
                  clientAssertionLocation:
                    type: string
                  clientAssertionType:
                    type: string
                  clientId:
                    type: string
                  clientSecret:
                    properties:
                      key:
                        type: string
                      secretName:
                        type: string
                    required:
                    - secretName
                    - key
                    type: object
                  config:
                    description: settings that start with sasl. or ssl.keystore., for the type custom
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  connectTimeoutSeconds:
                    type: integer
                  disableTlsHostnameVerification:
                    type: boolean
                  enableMetrics:
                    type: boolean
                  grantType:
                    type: string
                  httpRetries:
                    type: integer
                  httpRetryPauseMs:
                    type: integer
                  includeAcceptHeader:
                    type: boolean
                  maxTokenExpirySeconds:
                    type: integer
                  passwordSecret:
                    description: the entry of a Secret with a password
                    properties:
                      password:
                        description: key of the entry
                        type: string
                      secretName:
                        type: string
                    required:
                    - secretName
                    - password
                    type: object
                  readTimeoutSeconds:
                    type: integer
                  refreshToken:
                    properties:
                      key:
                        type: string
                      secretName:
                        type: string
                    required:
                    - secretName
                    - key
                    type: object
                  sasl:
                    description: whether the type custom uses SASL
                    type: boolean
                  saslExtensions:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  scope:
                    type: string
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
                    - tls
                    - scram-sha-256
                    - scram-sha-512
                    - plain
                    - oauth
                    - custom
                    type: string
                  username:
                    type: string
                required:
                - type
                type: object
              bootstrapServers:
                description: addresses of the brokers, separated by commas; replaces the label
                type: string
              compatibility:
                description: the level that applies until one is set through the API; BACKWARD by default
                enum:
                - NONE
                - BACKWARD
                - BACKWARD_TRANSITIVE
                - FORWARD
                - FORWARD_TRANSITIVE
                - FULL
                - FULL_TRANSITIVE
                type: string
              config:
                description: configuration of the registry, by Confluent's keys
                type: object
                x-kubernetes-preserve-unknown-fields: true
              groupId:
                description: the group in which all servers of the topic elect their leader
                type: string
              http:
                description: the HTTP API
                properties:
                  authentication:
                    description: makes callers log in; their ACLs on topics then apply to schemas
                    properties:
                      allowPlaintext:
                        description: accepts passwords and tokens without TLS
                        type: boolean
                      type:
                        enum:
                        - basic
                        - bearer
                        - mtls
                        type: string
                    required:
                    - type
                    type: object
                  networkPolicyPeers:
                    description: who may connect; everybody when absent
                    items:
                      properties:
                        ipBlock:
                          properties:
                            cidr:
                              type: string
                            except:
                              items:
                                type: string
                              type: array
                          type: object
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
                        podSelector:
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
                      type: object
                    type: array
                  port:
                    description: 8081 by default
                    maximum: 65535
                    minimum: 1023
                    type: integer
                  tls:
                    description: serves HTTPS
                    properties:
                      certificateAndKey:
                        properties:
                          certificate:
                            type: string
                          key:
                            type: string
                          secretName:
                            type: string
                        required:
                        - secretName
                        - certificate
                        - key
                        type: object
                      trustedCertificates:
                        description: the CAs of callers' certificates, for the type mtls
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
                    required:
                    - certificateAndKey
                    type: object
                type: object
              image:
                description: image of the servers; the operator's default when absent
                type: string
              listener:
                description: name of a listener of that Kafka; by default the operator chooses one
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
              replicas:
                description: number of servers; 1 by default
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
              template:
                description: templates for the generated objects
                properties:
                  apiService:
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
                  deployment:
                    description: labels, annotations and strategy of the deployment
                    properties:
                      deploymentStrategy:
                        enum:
                        - RollingUpdate
                        - Recreate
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
                  registryContainer:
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
                type: object
              tls:
                description: 'TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities'
                properties:
                  trustedCertificates:
                    description: entries of Secrets with CA certificates in PEM form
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
                type: object
              topic:
                description: the topic that stores the schemas; _schemas by default
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            description: the observed state of the servers
            properties:
              bootstrapServers:
                description: addresses of the brokers that store the schemas
                type: string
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
              groupId:
                description: the group with which the servers run
                type: string
              labelSelector:
                type: string
              observedGeneration:
                type: integer
              replicas:
                type: integer
              topic:
                description: the topic with which the servers run
                type: string
              url:
                description: address of the API
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.labelSelector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
