{{- $values := .Values.podMonitors | default dict }}
{{- if include "ottla.isWanted" (list . $values "PodMonitor") }}
{{- $others := include "ottla.monitoredNamespaces" . | splitList "," | compact }}
{{- range prepend $others .Release.Namespace }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: ottla-clusters
  namespace: {{ . }}
  labels:
    {{- include "ottla.labelsWith" (list $ $values.labels) | nindent 4 }}
spec:
  namespaceSelector:
    {{- if $others }}
    matchNames: {{ list . | toJson }}
    {{- else if $.Values.watchAnyNamespace }}
    any: true
    {{- else }}
    matchNames: {{ include "ottla.namespaces" $ | splitList "," | toJson }}
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: ottla-operator
    matchExpressions:
      - {key: strimzi.io/kind, operator: In, values: [Kafka, KafkaConnect, KafkaMirrorMaker2, KafkaBridge, SchemaRegistry]}
  podMetricsEndpoints:
    - port: tcp-prometheus
      {{- if $values.defaultNames }}
      params: {names: [default]}
      {{- end }}
      {{- include "ottla.endpoint" $values | nindent 6 }}
    - port: rest-api-mgmt
      {{- if $values.defaultNames }}
      params: {names: [default]}
      {{- end }}
      {{- include "ottla.endpoint" $values | nindent 6 }}
---
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "ottla.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ottla.labelsWith" (list . $values.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "ottla.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      {{- include "ottla.endpoint" $values | nindent 6 }}
{{- if (.Values.console).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: ottla-console
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ottla.labelsWith" (list . $values.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "ottla.console.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: management
      {{- include "ottla.endpoint" $values | nindent 6 }}
{{- end }}
{{- end }}
