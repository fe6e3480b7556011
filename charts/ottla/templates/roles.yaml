{{/*
The operator's permissions: a Role in each namespace that it serves, or a ClusterRole when it serves all. A line is added when code needs it;
tests/kubernetes/tests/permissions compares them with the requests that the operator makes.
Switches are read with `dig`, because `helm upgrade --reuse-values` does not add the defaults of new values.
*/}}
{{- if .Values.rbac.create }}
{{- range $namespace := .Values.watchAnyNamespace | ternary "" (include "ottla.namespaces" .) | splitList "," }}
{{- with $ }}
{{- include "ottla.grant" (list . "" $namespace) }}
rules:
  # What users write.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas, kafkausers]
    verbs: [get, list, watch]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkanodepools, kafkatopics]
    verbs: [list, watch]
  # Finalizers that Strimzi's operators left on topics are removed; specs are never changed.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkatopics]
    verbs: [patch]
  # Answered annotations are removed. The operator creates and deletes resources of its own, for scaling and healing.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkarebalances]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas/status, kafkanodepools/status, kafkatopics/status, kafkausers/status, kafkarebalances/status]
    verbs: [patch]
  {{- if dig "kafkaAccess" true .Values.rbac }}
  - apiGroups: [access.strimzi.io]
    resources: [kafkaaccesses]
    verbs: [list, watch]
  - apiGroups: [access.strimzi.io]
    resources: [kafkaaccesses/status]
    verbs: [patch]
  {{- end }}
  {{- if dig "kafkaConnect" true .Values.rbac }}
  # Annotations that ask for a restart, offsets or a new build are removed afterwards; specs are never changed.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkaconnects, kafkaconnects2is, kafkamirrormaker2s, kafkamirrormakers, kafkaconnectors]
    verbs: [get, list, watch, patch]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkaconnects/status, kafkaconnects2is/status, kafkamirrormaker2s/status, kafkamirrormakers/status, kafkaconnectors/status]
    verbs: [patch]
  # A Secret that a connector names is read only if its workers may read it.
  - apiGroups: [authorization.k8s.io]
    resources: [localsubjectaccessreviews]
    verbs: [create]
  {{- end }}
  # The Jobs that back up and restore a cluster, or push an image with plugins. They are read by name.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create, patch, delete]
  {{- if dig "kafkaBridge" true .Values.rbac }}
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkabridges]
    verbs: [get, list, watch]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkabridges/status]
    verbs: [patch]
  {{- end }}
  {{- if dig "schemaRegistry" true .Values.rbac }}
  - apiGroups: [ottla.io]
    resources: [schemaregistries]
    verbs: [get, list, watch]
  - apiGroups: [ottla.io]
    resources: [schemas]
    verbs: [list, watch]
  - apiGroups: [ottla.io]
    resources: [schemaregistries/status, schemas/status]
    verbs: [patch]
  # The user that a registry connects as.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkausers]
    verbs: [create, patch, delete]
  {{- end }}
  {{- if or (dig "kafkaBridge" true .Values.rbac) (dig "schemaRegistry" true .Values.rbac) }}
  # The servers of bridges and registries. A Deployment is read by name, and deleted with its resource.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, create, patch]
  {{- end }}
  # Topics are not deleted with their KafkaTopics when the whole namespace is being deleted.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # What another operator runs is seen, so that it is not touched.
  - apiGroups: [core.strimzi.io]
    resources: [strimzipodsets]
    verbs: [get, list]
  {{- if dig "adoption" true .Values.rbac }}
  # An adoption pauses Strimzi by annotation, replaces the pods of its StrimziPodSets, and finally deletes its entity operator.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas{{ if dig "kafkaBridge" true .Values.rbac }}, kafkabridges{{ end }}]
    verbs: [patch]
  - apiGroups: [core.strimzi.io]
    resources: [strimzipodsets]
    verbs: [patch, delete]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, delete]
  {{- end }}
  # What a cluster is made of. Server-side apply patches, and creates what is not there.
  - apiGroups: [""]
    resources: [configmaps, services, serviceaccounts]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  {{- /* After `helm upgrade --reuse-values` from a release without this value, its default is missing. */}}
  {{- with hasKey .Values "listenerRoutes" | ternary .Values.listenerRoutes (list "ingress" "route" "tlsroute") }}
  # What leads clients from outside to brokers. It is read by name: none is listed or watched.
  {{- if has "ingress" . }}
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [get, create, patch, delete]
  {{- end }}
  {{- if has "route" . }}
  - apiGroups: [route.openshift.io]
    resources: [routes]
    verbs: [get, create, patch, delete]
  # OpenShift asks for this where the user names the host.
  - apiGroups: [route.openshift.io]
    resources: [routes/custom-host]
    verbs: [create, update]
  {{- end }}
  {{- if has "tlsroute" . }}
  - apiGroups: [gateway.networking.k8s.io]
    resources: [tlsroutes]
    verbs: [get, create, patch, delete]
  {{- end }}
  {{- end }}
  {{- if .Values.certManager }}
  # Requests for the certificates of nodes and users. They are read by name, and deleted with their holders.
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, create, patch, delete]
  {{- end }}
  # Claims are made by StatefulSets. The operator grows and labels them, and deletes those that go with their node (deleteClaim).
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, patch, delete]
  # A pod is restarted by deleting it.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch, delete]
  {{- if dig "createPods" false .Values.rbac }}
  # A StatefulSet cannot run the nodes after a gap in the ids of a pool, or nodes with templated volumes.
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims]
    verbs: [create]
  {{- end }}
  {{- if dig "resizePods" false .Values.rbac }}
  # The annotation strimzi.io/in-place-resizing changes the CPU and memory of running nodes.
  - apiGroups: [""]
    resources: [pods/resize]
    verbs: [patch]
  {{- end }}
  # The certificate authorities of clusters, the certificates of their nodes, and the certificates and passwords of users. They are
  # read by name: none is listed or watched. Those of a pool are deleted with the pool, and that of a user who needs none any more;
  # all else goes with its resource.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch, delete]
  # The operator reports restarts and outages, and reads why a StatefulSet cannot create a pod.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list, create, patch]
{{- end }}
{{- end }}
{{- if dig "readDefinitions" true .Values.rbac }}
{{- include "ottla.grant" (list . "read-definitions" "") }}
rules:
  # Topics are not deleted with their KafkaTopics when the definition is deleted. Outdated definitions are reported.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - kafkas.kafka.strimzi.io
      - kafkanodepools.kafka.strimzi.io
      - kafkatopics.kafka.strimzi.io
      - kafkausers.kafka.strimzi.io
    verbs: [get]
{{- end }}
{{- if dig "readNodes" true .Values.rbac }}
{{- include "ottla.grant" (list . "read-nodes" "") }}
rules:
  # The rack of a broker is a label of its node. Kubernetes 1.35 and later copy zone and region to pods, other labels are read.
  # Clients of listeners of type nodeport are told the address of the node.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  # A local volume is lost if no node has the label that the volume requires. Both are read only for a pod that cannot be scheduled.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
{{- end }}
{{- if .Values.leaderElection.enable }}
{{- include "ottla.grant" (list . "lease" .Release.Namespace) }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ include "ottla.name" . }}]
    verbs: [get, update]
{{- end }}
{{- end }}
{{- if and .Values.rbac.create .Values.createGlobalResources .Values.createAggregateRoles }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ottla-view
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas, kafkanodepools, kafkatopics, kafkausers, kafkarebalances, kafkabridges]
    verbs: [get, list, watch]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkaconnects, kafkaconnects2is, kafkamirrormaker2s, kafkamirrormakers, kafkaconnectors]
    verbs: [get, list, watch]
  - apiGroups: [access.strimzi.io]
    resources: [kafkaaccesses]
    verbs: [get, list, watch]
  - apiGroups: [ottla.io]
    resources: [schemaregistries, schemas]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ottla-admin
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas, kafkanodepools, kafkanodepools/scale, kafkatopics, kafkausers, kafkarebalances]
    verbs: [create, patch, update, delete, deletecollection]
  - apiGroups: [kafka.strimzi.io]
    resources:
      - kafkaconnects
      - kafkaconnects/scale
      - kafkaconnects2is
      - kafkaconnects2is/scale
      - kafkamirrormaker2s
      - kafkamirrormaker2s/scale
      - kafkamirrormakers
      - kafkamirrormakers/scale
      - kafkaconnectors
      - kafkaconnectors/scale
      - kafkabridges
      - kafkabridges/scale
    verbs: [create, patch, update, delete, deletecollection]
  - apiGroups: [access.strimzi.io]
    resources: [kafkaaccesses]
    verbs: [create, patch, update, delete, deletecollection]
  - apiGroups: [ottla.io]
    resources: [schemaregistries, schemaregistries/scale, schemas]
    verbs: [create, patch, update, delete, deletecollection]
{{- end }}
