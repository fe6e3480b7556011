{{- $values := .Values.dashboards | default dict }}
{{- if $values.enabled }}
{{- $labels := deepCopy ($values.extraLabels | default dict) }}
{{- with dig "label" "grafana_dashboard" $values }}
{{- $_ := set $labels . ($values.labelValue | default "1" | toString) }}
{{- end }}
{{- range $path, $_ := .Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ base $path | trimSuffix ".json" }}
  namespace: {{ $values.namespace | default $.Release.Namespace }}
  labels:
    {{- include "ottla.labelsWith" (list $ $labels) | nindent 4 }}
  {{- with $values.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{ base $path }}: |
    {{- $.Files.Get $path | trim | nindent 4 }}
{{- end }}
{{- end }}
