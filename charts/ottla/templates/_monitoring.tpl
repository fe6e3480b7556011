{{/* Shared definitions of the objects for Prometheus and Grafana. */}}

{{/*
Not empty if an object of the Prometheus Operator is wanted. Given a list of the root, the object's values, and its kind.
After `helm upgrade --reuse-values` from a release without these values, `enabled` is missing.
*/}}
{{- define "ottla.isWanted" -}}
{{- $enabled := dig "enabled" "auto" (index . 1) | toString }}
{{- $isDefined := (index . 0).Capabilities.APIVersions.Has (print "monitoring.coreos.com/v1/" (index . 2)) }}
{{- if or (eq $enabled "true") (and (eq $enabled "auto") $isDefined) }}true{{ end }}
{{- end }}

{{/* The NetworkPolicy peer that may read the metrics of the operator and the console. */}}
{{- define "ottla.scrapers" -}}
- namespaceSelector:
    matchExpressions:
      - {key: kubernetes.io/metadata.name, operator: In, values: {{ .Values.metricsNamespaces | default (list .Release.Namespace) | toJson }}}
{{- end }}

{{/* The usual labels, overridden by others. Given a list of the root and those labels. */}}
{{- define "ottla.labelsWith" -}}
{{- mergeOverwrite (include "ottla.labels" (index . 0) | fromYaml) (index . 1 | default dict) | toYaml }}
{{- end }}

{{/* The settings of a PodMonitor's endpoint. Strimzi's dashboards and ours select series by the labels added here. */}}
{{- define "ottla.endpoint" -}}
path: /metrics
{{- with .interval }}
interval: {{ . }}
{{- end }}
relabelings:
  - {action: labelmap, regex: __meta_kubernetes_pod_label_(strimzi_io_.+)}
  - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: kubernetes_pod_name}
  - {action: replace, sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node_name}
  - {action: replace, sourceLabels: [__meta_kubernetes_pod_host_ip], targetLabel: node_ip}
{{- end }}

{{/*
The namespaces besides the release's that get a PodMonitor and rules of their own, separated by commas. OpenShift's Prometheus for user
workloads confines both to their namespace.
*/}}
{{- define "ottla.monitoredNamespaces" -}}
{{- $values := .Values.monitoringPerNamespace | default dict }}
{{- $enabled := dig "enabled" "auto" $values | toString }}
{{- $isOpenShift := .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- if or (eq $enabled "true") (and (eq $enabled "auto") (or $isOpenShift $values.namespaces)) }}
{{- if and (eq $enabled "true") .Values.watchAnyNamespace (not $values.namespaces) }}
{{- fail "monitoringPerNamespace.namespaces: must name the namespaces of your clusters if watchAnyNamespace is true (got none); list them" }}
{{- end }}
{{- $namespaces := concat (ternary list (.Values.watchNamespaces | default list) (not (empty .Values.watchAnyNamespace))) ($values.namespaces | default list) }}
{{- without $namespaces .Release.Namespace | uniq | join "," }}
{{- end }}
{{- end }}
