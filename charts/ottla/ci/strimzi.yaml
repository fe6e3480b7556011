# Every key that Strimzi's chart has had, with typical values. Such a file works here unchanged.
replicas: 1
watchNamespaces: [orders]
watchAnyNamespace: false
defaultImageRegistry: quay.io
defaultImageRepository: strimzi
defaultImageTag: 0.45.0
imageRegistryOverride: ""
imageRepositoryOverride: ""
imageTagOverride: ""
image: {registry: "", repository: "", name: operator, tag: "", imagePullSecrets: []}
logVolume: co-config-volume
logConfigMap: strimzi-cluster-operator
logConfiguration: ""
logLevel: ${env:STRIMZI_LOG_LEVEL:-INFO}
fullReconciliationIntervalMs: 120000
operationTimeoutMs: 300000
connectBuildTimeoutMs: 300000
kubernetesServiceDnsDomain: cluster.local
featureGates: ""
tmpDirSizeLimit: 1Mi
extraEnvs: [{name: JAVA_OPTS, value: "-Xms256m -Xmx256m"}]
tolerations: []
affinity: {}
annotations: {}
labels: {}
nodeSelector: {}
topologySpreadConstraints: []
deploymentAnnotations: {}
deploymentLabels: {}
deploymentStrategy: {}
priorityClassName: ""
hostUsers: null
enableServiceLinks: true
podSecurityContext: {}
securityContext: {}
rbac: {create: true}
serviceAccountCreate: true
serviceAccount: strimzi-cluster-operator
leaderElection: {enable: true}
podDisruptionBudget: {enabled: false, minAvailable: 1, maxUnavailable: null, unhealthyPodEvictionPolicy: IfHealthyBudget}
operatorNetworkPolicy: {enabled: true, ingress: [{ports: [{port: 8080}]}], egress: [{}]}
dashboards: {enabled: false, namespace: null, label: grafana_dashboard, labelValue: "1", annotations: {}, extraLabels: {}}
zookeeper: &other {image: {registry: "", repository: "", name: kafka, tagPrefix: ""}}
kafka: *other
kafkaConnect: *other
kafkaConnects2i: *other
kafkaMirrorMaker: *other
kafkaMirrorMaker2: *other
kafkaExporter: *other
cruiseControl: *other
tlsSidecarEntityOperator: *other
tlsSidecarCruiseControl: *other
topicOperator: &operator {image: {registry: null, repository: null, name: operator, tag: ""}}
userOperator: *operator
kafkaInit: *operator
kafkaBridge: {image: {registry: "", repository: null, name: kafka-bridge, tag: 0.31.1}}
jmxTrans: {image: {registry: "", repository: "", name: jmxtrans, tag: ""}}
kanikoExecutor: {image: {registry: "", repository: "", name: kaniko-executor, tag: ""}}
buildah: {image: {registry: "", repository: "", name: buildah, tag: ""}}
mavenBuilder: {image: {registry: "", repository: "", name: maven-builder, tag: ""}}
resources: {limits: {memory: 384Mi, cpu: 1000m}, requests: {memory: 384Mi, cpu: 200m}}
livenessProbe: {initialDelaySeconds: 10, periodSeconds: 30}
readinessProbe: {initialDelaySeconds: 10, periodSeconds: 30}
createGlobalResources: true
createAggregateRoles: false
labelsExclusionPattern: ""
generateNetworkPolicy: true
generatePodDisruptionBudget: true
