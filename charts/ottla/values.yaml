# Keys have the same names as in Strimzi's chart, so its values files work unchanged.
# Strimzi's keys that do not apply to Ottla are accepted and ignored (README.md lists them).

# The number of operator pods. One is the leader, the others are on standby.
replicas: 1

# Namespaces whose Kafka resources are served, besides the operator's own. They must exist.
watchNamespaces: []
# Serves all namespaces.
watchAnyNamespace: false

# The registry and repository of all images, unless an image overrides them.
defaultImageRegistry: localhost
defaultImageRepository: ottla
# Defaults to the chart's appVersion.
defaultImageTag: ""
# The architecture that the images were built for, such as amd64; all pods then run only on such nodes. If it is empty, the
# operator and the console may be placed on any node, and the operator's pods follow its own architecture. `any` is for images with several.
architecture: ""

# The operator's image.
image:
  registry: ""
  repository: ""
  name: operator
  tag: ""
  # Used instead of the tag, such as sha256:...
  digest: ""
  # If empty, Kubernetes decides: Always for the tag latest, and otherwise IfNotPresent.
  imagePullPolicy: ""
  # Image pull Secrets, as names or as {name: ...}. The pods of brokers and workers use them too.
  imagePullSecrets: []

# The image of brokers and controllers, unless a Kafka resource sets its own.
kafka:
  image:
    registry: ""
    repository: ""
    name: broker
    tag: ""
    digest: ""

# The image of Java workers: those of a KafkaConnect without an image of its own, and mirrors that need Java.
kafkaConnect:
  image:
    registry: ""
    repository: ""
    name: connect
    tag: ""
    digest: ""

# The image of the native mirror.
kafkaMirrorMaker2:
  image:
    registry: ""
    repository: ""
    name: mirror
    tag: ""
    digest: ""

# The image of bridges, schema registries and the console.
kafkaBridge:
  image:
    registry: ""
    repository: ""
    name: http
    tag: ""
    digest: ""

# The web console (docs/observe/console.md). Enabling it restarts the nodes of each cluster once, unless its Kafka resource has the annotation
# ottla.io/console: "false". Its pod uses the operator's security contexts, nodeSelector and tolerations.
console:
  enabled: false
  # A list of password, oidc and mtls. The last two let the console act as any Kafka user. With [none], whoever may use
  # `kubectl port-forward` in this namespace acts as the console's own user.
  login: [password]
  # Without TLS the console listens on loopback, where only `kubectl port-forward` reaches it.
  tls:
    # A Secret with tls.crt and tls.key.
    secretName: ""
    # Serves plain HTTP instead, to a proxy that provides TLS.
    terminatedByProxy: false
    # For mtls: a Secret with ca.crt. Whoever this CA certifies can log in to every cluster under that name.
    clientCaSecretName: ""
  # The NetworkPolicy peers that may connect, such as your ingress controller; nobody if it is empty.
  allowFrom: []
  # The address that browsers use, such as https://console.example.com. The chart creates no Ingress.
  publicUrl: ""
  # The provider must accept the redirect address <publicUrl>/login.
  oidc:
    issuer: ""
    clientId: ""
    # A Secret with client-secret.
    clientSecretName: ""
    # A Secret with ca.crt, if the provider's certificate is not publicly trusted.
    caSecretName: ""
    # The claim with the name of the Kafka user; sub by default.
    usernameClaim: ""
    usernamePrefix: ""
    # A condition on the claims of those who may log in, such as "'kafka' in @.groups".
    claimCheck: ""
    # openid profile email by default.
    scopes: ""
  # Refuses all changes, and removes the console's permissions to write resources.
  readOnly: false
  # A cluster without authorization would let every visitor do everything, so it is read-only unless this is true.
  allowChangesWithoutAuthorization: false
  # Lets visitors ask for the restart of a broker. It needs the permission to patch pods, which Kubernetes cannot limit to annotations.
  allowRestarts: false
  # Fields of messages to hide, such as {topics: [payments-*], fields: [card.number], method: hash}.
  masks: []
  # Further keys of the console, such as cluster.kafka_production.read.only: true.
  config: {}
  podAnnotations: {}
  resources:
    requests:
      cpu: 50m
      memory: 48Mi
    limits:
      cpu: "2"
      memory: 512Mi

# error, warn, info, debug or trace, and optionally levels of single loggers: info,kube_client=debug.
logLevel: info
# A log4j2.properties whose levels and JSON layout override that. A change takes effect without a restart.
logConfiguration: ""
# The name of the ConfigMap that holds it; if empty, the operator's name followed by -logging.
logConfigMap: ""
# The interval at which every resource is reconciled, even without changes.
fullReconciliationIntervalMs: 120000
# How long one reconciliation may take.
operationTimeoutMs: 300000
# How long a new pod must have been ready before the next one is restarted or evicted: longer than DNS caches and load balancers
# take to find it. The annotation ottla.io/settling-seconds overrides it for one Kafka.
settlingSeconds: 35
# follow upgrades each Kafka together with the operator. hold keeps it at its release until its annotation ottla.io/release names
# another.
clusterRelease: follow
kubernetesServiceDnsDomain: cluster.local
# A regular expression for label keys that are not copied from a custom resource to its objects.
labelsExclusionPattern: ""
# Prefixes of the labels and annotations that your webhooks read when a pod is created, such as `consul.hashicorp.com/`.
# A change of such a key restarts the pods. Those of Istio, Linkerd, Vault, OpenTelemetry, EKS and Azure are built in.
restartKeyPrefixes: []
# Whether NetworkPolicies protect clusters, workers, bridges, registries and the operator (docs/reference/network.md).
generateNetworkPolicy: true
# Whether the operator creates PodDisruptionBudgets.
generatePodDisruptionBudget: true
# The only namespaces that may read metrics, and use the workers' JMX. List that of your Prometheus, such as [monitoring].
# If it is empty, a pod admits its own namespace and the operator's, or everybody if its resource has a metricsConfig.
metricsNamespaces: []

