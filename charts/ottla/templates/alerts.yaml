{{- $values := .Values.alerts | default dict }}
{{- if include "ottla.isWanted" (list . $values "PrometheusRule") }}
{{- $disabled := $values.disabled | default list }}
{{- $others := include "ottla.monitoredNamespaces" . | splitList "," | compact }}
{{- $names := list }}
{{- $groups := list }}
{{- $groupsOfPods := list }}
{{- range (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
{{- $rules := list }}
{{- range .rules }}
{{- $names = append $names .alert }}
{{- if $values.runbookUrl }}
{{- $_ := set .annotations "runbook_url" (print $values.runbookUrl "#" (lower .alert)) }}
{{- end }}
{{- /* This alert compares the operator's series with those of brokers, so it would always fire if it saw only one namespace. */}}
{{- $isBlind := and $others (eq .alert "OttlaClusterNotScraped") }}
{{- if not (or (has .alert $disabled) $isBlind) }}
{{- $rules = append $rules . }}
{{- end }}
{{- end }}
{{- if $rules }}
{{- $groups = append $groups (dict "name" .name "rules" $rules) }}
{{- if has .name (list "ottla-clusters" "ottla-connect") }}
{{- $groupsOfPods = append $groupsOfPods (last $groups) }}
{{- end }}
{{- end }}
{{- end }}
{{- range $disabled }}
{{- if not (has . $names) }}
{{- fail (printf "alerts.disabled: must name alerts of this chart (got %q); choose from %s" . (join ", " $names)) }}
{{- end }}
{{- end }}
{{- range prepend $others .Release.Namespace }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: ottla
  namespace: {{ . }}
  labels:
    {{- include "ottla.labelsWith" (list $ $values.labels) | nindent 4 }}
spec:
  groups:
    {{- ternary $groups $groupsOfPods (eq . $.Release.Namespace) | toYaml | nindent 4 }}
{{- end }}
{{- end }}
