# Generated from crds/src by `cargo xtask crds`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    ottla.io/release: 1.1.0
  labels:
    app: strimzi
    strimzi.io/crd-install: 'true'
  name: kafkanodepools.kafka.strimzi.io
spec:
  conversion:
    strategy: None
  group: kafka.strimzi.io
  names:
    categories:
    - strimzi
    kind: KafkaNodePool
    listKind: KafkaNodePoolList
    plural: kafkanodepools
    shortNames:
    - knp
    singular: kafkanodepool
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Number of nodes wanted
      jsonPath: .spec.replicas
      name: Desired replicas
      type: integer
    - description: What the nodes do
      jsonPath: .status.roles
      name: Roles
      type: string
    - description: Ids of the nodes
      jsonPath: .status.nodeIds
      name: NodeIds
      type: string
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Whether the status has warnings
      jsonPath: .status.conditions[?(@.type=="Warning")].status
      name: Warnings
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
            description: the desired state of the nodes
            properties:
              jvmOptions:
                description: 'no effect: the brokers have no Java virtual machine'
                properties:
                  -XX:
                    description: advanced options
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  -Xms:
                    description: initial heap
                    pattern: '[0-9]+[mMgG]?'
                    type: string
                  -Xmx:
                    description: largest heap; 75% of the memory by default
                    pattern: '[0-9]+[mMgG]?'
                    type: string
                  gcLoggingEnabled:
                    description: logs garbage collections
                    type: boolean
                  javaSystemProperties:
                    description: system properties
                    items:
                      properties:
                        name:
                          description: its key
                          type: string
                        value:
                          description: its value
                          type: string
                      type: object
                    type: array
                type: object
              replicas:
                description: number of nodes
                minimum: 0
                type: integer
              resources:
                description: CPU and memory of each node, as in Kubernetes; replaces that of the Kafka resource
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
              roles:
                description: roles of the nodes
                items:
                  enum:
                  - controller
                  - broker
                  type: string
                type: array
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
                    description: 'no effect: only the volumes of jbod have ids'
                    minimum: 0
                    type: integer
                  kraftMetadata:
                    description: 'no effect: a single volume always has the metadata log'
                    enum:
                    - shared
                    type: string
                  overrides:
                    description: 'old claims only: use a pool for each class'
                    items:
                      properties:
                        broker:
                          description: id of the node
                          type: integer
                        class:
                          description: storage class of its claim
                          type: string
                      type: object
                    type: array
                  selector:
                    description: labels of the volume that the claim may bind
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  size:
                    description: size of the claim, which can only grow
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
                    description: VolumeAttributesClass of the claim
                    type: string
                  volumes:
                    description: the volumes of jbod
                    items:
                      properties:
                        class:
                          description: storage class of the claim
                          type: string
                        deleteClaim:
                          description: whether the claim is deleted with the cluster
                          type: boolean
                        id:
                          description: number of the volume, which names its claims
                          minimum: 0
                          type: integer
                        kraftMetadata:
                          description: marks the volume of the metadata log; by default the one with the lowest id
                          enum:
                          - shared
                          type: string
                        overrides:
                          description: 'old claims only: use a pool for each class'
                          items:
                            properties:
                              broker:
                                description: id of the node
                                type: integer
                              class:
                                description: storage class of its claim
                                type: string
                            type: object
                          type: array
                        selector:
                          description: labels of the volume that the claim may bind
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        size:
                          description: size of the claim, which can only grow
                          type: string
                        sizeLimit:
                          description: size limit of an ephemeral volume
                          pattern: ^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$
                          type: string
                        type:
                          description: ephemeral or persistent-claim
                          enum:
                          - ephemeral
                          - persistent-claim
                          - jbod
                          type: string
                        volumeAttributesClass:
                          description: VolumeAttributesClass of the claim
                          type: string
                      required:
                      - type
                      type: object
                    type: array
                required:
                - type
                type: object
              template:
                description: templates for the objects of this pool; each part replaces that of the Kafka resource
                properties:
                  initContainer:
                    description: template for the container that formats the volumes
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
                  kafkaContainer:
                    description: template for the node's container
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
                  perPodIngress:
                    description: metadata of each broker's Ingresses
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
                  perPodRoute:
                    description: metadata of each broker's Routes and TLSRoutes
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
                  perPodService:
                    description: metadata of each broker's Services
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
                  persistentVolumeClaim:
                    description: metadata of the claims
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
                  podSet:
                    description: metadata of the StatefulSet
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
            required:
            - replicas
            - roles
            - storage
            type: object
          status:
            default:
              observedGeneration: -1
              roles: []
            description: the observed state of the nodes
            properties:
              clusterId:
                description: Kafka's id of the cluster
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
              labelSelector:
                description: selects the pods, for autoscalers
                type: string
              nodeIds:
                description: ids of the nodes
                items:
                  type: integer
                type: array
              observedGeneration:
                description: the generation of the spec that this status describes
                type: integer
              replicas:
                description: number of nodes, with those that are leaving
                type: integer
              roles:
                description: the roles that the nodes have
                items:
                  enum:
                  - controller
                  - broker
                  type: string
                type: array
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
  - additionalPrinterColumns:
    - description: Number of nodes wanted
      jsonPath: .spec.replicas
      name: Desired replicas
      type: integer
    - description: What the nodes do
      jsonPath: .status.roles
      name: Roles
      type: string
    - description: Ids of the nodes
      jsonPath: .status.nodeIds
      name: NodeIds
      type: string
    - description: The cluster that this belongs to
      jsonPath: .metadata.labels.strimzi\.io/cluster
      name: Cluster
      type: string
    - description: Whether the resource is ready
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Whether the status has warnings
      jsonPath: .status.conditions[?(@.type=="Warning")].status
      name: Warnings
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
              replicas:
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
              roles:
                items:
                  enum:
                  - controller
                  - broker
                  type: string
                type: array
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
                type: object
            required:
            - replicas
            - roles
            - storage
            type: object
          status:
            default:
              observedGeneration: -1
              roles: []
            properties:
              clusterId:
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
              labelSelector:
                type: string
              nodeIds:
                items:
                  type: integer
                type: array
              observedGeneration:
                type: integer
              replicas:
                type: integer
              roles:
                items:
                  enum:
                  - controller
                  - broker
                  type: string
                type: array
            type: object
        type: object
    served: true
    storage: false
    subresources:
      scale:
        labelSelectorPath: .status.labelSelector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
