{{/* Shared definitions of names, labels and images. */}}

{{- define "ottla.name" -}}
ottla-cluster-operator
{{- end }}

{{/* The selector labels of the operator's pods. A Deployment's selector is immutable. */}}
{{- define "ottla.selector" -}}
name: {{ include "ottla.name" . }}
strimzi.io/kind: cluster-operator
{{- end }}

{{/* The user's nodeSelector, and the architecture of the images unless that names one. */}}
{{- define "ottla.nodeSelector" -}}
{{- $architecture := .Values.architecture | default "any" }}
{{- merge (dict) (.Values.nodeSelector | default dict) (ternary (dict) (dict "kubernetes.io/arch" $architecture) (eq $architecture "any")) | toYaml }}
{{- end }}

{{- define "ottla.labels" -}}
app: ottla
component: cluster-operator
app.kubernetes.io/name: ottla-operator
app.kubernetes.io/component: cluster-operator
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.labels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/*
An image's whole name. Given a list of the root, the image's own values, and our name of the image. Values files for Strimzi's
chart may name Strimzi's images: its repository stands for ours, with a tag and a registry of ours, and so does its name.
*/}}
{{- define "ottla.image" -}}
{{- $values := (index . 0).Values }}
{{- $image := index . 1 | default dict }}
{{- $version := (index . 0).Chart.AppVersion }}
{{- $registry := coalesce $values.imageRegistryOverride $image.registry $values.defaultImageRegistry }}
{{- $repository := coalesce $values.imageRepositoryOverride $image.repository $values.defaultImageRepository }}
{{- $tag := coalesce $values.imageTagOverride $image.tag $values.defaultImageTag $version }}
{{- $digest := $image.digest }}
{{- if eq (toString $repository) "strimzi" }}
{{- $repository = "ottla" }}
{{- $tag = $version }}
{{- $digest = "" }}
{{- if eq (toString $registry) "quay.io" }}
{{- $registry = "localhost" }}
{{- end }}
{{- end }}
{{- $name := $image.name | default "kafka" }}
{{- $name = ternary (index . 2) $name (has $name (list "kafka" "kafka-bridge")) }}
{{- list $registry $repository $name | compact | join "/" }}
{{- if $digest }}@{{ $digest }}{{ else }}:{{ $tag }}{{ end }}
{{- end }}

{{/* The log level. Strimzi's default is a log4j expression with the level after `:-`. */}}
{{- define "ottla.logLevel" -}}
{{- regexReplaceAll "^\\$\\{.*:-([A-Za-z]+)\\}$" .Values.logLevel "${1}" | lower }}
{{- end }}

{{/* The name of the ConfigMap with the operator's logging configuration. */}}
{{- define "ottla.logConfigMap" -}}
{{- .Values.logConfigMap | default (printf "%s-logging" (include "ottla.name" .)) }}
{{- end }}

{{/* The watched namespaces, as passed to the operator. Unused with watchAnyNamespace. */}}
{{- define "ottla.namespaces" -}}
{{- append .Values.watchNamespaces .Release.Namespace | uniq | join "," }}
{{- end }}

{{/* The names of the pull secrets. The values may hold plain names or objects with a name. */}}
{{- define "ottla.pullSecrets" -}}
{{- $names := list }}
{{- range .Values.image.imagePullSecrets }}
{{- $names = append $names (kindIs "string" . | ternary . (get (kindIs "map" . | ternary . dict) "name")) }}
{{- end }}
{{- join "," $names }}
{{- end }}
