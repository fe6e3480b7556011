# Two namespaces besides the operator's own, and every optional object.
watchNamespaces: [orders, billing]
createAggregateRoles: true
podDisruptionBudget: {enabled: true}
operatorNetworkPolicy:
  enabled: true
  metricsFrom: [{namespaceSelector: {matchLabels: {name: monitoring}}}]
metricsService: {enabled: true, annotations: {prometheus.io/scrape: "true"}}
image: {imagePullSecrets: [first, {name: second}]}
extraEnvs: [{name: RUST_BACKTRACE, value: "1"}]
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: dedicated, operator: Exists}]
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {name: ottla-cluster-operator}}}
affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/arch, operator: Exists}]}]}}}
annotations: {team: streaming}
labels: {team: streaming}
deploymentAnnotations: {note: ours}
deploymentLabels: {note: ours}
priorityClassName: system-cluster-critical
hostUsers: true
deploymentStrategy: {type: Recreate}
featureGates: +UseBackgroundPodDeletion
labelsExclusionPattern: "^(foo|bar)"
certManager: true
podMonitors: {enabled: true, labels: {release: monitoring, app: strimzi}, interval: 15s, defaultNames: true}
alerts: {enabled: true, labels: {role: alert-rules}, disabled: [OttlaClusterSkewed], runbookUrl: "https://wiki.example.com/runbooks.html"}
dashboards: {enabled: true, namespace: grafana, annotations: {grafana_folder: Kafka}, extraLabels: {team: streaming}}