leaderElection:
  enable: true

# Whether to create the aggregate roles, which all operators in a Kubernetes cluster share. Other roles are per operator.
createGlobalResources: true
# Adds permissions for the custom resources to the built-in roles view, edit and admin.
createAggregateRoles: false
rbac:
  create: true
  # Lets the operator serve KafkaAccess resources.
  kafkaAccess: true
  # Lets the operator serve KafkaConnect, KafkaConnector, KafkaMirrorMaker2 and their older forms.
  kafkaConnect: true
  # Lets the operator serve KafkaBridge resources.
  kafkaBridge: true
  # Lets the operator serve SchemaRegistry and Schema resources, and create the KafkaUser of each registry.
  schemaRegistry: true
  # Lets the operator adopt the clusters of Strimzi that are annotated for it.
  adoption: true
  # Lets the operator create pods and claims. Only a pool with gaps in its node ids, or with templatedVolumes, needs that.
  createPods: false
  # Lets the operator change the CPU and memory of running nodes, for the annotation strimzi.io/in-place-resizing.
  resizePods: false
  # A ClusterRole to read nodes and volumes: for racks and the zones of clients, for listeners of type nodeport, and to recognize lost local volumes.
  readNodes: true
  # A ClusterRole to read four CRDs. Without it, deleting the KafkaTopic CRD may delete topics.
  readDefinitions: true
# The listener types whose routes the operator may create. Listeners of an omitted type stay closed, with a warning.
listenerRoutes: [ingress, route, tlsroute]
# Whether the operator may request certificates from cert-manager, for clusters whose clusterCa or clientsCa has that type.
certManager: false
serviceAccountCreate: true
serviceAccount: ottla-cluster-operator

resources:
  requests:
    cpu: 50m
    memory: 32Mi
  limits:
    cpu: "1"
    memory: 128Mi

livenessProbe:
  initialDelaySeconds: 5
  periodSeconds: 10
readinessProbe:
  initialDelaySeconds: 0
  periodSeconds: 5

# These defaults meet the Pod Security level "restricted".
podSecurityContext:
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

nodeSelector: {}
tolerations: []
affinity: {}
# If it is empty, the operator's pods are spread over the machines.
topologySpreadConstraints: []
priorityClassName: ""
hostUsers: null
enableServiceLinks: true
deploymentStrategy: {}

# On the Deployment and its pods.
annotations: {}
labels: {}
# On the Deployment only.
deploymentAnnotations: {}
deploymentLabels: {}

# Additional environment variables of the operator, in the format of a container's `env`.
extraEnvs: []

podDisruptionBudget:
  enabled: false
  minAvailable: 1
  maxUnavailable: null
  unhealthyPodEvictionPolicy: IfHealthyBudget

# If enabled, this replaces `metricsNamespaces` for the operator: only the peers in `metricsFrom` can reach it; none if it is empty.
operatorNetworkPolicy:
  enabled: false
  metricsFrom: []
  # Complete NetworkPolicy rules: `ingress` replaces `metricsFrom`, and `egress` limits outgoing connections.
  # The operator connects to DNS, the API server, ports 9090 and 9091 of nodes, port 8083 of workers, and the port of schema registries.
  ingress: []
  egress: []

# A Service in front of the operator's metrics, for a Prometheus that discovers its targets through Services.
metricsService:
  enabled: false
  annotations: {}

# PodMonitors for brokers, workers, bridges, registries and the operator. `auto` creates them if the Prometheus Operator's CRD exists.
# Prometheus gets through only if `metricsNamespaces` lists its namespace.
# Turn them off if you have your own: pods that are scraped twice count twice in dashboards.
podMonitors:
  enabled: auto
  # The labels that your Prometheus selects PodMonitors by, such as {release: kube-prometheus-stack}.
  labels: {}
  # Such as 30s. Defaults to the interval of your Prometheus.
  interval: ""
  # Ignores the rules and allow lists of `metricsConfig`, in case they rename or drop what the dashboards query.
  defaultNames: false

# A PrometheusRule with the alerts of files/alerts.yaml. `auto` creates it if the Prometheus Operator's CRD exists.
alerts:
  enabled: auto
  # The labels that your Prometheus selects rules by.
  labels: {}
  # The names of alerts to leave out.
  disabled: []
  # The address at which you publish docs/runbooks.md. If set, each alert links to its section in `runbook_url`.
  runbookUrl: ""

# A PodMonitor and the alerts on brokers and workers in each namespace, for a Prometheus that confines them to their own, as OpenShift's does.
# `auto` creates them on OpenShift, or if `namespaces` is set.
monitoringPerNamespace:
  enabled: auto
  # Those besides watchNamespaces. With watchAnyNamespace, list the namespaces of your clusters here.
  namespaces: []

# A ConfigMap for each dashboard in files/dashboards, for the sidecar of Grafana's chart.
dashboards:
  enabled: false
  # Defaults to the operator's namespace.
  namespace: null
  # The label that the sidecar looks for.
  label: grafana_dashboard
  labelValue: "1"
  annotations: {}
  extraLabels: {}
