# Generated from operator/crds/schema by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 0.1.0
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
                description: access rules of the user
                properties:
                  acls:
                    items:
                      properties:
                        host:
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
                description: quotas of the user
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
            type: object
          status:
            default:
              observedGeneration: -1
            description: the observed state of the user
            properties:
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
