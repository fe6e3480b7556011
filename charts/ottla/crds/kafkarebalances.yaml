# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: kafkarebalances.kafka.strimzi.io
spec:
  conversion:
    strategy: None
  group: kafka.strimzi.io
  names:
    categories:
    - strimzi
    kind: KafkaRebalance
    listKind: KafkaRebalanceList
    plural: kafkarebalances
    shortNames:
    - kr
    singular: kafkarebalance
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Whether it is a template
      jsonPath: .metadata.annotations.strimzi\.io/rebalance-template
      name: Template
      type: string
    - description: The state of the rebalance
      jsonPath: .status.conditions[*].type
      name: Status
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
            description: what to balance, and how fast
            properties:
              brokers:
                description: the brokers to fill in mode add-brokers, or to empty in mode remove-brokers
                items:
                  type: integer
                type: array
              concurrentIntraBrokerPartitionMovements:
                description: moves between the disks of a broker at a time; 2 by default
                minimum: 0
                type: integer
              concurrentLeaderMovements:
                description: leader changes at a time; 1000 by default
                minimum: 0
                type: integer
              concurrentPartitionMovementsPerBroker:
                description: moves into or out of a broker at a time; 5 by default
                minimum: 0
                type: integer
              excludedTopics:
                description: regular expression for the names of topics that are not moved
                type: string
              goals:
                description: what to balance, by the names of Cruise Control's goals; all by default
                items:
                  type: string
                type: array
              mode:
                description: full by default
                enum:
                - full
                - add-brokers
                - remove-brokers
                - remove-disks
                type: string
              moveReplicasOffVolumes:
                description: the volumes to empty in mode remove-disks
                items:
                  properties:
                    brokerId:
                      description: id of the broker
                      type: integer
                    volumeIds:
                      description: ids of its volumes
                      items:
                        type: integer
                      type: array
                  type: object
                type: array
              rebalanceDisk:
                description: balance between the disks of each broker instead of between brokers
                type: boolean
              replicaMovementStrategies:
                description: the order of moves, by the names of Cruise Control's strategies
                items:
                  type: string
                type: array
              replicationThrottle:
                description: upper bound for copying, in bytes per second and broker
                minimum: 0
                type: integer
              skipHardGoalCheck:
                description: whether goals may omit hard goals
                type: boolean
            type: object
          status:
            default:
              conditions:
              - status: 'True'
                type: New
              observedGeneration: -1
            description: the state of the rebalance
            properties:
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
              optimizationResult:
                description: summary of the proposal
                type: object
                x-kubernetes-preserve-unknown-fields: true
              progress:
                description: where the progress is reported
                properties:
                  rebalanceProgressConfigMap:
                    description: name of the ConfigMap with the progress
                    type: string
                type: object
              sessionId:
                description: identifies the proposal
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
    - description: Whether it is a template
      jsonPath: .metadata.annotations.strimzi\.io/rebalance-template
      name: Template
      type: string
    - description: The state of the rebalance
      jsonPath: .status.conditions[*].type
      name: Status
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
              brokers:
                items:
                  type: integer
                type: array
              concurrentIntraBrokerPartitionMovements:
                minimum: 0
                type: integer
              concurrentLeaderMovements:
                minimum: 0
                type: integer
              concurrentPartitionMovementsPerBroker:
                minimum: 0
                type: integer
              excludedTopics:
                type: string
              goals:
                items:
                  type: string
                type: array
              mode:
                enum:
                - full
                - add-brokers
                - remove-brokers
                - remove-disks
                type: string
              moveReplicasOffVolumes:
                items:
                  properties:
                    brokerId:
                      type: integer
                    volumeIds:
                      items:
                        type: integer
                      type: array
                  type: object
                type: array
              rebalanceDisk:
                type: boolean
              replicaMovementStrategies:
                items:
                  type: string
                type: array
              replicationThrottle:
                minimum: 0
                type: integer
              skipHardGoalCheck:
                type: boolean
            type: object
          status:
            default:
              conditions:
              - status: 'True'
                type: New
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
              optimizationResult:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              progress:
                properties:
                  rebalanceProgressConfigMap:
                    type: string
                type: object
              sessionId:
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
    - description: Whether it is a template
      jsonPath: .metadata.annotations.strimzi\.io/rebalance-template
      name: Template
      type: string
    - description: The state of the rebalance
      jsonPath: .status.conditions[*].type
      name: Status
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
              brokers:
                items:
                  type: integer
                type: array
              concurrentIntraBrokerPartitionMovements:
                minimum: 0
                type: integer
              concurrentLeaderMovements:
                minimum: 0
                type: integer
              concurrentPartitionMovementsPerBroker:
                minimum: 0
                type: integer
              excludedTopics:
                type: string
              goals:
                items:
                  type: string
                type: array
              mode:
                enum:
                - full
                - add-brokers
                - remove-brokers
                - remove-disks
                type: string
              moveReplicasOffVolumes:
                items:
                  properties:
                    brokerId:
                      type: integer
                    volumeIds:
                      items:
                        type: integer
                      type: array
                  type: object
                type: array
              rebalanceDisk:
                type: boolean
              replicaMovementStrategies:
                items:
                  type: string
                type: array
              replicationThrottle:
                minimum: 0
                type: integer
              skipHardGoalCheck:
                type: boolean
            type: object
          status:
            default:
              conditions:
              - status: 'True'
                type: New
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
              optimizationResult:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              progress:
                properties:
                  rebalanceProgressConfigMap:
                    type: string
                type: object
              sessionId:
                type: string
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
