# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: kafkausers.kafka.strimzi.io
spec:
  conversion:
    strategy: None
  group: kafka.strimzi.io
  names:
    categories:
    - strimzi
    kind: KafkaUser
    listKind: KafkaUserList
    plural: kafkausers
    shortNames:
    - ku
    singular: kafkauser
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: How the user authenticates
      jsonPath: .spec.authentication.type
      name: Authentication
      type: string
    - description: How the user is authorized
      jsonPath: .spec.authorization.type
      name: Authorization
      type: string
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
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
            description: the desired state of the user
            properties:
              authentication:
                description: how the user authenticates
                properties:
                  password:
                    description: 'scram-sha-512: your own password, instead of a generated one'
                    properties:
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
                    - valueFrom
                    type: object
                  renewalDays:
                    description: 'tls: how long before its expiry it is renewed; by default that of spec.clientsCa'
                    minimum: 1
                    type: integer
                  type:
                    description: a certificate from the clients CA, a certificate from elsewhere, or a password
                    enum:
                    - tls
                    - tls-external
                    - scram-sha-512
                    type: string
                  validityDays:
                    description: 'tls: validity of the certificate; by default that of spec.clientsCa of the Kafka'
                    minimum: 1
                    type: integer
                required:
                - type
                type: object
              authorization:
                description: access rules of the user
                properties:
                  acls:
                    description: the rules
                    items:
                      properties:
                        host:
                          description: the client's IP address or range; all by default
                          type: string
                        operation:
                          description: the only form until 0.31
                          enum:
                          - Read
                          - Write
                          - Create
                          - Delete
                          - Alter
                          - Describe
                          - ClusterAction
                          - AlterConfigs
                          - DescribeConfigs
                          - IdempotentWrite
                          - All
                          type: string
                        operations:
                          description: what the rule allows or denies
                          items:
                            enum:
                            - Read
                            - Write
                            - Create
                            - Delete
                            - Alter
                            - Describe
                            - ClusterAction
                            - AlterConfigs
                            - DescribeConfigs
                            - IdempotentWrite
                            - All
                            type: string
                          type: array
                        resource:
                          description: what the rule applies to
                          properties:
                            name:
                              description: its name, or * for all; a cluster needs none
                              type: string
                            patternType:
                              description: literal by default
                              enum:
                              - literal
                              - prefix
                              type: string
                            type:
                              description: the kind of resource
                              enum:
                              - topic
                              - group
                              - cluster
                              - transactionalId
                              type: string
                          required:
                          - type
                          type: object
                        type:
                          description: allow by default
                          enum:
                          - allow
                          - deny
                          type: string
                      required:
                      - resource
                      type: object
                    type: array
                  type:
                    description: always simple
                    enum:
                    - simple
                    type: string
                required:
                - type
                - acls
                type: object
              quotas:
                description: quotas of the user
                properties:
                  consumerByteRate:
                    description: bytes per second that the user may read from each broker
                    minimum: 0
                    type: integer
                  controllerMutationRate:
                    description: partitions created or deleted per second
                    minimum: 0
                    type: number
                  producerByteRate:
                    description: bytes per second that the user may write to each broker
                    minimum: 0
                    type: integer
                  requestPercentage:
                    description: share of one thread's time on each broker
                    minimum: 0
                    type: integer
                type: object
              template:
                description: templates for the generated objects
                properties:
                  secret:
                    description: metadata of the user's Secret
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
            type: object
          status:
            default:
              observedGeneration: -1
            description: the observed state of the user
            properties:
              appliedDenials:
                description: the denials that this resource has given the user, and that are deleted if it omits them
                items:
                  type: string
                type: array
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
              observedGeneration:
                description: the generation of the spec that this status describes
                type: integer
              secret:
                description: name of the Secret with the credentials
                type: string
              username:
                description: the user's name on the brokers
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: How the user authenticates
      jsonPath: .spec.authentication.type
      name: Authentication
      type: string
    - description: How the user is authorized
      jsonPath: .spec.authorization.type
      name: Authorization
      type: string
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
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
              authentication:
                properties:
                  password:
                    properties:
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
                    - valueFrom
                    type: object
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - tls
                    - tls-external
                    - scram-sha-512
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                required:
                - type
                type: object
              authorization:
                properties:
                  acls:
                    items:
                      properties:
                        host:
                          type: string
                        operation:
                          enum:
                          - Read
                          - Write
                          - Create
                          - Delete
                          - Alter
                          - Describe
                          - ClusterAction
                          - AlterConfigs
                          - DescribeConfigs
                          - IdempotentWrite
                          - All
                          type: string
                        operations:
                          items:
                            enum:
                            - Read
                            - Write
                            - Create
                            - Delete
                            - Alter
                            - Describe
                            - ClusterAction
                            - AlterConfigs
                            - DescribeConfigs
                            - IdempotentWrite
                            - All
                            type: string
                          type: array
                        resource:
                          properties:
                            name:
                              type: string
                            patternType:
                              enum:
                              - literal
                              - prefix
                              type: string
                            type:
                              enum:
                              - topic
                              - group
                              - cluster
                              - transactionalId
                              type: string
                          required:
                          - type
                          type: object
                        type:
                          enum:
                          - allow
                          - deny
                          type: string
                      required:
                      - resource
                      type: object
                    type: array
                  type:
                    enum:
                    - simple
                    type: string
                required:
                - type
                - acls
                type: object
              quotas:
                properties:
                  consumerByteRate:
                    minimum: 0
                    type: integer
                  controllerMutationRate:
                    minimum: 0
                    type: number
                  producerByteRate:
                    minimum: 0
                    type: integer
                  requestPercentage:
                    minimum: 0
                    type: integer
                type: object
              template:
                properties:
                  secret:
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
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              appliedDenials:
                items:
                  type: string
                type: array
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
              observedGeneration:
                type: integer
              secret:
                type: string
              username:
                type: string
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: How the user authenticates
      jsonPath: .spec.authentication.type
      name: Authentication
      type: string
    - description: How the user is authorized
      jsonPath: .spec.authorization.type
      name: Authorization
      type: string
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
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
              authentication:
                properties:
                  password:
                    properties:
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
                    - valueFrom
                    type: object
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - tls
                    - tls-external
                    - scram-sha-512
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                required:
                - type
                type: object
              authorization:
                properties:
                  acls:
                    items:
                      properties:
                        host:
                          type: string
                        operation:
                          enum:
                          - Read
                          - Write
                          - Create
                          - Delete
                          - Alter
                          - Describe
                          - ClusterAction
                          - AlterConfigs
                          - DescribeConfigs
                          - IdempotentWrite
                          - All
                          type: string
                        operations:
                          items:
                            enum:
                            - Read
                            - Write
                            - Create
                            - Delete
                            - Alter
                            - Describe
                            - ClusterAction
                            - AlterConfigs
                            - DescribeConfigs
                            - IdempotentWrite
                            - All
                            type: string
                          type: array
                        resource:
                          properties:
                            name:
                              type: string
                            patternType:
                              enum:
                              - literal
                              - prefix
                              type: string
                            type:
                              enum:
                              - topic
                              - group
                              - cluster
                              - transactionalId
                              type: string
                          required:
                          - type
                          type: object
                        type:
                          enum:
                          - allow
                          - deny
                          type: string
                      required:
                      - resource
                      type: object
                    type: array
                  type:
                    enum:
                    - simple
                    type: string
                required:
                - type
                - acls
                type: object
              quotas:
                properties:
                  consumerByteRate:
                    minimum: 0
                    type: integer
                  controllerMutationRate:
                    minimum: 0
                    type: number
                  producerByteRate:
                    minimum: 0
                    type: integer
                  requestPercentage:
                    minimum: 0
                    type: integer
                type: object
              template:
                properties:
                  secret:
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
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              appliedDenials:
                items:
                  type: string
                type: array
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
              observedGeneration:
                type: integer
              secret:
                type: string
              username:
                type: string
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: How the user authenticates
      jsonPath: .spec.authentication.type
      name: Authentication
      type: string
    - description: How the user is authorized
      jsonPath: .spec.authorization.type
      name: Authorization
      type: string
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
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
              authentication:
                properties:
                  password:
                    properties:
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
                    - valueFrom
                    type: object
                  renewalDays:
                    minimum: 1
                    type: integer
                  type:
                    enum:
                    - tls
                    - tls-external
                    - scram-sha-512
                    type: string
                  validityDays:
                    minimum: 1
                    type: integer
                required:
                - type
                type: object
              authorization:
                properties:
                  acls:
                    items:
                      properties:
                        host:
                          type: string
                        operation:
                          enum:
                          - Read
                          - Write
                          - Create
                          - Delete
                          - Alter
                          - Describe
                          - ClusterAction
                          - AlterConfigs
                          - DescribeConfigs
                          - IdempotentWrite
                          - All
                          type: string
                        operations:
                          items:
                            enum:
                            - Read
                            - Write
                            - Create
                            - Delete
                            - Alter
                            - Describe
                            - ClusterAction
                            - AlterConfigs
                            - DescribeConfigs
                            - IdempotentWrite
                            - All
                            type: string
                          type: array
                        resource:
                          properties:
                            name:
                              type: string
                            patternType:
                              enum:
                              - literal
                              - prefix
                              type: string
                            type:
                              enum:
                              - topic
                              - group
                              - cluster
                              - transactionalId
                              type: string
                          required:
                          - type
                          type: object
                        type:
                          enum:
                          - allow
                          - deny
                          type: string
                      required:
                      - resource
                      type: object
                    type: array
                  type:
                    enum:
                    - simple
                    type: string
                required:
                - type
                - acls
                type: object
              quotas:
                properties:
                  consumerByteRate:
                    minimum: 0
                    type: integer
                  controllerMutationRate:
                    minimum: 0
                    type: number
                  producerByteRate:
                    minimum: 0
                    type: integer
                  requestPercentage:
                    minimum: 0
                    type: integer
                type: object
              template:
                properties:
                  secret:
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
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              appliedDenials:
                items:
                  type: string
                type: array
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
              observedGeneration:
                type: integer
              secret:
                type: string
              username:
                type: string
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
