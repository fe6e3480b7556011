# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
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
                    description: 'oauth: a fixed access token'
                    properties:
                      key:
                        description: key of the entry
                        type: string
                      secretName:
                        description: name of the Secret
                        type: string
                    required:
                    - secretName
                    - key
                    type: object
                  accessTokenIsJwt:
                    description: 'oauth: false for opaque tokens'
                    type: boolean
                  accessTokenLocation:
                    description: 'oauth: a file with an access token'
                    type: string
                  audience:
                    description: 'oauth: the audience to ask for'
                    type: string
                  certificateAndKey:
                    description: the client certificate, for the type tls
                    properties:
                      certificate:
                        description: the entry with the certificate chain
                        type: string
                      key:
                        description: the entry with the private key
                        type: string
                      secretName:
                        description: name of the Secret
                        type: string
                    required:
                    - secretName
                    - certificate
                    - key
                    type: object
                  clientAssertion:
                    description: 'oauth: a signed assertion, instead of a secret'
                    properties:
                      key:
                        description: key of the entry
                        type: string
                      secretName:
                        description: name of the Secret
                        type: string
                    required:
                    - secretName
                    - key
                    type: object
                  clientAssertionLocation:
                    description: 'oauth: a file with such an assertion'
                    type: string
                  clientAssertionType:
                    description: 'oauth: the type of the assertion'
                    type: string
                  clientId:
                    description: 'oauth: the client''s id at the provider'
                    type: string
                  clientSecret:
                    description: 'oauth: the client''s secret'
                    properties:
                      key:
                        description: key of the entry
                        type: string
                      secretName:
                        description: name of the Secret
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
                    description: 'oauth: time limit for connecting to the provider'
                    type: integer
                  disableTlsHostnameVerification:
                    description: 'oauth: accepts a provider''s certificate for another host'
                    type: boolean
                  enableMetrics:
                    description: 'oauth: metrics about calls to the provider; only Java workers have them'
                    type: boolean
                  grantType:
                    description: 'oauth: the grant type, instead of client_credentials'
                    type: string
                  httpRetries:
                    description: 'oauth: repetitions of a failed call'
                    type: integer
                  httpRetryPauseMs:
                    description: 'oauth: pause between them'
                    type: integer
                  includeAcceptHeader:
                    description: 'oauth: sends an Accept header; true by default'
                    type: boolean
                  maxTokenExpirySeconds:
                    description: 'oauth: the longest use of one token'
                    type: integer
                  passwordSecret:
                    description: that user's password
                    properties:
                      password:
                        description: key of the entry
                        type: string
                      secretName:
                        description: name of the Secret
                        type: string
                    required:
                    - secretName
                    - password
                    type: object
                  readTimeoutSeconds:
                    description: 'oauth: time limit for its answer'
                    type: integer
                  refreshToken:
                    description: 'oauth: a refresh token'
                    properties:
                      key:
                        description: key of the entry
                        type: string
                      secretName:
                        description: name of the Secret
                        type: string
                    required:
                    - secretName
                    - key
                    type: object
                  sasl:
                    description: whether the type custom uses SASL
                    type: boolean
                  saslExtensions:
                    description: 'oauth: extensions that are sent with the token'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  scope:
                    description: 'oauth: the scope to ask for'
                    type: string
                  tlsTrustedCertificates:
                    description: 'oauth: the provider''s CAs, instead of the public ones'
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
                    description: 'oauth: where tokens are requested'
                    type: string
                  type:
                    description: must match the listener's authentication
                    enum:
                    - tls
                    - scram-sha-256
                    - scram-sha-512
                    - plain
                    - oauth
                    - custom
                    type: string
                  username:
                    description: the user, for SCRAM, plain, and the password grant of oauth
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
                    description: how callers log in; their ACLs on topics then apply to schemas. By default they must log in if the Kafka's clients must
                    properties:
                      allowPlaintext:
                        description: accepts passwords and tokens without TLS
                        type: boolean
                      type:
                        description: passwords, access tokens or client certificates, which the brokers check; none admits everybody
                        enum:
                        - basic
                        - bearer
                        - mtls
                        - none
                        type: string
                    required:
                    - type
                    type: object
                  networkPolicyPeers:
                    description: who may connect, as in Kubernetes; everybody when absent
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
                        description: a certificate and its private key in a Secret, in PEM form
                        properties:
                          certificate:
                            description: the entry with the certificate chain
                            type: string
                          key:
                            description: the entry with the private key
                            type: string
                          secretName:
                            description: name of the Secret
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
                description: number of servers; 1 by default
                minimum: 0
                type: integer
              resources:
                description: CPU and memory of each server, as in Kubernetes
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
                    description: the Service of the API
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
                  deployment:
                    description: metadata and strategy of the Deployment, or of the StatefulSet of workers
                    properties:
                      deploymentStrategy:
                        description: Recreate stops all pods before a change
                        enum:
                        - RollingUpdate
                        - Recreate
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
                  registryContainer:
                    description: template for the container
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
                  serviceAccount:
                    description: metadata of the servers' ServiceAccount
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
                type: object
              tls:
                description: 'TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities'
                properties:
                  trustedCertificates:
                    description: entries of Secrets with CA certificates in PEM form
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
              groupId:
                description: the group with which the servers run
                type: string
              labelSelector:
                description: selects the pods, for autoscalers
                type: string
              observedGeneration:
                description: the generation of the spec that this status describes
                type: integer
              replicas:
                description: number of servers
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
