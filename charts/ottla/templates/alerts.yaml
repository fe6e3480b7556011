{{- $values := .Values.alerts | default dict }}
{{- if include "ottla.isWanted" (list . $values "PrometheusRule") }}
{{- $disabled := $values.disabled | default list }}
{{- $names := list }}
{{- $groups := list }}
{{- range (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
{{- $rules := list }}
{{- range .rules }}
{{- $names = append $names .alert }}
{{- if $values.runbookUrl }}
{{- $_ := set .annotations "runbook_url" (print $values.runbookUrl "#" (lower .alert)) }}
{{- end }}
{{- if not (has .alert $disabled) }}
{{- $rules = append $rules . }}
{{- end }}
{{- end }}
{{- if $rules }}
{{- $groups = append $groups (dict "name" .name "rules" $rules) }}
{{- end }}
{{- end }}
{{- range $disabled }}
{{- if not (has . $names) }}
{{- fail (printf "alerts.disabled: must name alerts of this chart (got %q); choose from %s" . (join ", " $names)) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: ottla
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ottla.labelsWith" (list . $values.labels) | nindent 4 }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
