{{/*
Grants rules to the operator: a binding, and a role whose `rules` the caller appends. Takes a list of the root, a suffix for the name, a
namespace or "" for the whole cluster, and optionally another account.
Cluster-wide names begin with the release's namespace, so that several operators can be installed.
*/}}
{{- define "ottla.grant" }}
{{- $root := index . 0 }}
{{- $namespace := index . 2 }}
{{- $account := slice . 3 | first }}
{{- $kind := empty $namespace | ternary "ClusterRole" "Role" }}
{{- $name := list (empty $namespace | ternary $root.Release.Namespace "") ($account | default (include "ottla.name" $root)) (index . 1) | compact | join "-" }}
{{- range $suffix := list "Binding" "" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}{{ $suffix }}
metadata:
  name: {{ $name }}
  {{- with $namespace }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include (empty $account | ternary "ottla.labels" "ottla.console.labels") $root | nindent 4 }}
{{- if $suffix }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $account | default $root.Values.serviceAccount }}
    namespace: {{ $root.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}
