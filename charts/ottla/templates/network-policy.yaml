{{- $own := ternary .Values.operatorNetworkPolicy dict (not (empty .Values.operatorNetworkPolicy.enabled)) }}
{{- if or $own .Values.generateNetworkPolicy }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ottla.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ottla.selector" . | nindent 6 }}
  policyTypes: [Ingress{{ if $own.egress }}, Egress{{ end }}]
  {{- with $own.egress }}
  egress:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if $own.ingress }}
  ingress:
    {{- toYaml $own.ingress | nindent 4 }}
  {{- else if $own.metricsFrom }}
  ingress:
    - ports:
        - port: http
          protocol: TCP
      from:
        {{- toYaml $own.metricsFrom | nindent 8 }}
  {{- else if not $own }}
  # The metrics name the resources of all namespaces. The rule has no ports, so that it also covers those of sidecars.
  ingress:
    - from:
        {{- include "ottla.scrapers" . | nindent 8 }}
  {{- else }}
  # Nobody; the kubelet's probes come from the node and are let in by every network plugin.
  ingress: []
  {{- end }}
{{- end }}
