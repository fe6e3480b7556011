# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: schemas.ottla.io
spec:
  conversion:
    strategy: None
  group: ottla.io
  names:
    categories:
    - strimzi
    kind: Schema
    listKind: SchemaList
    plural: schemas
    shortNames:
    - ksc
    singular: schema
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The registry that stores the schema
      jsonPath: .spec.registry
      name: Registry
      type: string
    - description: The subject of the schema
      jsonPath: .status.subject
      name: Subject
      type: string
    - description: Its version in the subject
      jsonPath: .status.version
      name: Version
      type: integer
    - description: Its id
      jsonPath: .status.id
      name: Id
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
            description: a schema to register; deleting this resource leaves it in the registry
            properties:
              compatibility:
                description: the level of the subject; the registry's by default
                enum:
                - NONE
                - BACKWARD
                - BACKWARD_TRANSITIVE
                - FORWARD
                - FORWARD_TRANSITIVE
                - FULL
                - FULL_TRANSITIVE
                type: string
              references:
                description: the schemas that the text refers to
                items:
                  properties:
                    name:
                      description: the type name, $ref or import path in the text
                      type: string
                    subject:
                      description: the subject of the other schema
                      type: string
                    version:
                      description: its version
                      minimum: 1
                      type: integer
                  required:
                  - name
                  - subject
                  - version
                  type: object
                type: array
              registry:
                description: name of a SchemaRegistry in this namespace
                type: string
              schema:
                description: the text of the schema
                type: string
              subject:
                description: the subject, such as orders-value; the resource's own name when absent
                type: string
              type:
                description: avro by default
                enum:
                - avro
                - json
                - protobuf
                type: string
              valueFrom:
                description: the entry of a ConfigMap with the text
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
            - registry
            type: object
          status:
            default:
              observedGeneration: -1
            description: the observed state of the schema
            properties:
              compatibility:
                description: the level that the operator has set on the subject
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
              id:
                description: the id of that schema
                type: integer
              observedGeneration:
                description: the generation of the spec that this status describes
                type: integer
              subject:
                description: the subject under which a schema was last registered
                type: string
              version:
                description: its version in the subject
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
