# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: kafkaconnectors.kafka.strimzi.io
spec:
  conversion:
    strategy: None
  group: kafka.strimzi.io
  names:
    categories:
    - strimzi
    kind: KafkaConnector
    listKind: KafkaConnectorList
    plural: kafkaconnectors
    shortNames:
    - kctr
    singular: kafkaconnector
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Java class of the connector
      jsonPath: .spec.class
      name: Connector class
      type: string
    - description: Maximum number of tasks
      jsonPath: .spec.tasksMax
      name: Max Tasks
      type: integer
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
            description: the desired state of the connector
            properties:
              alterOffsets:
                description: where the annotation strimzi.io/connector-offsets=alter reads offsets
                properties:
                  fromConfigMap:
                    description: the ConfigMap to read
                    properties:
                      name:
                        description: in the same namespace
                        type: string
                    type: object
                required:
                - fromConfigMap
                type: object
              autoRestart:
                description: restarts a failed connector or task, with growing delays
                properties:
                  enabled:
                    description: true by default
                    type: boolean
                  maxRestarts:
                    description: unlimited by default
                    type: integer
                type: object
              class:
                description: Java class of the connector
                type: string
              config:
                description: configuration of the connector, by its own keys
                type: object
                x-kubernetes-preserve-unknown-fields: true
              listOffsets:
                description: where the annotation strimzi.io/connector-offsets=list writes offsets
                properties:
                  toConfigMap:
                    description: the ConfigMap to write
                    properties:
                      name:
                        description: in the same namespace
                        type: string
                    type: object
                required:
                - toConfigMap
                type: object
              pause:
                description: 'the older form of state: paused'
                type: boolean
              state:
                description: running by default
                enum:
                - running
                - paused
                - stopped
                type: string
              tasksMax:
                description: maximum number of tasks
                minimum: 1
                type: integer
              version:
                description: version of the plugin, or a range of versions
                type: string
            type: object
          status:
            default:
              conditions: []
              observedGeneration: -1
            description: the observed state of the connector
            properties:
              autoRestart:
                description: the automatic restarts of a connector
                properties:
                  connectorName:
                    description: name of the connector
                    type: string
                  count:
                    description: number of restarts
                    type: integer
                  lastRestartTimestamp:
                    description: time of the last one
                    type: string
                type: object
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
              connectorStatus:
                description: the status as the REST API reports it
                type: object
                x-kubernetes-preserve-unknown-fields: true
              deferred:
                description: a refused configuration, and a request for offsets that waits
                type: object
                x-kubernetes-preserve-unknown-fields: true
              labelSelector:
                description: selects the pods of the workers, for autoscalers
                type: string
              observedGeneration:
                description: the generation of the spec that this status describes
                type: integer
              secrets:
                description: the Secrets that the configuration names; the connector restarts when they change
                properties:
                  changedTimestamp:
                    description: when a change was noticed that still needs a restart
                    type: string
                  revision:
                    description: a fingerprint of each
                    type: string
                type: object
              tasksMax:
                description: the configured maximum number of tasks
                type: integer
              topics:
                description: the topics that the connector uses
                items:
                  type: string
                type: array
            type: object
        type: object
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.labelSelector
        specReplicasPath: .spec.tasksMax
        statusReplicasPath: .status.tasksMax
      status: {}
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Java class of the connector
      jsonPath: .spec.class
      name: Connector class
      type: string
    - description: Maximum number of tasks
      jsonPath: .spec.tasksMax
      name: Max Tasks
      type: integer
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
              alterOffsets:
                properties:
                  fromConfigMap:
                    properties:
                      name:
                        type: string
                    type: object
                required:
                - fromConfigMap
                type: object
              autoRestart:
                properties:
                  enabled:
                    type: boolean
                  maxRestarts:
                    type: integer
                type: object
              class:
                type: string
              config:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              listOffsets:
                properties:
                  toConfigMap:
                    properties:
                      name:
                        type: string
                    type: object
                required:
                - toConfigMap
                type: object
              pause:
                type: boolean
              state:
                enum:
                - running
                - paused
                - stopped
                type: string
              tasksMax:
                minimum: 1
                type: integer
              version:
                type: string
            type: object
          status:
            default:
              conditions: []
              observedGeneration: -1
            properties:
              autoRestart:
                properties:
                  connectorName:
                    type: string
                  count:
                    type: integer
                  lastRestartTimestamp:
                    type: string
                type: object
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
              connectorStatus:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              deferred:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              labelSelector:
                type: string
              observedGeneration:
                type: integer
              secrets:
                properties:
                  changedTimestamp:
                    type: string
                  revision:
                    type: string
                type: object
              tasksMax:
                type: integer
              topics:
                items:
                  type: string
                type: array
            type: object
        type: object
    served: true
    storage: false
    subresources:
      scale:
        labelSelectorPath: .status.labelSelector
        specReplicasPath: .spec.tasksMax
        statusReplicasPath: .status.tasksMax
      status: {}
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Java class of the connector
      jsonPath: .spec.class
      name: Connector class
      type: string
    - description: Maximum number of tasks
      jsonPath: .spec.tasksMax
      name: Max Tasks
      type: integer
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
              alterOffsets:
                properties:
                  fromConfigMap:
                    properties:
                      name:
                        type: string
                    type: object
                required:
                - fromConfigMap
                type: object
              autoRestart:
                properties:
                  enabled:
                    type: boolean
                  maxRestarts:
                    type: integer
                type: object
              class:
                type: string
              config:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              listOffsets:
                properties:
                  toConfigMap:
                    properties:
                      name:
                        type: string
                    type: object
                required:
                - toConfigMap
                type: object
              pause:
                type: boolean
              state:
                enum:
                - running
                - paused
                - stopped
                type: string
              tasksMax:
                minimum: 1
                type: integer
              version:
                type: string
            type: object
          status:
            default:
              conditions: []
              observedGeneration: -1
            properties:
              autoRestart:
                properties:
                  connectorName:
                    type: string
                  count:
                    type: integer
                  lastRestartTimestamp:
                    type: string
                type: object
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
              connectorStatus:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              deferred:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              labelSelector:
                type: string
              observedGeneration:
                type: integer
              secrets:
                properties:
                  changedTimestamp:
                    type: string
                  revision:
                    type: string
                type: object
              tasksMax:
                type: integer
              topics:
                items:
                  type: string
                type: array
            type: object
        type: object
    served: true
    storage: false
    subresources:
      scale:
        labelSelectorPath: .status.labelSelector
        specReplicasPath: .spec.tasksMax
        statusReplicasPath: .status.tasksMax
      status: {}
