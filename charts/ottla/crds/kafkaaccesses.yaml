# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: kafkaaccesses.access.strimzi.io
spec:
  conversion:
    strategy: None
  group: access.strimzi.io
  names:
    categories:
    - strimzi
    kind: KafkaAccess
    listKind: KafkaAccessList
    plural: kafkaaccesses
    shortNames:
    - ka
    singular: kafkaaccess
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The listener that is asked for
      jsonPath: .spec.kafka.listener
      name: Listener
      type: string
    - description: The cluster to connect to
      jsonPath: .spec.kafka.name
      name: Cluster
      type: string
    - description: The user to connect as
      jsonPath: .spec.user.name
      name: User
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
            description: the cluster and the user that an application connects with
            properties:
              kafka:
                description: the cluster
                properties:
                  listener:
                    description: name of the listener; by default one that accepts the user, preferably of type internal
                    type: string
                  name:
                    description: name of the Kafka resource
                    type: string
                  namespace:
                    description: its namespace; a Kafka in another one must allow this with the annotation ottla.io/allow-access-from
                    type: string
                required:
                - name
                type: object
              secretName:
                description: name of the Secret; by default the name of this resource
                type: string
              template:
                description: templates for the generated objects
                properties:
                  secret:
                    description: metadata of the Secret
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
              user:
                description: the user whose credentials are copied
                properties:
                  apiGroup:
                    description: kafka.strimzi.io
                    type: string
                  kind:
                    description: KafkaUser
                    type: string
                  name:
                    description: name of the KafkaUser
                    type: string
                  namespace:
                    description: its namespace; a KafkaUser in another one must allow this with the annotation ottla.io/allow-access-from
                    type: string
                required:
                - kind
                - apiGroup
                - name
                type: object
            required:
            - kafka
            type: object
          status:
            default:
              observedGeneration: -1
            description: the state of the Secret
            properties:
              binding:
                description: the Secret, for servicebinding.io
                properties:
                  name:
                    description: name of the Secret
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
              observedGeneration:
                description: the generation of the spec that this status describes
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
