{{- /*
Renders nothing. The files in crds/ store v1, which damages the resources of a Strimzi before 1.0, so the chart refuses until that
Strimzi has definitions with its own stored version. Only Ottla's serve Kafka in v1alpha1.
*/}}
{{- if .Capabilities.APIVersions.Has "core.strimzi.io/v1beta2" }}
{{- $apply := "ottla adopt --definitions | kubectl apply --server-side --force-conflicts --filename -" }}
{{- if not (.Capabilities.APIVersions.Has "kafka.strimzi.io/v1alpha1/Kafka") }}
{{- fail (printf "Strimzi before 1.0 is installed, and the chart's definitions would make its resources lose fields. First run `%s`, and then install the chart with --skip-crds" $apply) }}
{{- end }}
{{- /* Helm applies crds/ before it renders this, so they may have replaced Strimzi's already. */}}
{{- if dig "readDefinitions" true .Values.rbac }}
{{- $kafkas := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "kafkas.kafka.strimzi.io" }}
{{- $podSets := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "strimzipodsets.core.strimzi.io" }}
{{- $stored := dig "status" "storedVersions" list $kafkas }}
{{- if and (has "v1beta2" $stored) (has "v1" $stored) (not (has "v1" (dig "status" "storedVersions" list $podSets))) }}
{{- fail (printf "resources are stored as v1 beside Strimzi before 1.0, whose definitions would drop their fields. Run `%s` and `ottla adopt --rewrite`, and then repeat this with --skip-crds. If Strimzi is gone for good, follow \"Cleaning up after Strimzi\" in docs/migrate/from-strimzi.md instead" $apply) }}
{{- end }}
{{- end }}
{{- end }}
