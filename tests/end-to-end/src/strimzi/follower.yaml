# Strimzi's objects for a mirror or a bridge, by kind.
ServiceAccount:
  apiVersion: v1
  kind: ServiceAccount
  metadata:
    name: <NAME>
    labels: &labels
      app.kubernetes.io/managed-by: strimzi-cluster-operator
      strimzi.io/cluster: my
      strimzi.io/kind: <KIND>
      strimzi.io/name: <NAME>
ConfigMap:
  apiVersion: v1
  kind: ConfigMap
  metadata: {name: <NAME>-config, labels: *labels}
  data: {log4j2.properties: rootLogger.level=INFO}
Service:
  apiVersion: v1
  kind: Service
  metadata: {name: <SERVICE>, labels: *labels}
  spec:
    selector: &selector {strimzi.io/cluster: my, strimzi.io/kind: <KIND>, strimzi.io/name: <NAME>}
    ports: [{name: rest-api, port: 8083, targetPort: rest-api}]
Deployment:
  apiVersion: apps/v1
  kind: Deployment
  metadata: {name: <NAME>, labels: *labels}
  spec:
    selector: {matchLabels: *selector}
    template:
      metadata: {labels: *labels}
      spec: &pod
        serviceAccountName: <NAME>
        terminationGracePeriodSeconds: 1
        volumes: [{name: configuration, configMap: {name: <NAME>-config}}]
        containers:
          - name: <NAME>
            image: <JAVA_IMAGE>
            args: [sleep, "86400"]
            securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
StrimziPodSet:
  apiVersion: core.strimzi.io/v1beta2
  kind: StrimziPodSet
  metadata: {name: <NAME>, labels: *labels}
  spec:
    selector: {matchLabels: *selector}
    pods: [{apiVersion: v1, kind: Pod, metadata: {name: <NAME>-0, labels: *labels}, spec: *pod}]
