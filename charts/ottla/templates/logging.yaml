apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ottla.logConfigMap" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
data:
  log4j2.properties: |
    {{- if .Values.logConfiguration }}
    {{- tpl .Values.logConfiguration . | nindent 4 }}
    {{- else }}
    # The operator applies changes to this file without a restart. For example:
    # rootLogger.level = DEBUG
    # appender.console.layout.type = JsonTemplateLayout
    {{- end }}
