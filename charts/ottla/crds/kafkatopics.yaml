# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: kafkatopics.kafka.strimzi.io
spec:
  conversion:
    strategy: None
  group: kafka.strimzi.io
  names:
    categories:
    - strimzi
    kind: KafkaTopic
    listKind: KafkaTopicList
    plural: kafkatopics
    shortNames:
    - kt
    singular: kafkatopic
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Number of partitions that the topic has
      jsonPath: .status.partitions
      name: Partitions
      type: integer
    - description: Desired number of replicas
      jsonPath: .spec.replicas
      name: Replication factor
      type: integer
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Number of partitions wanted
      jsonPath: .spec.partitions
      name: Desired partitions
      priority: 1
      type: integer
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
            description: the desired state of the topic
            properties:
              config:
                description: configuration of the topic, by Kafka's own keys; other settings are reset to their defaults, unless the topic would then keep less
                type: object
                x-kubernetes-preserve-unknown-fields: true
              partitions:
                description: number of partitions, which can only grow; the brokers' default for a new topic
                minimum: 1
                type: integer
              replicas:
                description: replication factor; the brokers' default for a new topic
                maximum: 32767
                minimum: 1
                type: integer
              topicName:
                description: name in Kafka; the resource's own name when absent
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            description: the observed state of the topic
            properties:
              appliedRetention:
                description: the settings for keeping and admitting records that this resource has given the topic, and that are reset if it omits them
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
              partitions:
                description: number of partitions that the topic has
                type: integer
              replicasChange:
                description: present while the replication factor changes
                properties:
                  message:
                    description: what a pending change waits for
                    type: string
                  sessionId:
                    description: identifies an ongoing change
                    type: string
                  state:
                    description: ongoing while partitions move
                    enum:
                    - pending
                    - ongoing
                    type: string
                  targetReplicas:
                    description: the wanted factor
                    type: integer
                type: object
              topicId:
                description: Kafka's id of the topic
                type: string
              topicName:
                description: name in Kafka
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
    - description: Number of partitions that the topic has
      jsonPath: .status.partitions
      name: Partitions
      type: integer
    - description: Desired number of replicas
      jsonPath: .spec.replicas
      name: Replication factor
      type: integer
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Number of partitions wanted
      jsonPath: .spec.partitions
      name: Desired partitions
      priority: 1
      type: integer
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
              config:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              partitions:
                minimum: 1
                type: integer
              replicas:
                maximum: 32767
                minimum: 1
                type: integer
              topicName:
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              appliedRetention:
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
              partitions:
                type: integer
              replicasChange:
                properties:
                  message:
                    type: string
                  sessionId:
                    type: string
                  state:
                    enum:
                    - pending
                    - ongoing
                    type: string
                  targetReplicas:
                    type: integer
                type: object
              topicId:
                type: string
              topicName:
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
    - description: Number of partitions that the topic has
      jsonPath: .status.partitions
      name: Partitions
      type: integer
    - description: Desired number of replicas
      jsonPath: .spec.replicas
      name: Replication factor
      type: integer
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Number of partitions wanted
      jsonPath: .spec.partitions
      name: Desired partitions
      priority: 1
      type: integer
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
              config:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              partitions:
                minimum: 1
                type: integer
              replicas:
                maximum: 32767
                minimum: 1
                type: integer
              topicName:
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              appliedRetention:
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
              partitions:
                type: integer
              replicasChange:
                properties:
                  message:
                    type: string
                  sessionId:
                    type: string
                  state:
                    enum:
                    - pending
                    - ongoing
                    type: string
                  targetReplicas:
                    type: integer
                type: object
              topicId:
                type: string
              topicName:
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
    - description: Number of partitions that the topic has
      jsonPath: .status.partitions
      name: Partitions
      type: integer
    - description: Desired number of replicas
      jsonPath: .spec.replicas
      name: Replication factor
      type: integer
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Number of partitions wanted
      jsonPath: .spec.partitions
      name: Desired partitions
      priority: 1
      type: integer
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
              config:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              partitions:
                minimum: 1
                type: integer
              replicas:
                maximum: 32767
                minimum: 1
                type: integer
              topicName:
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            properties:
              appliedRetention:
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
              partitions:
                type: integer
              replicasChange:
                properties:
                  message:
                    type: string
                  sessionId:
                    type: string
                  state:
                    enum:
                    - pending
                    - ongoing
                    type: string
                  targetReplicas:
                    type: integer
                type: object
              topicId:
                type: string
              topicName:
                type: string
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
