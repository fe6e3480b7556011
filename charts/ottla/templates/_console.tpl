{{/* Shared definitions of the web console. Values are read with `dig`, because `helm upgrade --reuse-values` does not add new defaults. */}}

{{/* The operator's NetworkPolicies admit pods with this label from its own namespace. */}}
{{- define "ottla.console.selector" -}}
app.kubernetes.io/name: ottla-console
{{- end }}

{{- define "ottla.console.labels" -}}
{{ include "ottla.console.selector" . }}
app.kubernetes.io/component: console
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.labels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "ottla.console.metadata" -}}
name: ottla-console
namespace: {{ .Release.Namespace }}
labels:
  {{- include "ottla.console.labels" . | nindent 2 }}
{{- end }}

{{/* "true" if a way to log in needs tokens on behalf of others. */}}
{{- define "ottla.console.impersonates" -}}
{{- $login := dig "login" (list) .Values.console }}
{{- or (has "oidc" $login) (has "mtls" $login) }}
{{- end }}

{{/* The console's properties. Settings with which it would not start fail here, with the name of the value. */}}
{{- define "ottla.console.properties" -}}
{{- $values := .Values.console }}
{{- $login := dig "login" (list "password") $values }}
{{- $certificate := dig "tls" "secretName" "" $values }}
{{- $hasProxy := dig "tls" "terminatedByProxy" false $values }}
{{- $isExposed := or $certificate $hasProxy }}
{{- if and $certificate $hasProxy }}
{{- fail "console.tls.terminatedByProxy must be false if console.tls.secretName is set; choose one" }}
{{- end }}
{{- if and (has "none" $login) (or $isExposed $values.publicUrl (gt (len $login) 1)) }}
{{- fail "console.login must not have none together with another login, console.tls or console.publicUrl; remove none" }}
{{- end }}
{{- if and (not $isExposed) (or $values.allowFrom $values.publicUrl) }}
{{- fail "console.allowFrom and console.publicUrl need TLS; set console.tls.secretName or console.tls.terminatedByProxy" }}
{{- end }}
{{- if and (or $hasProxy (and $isExposed (has "oidc" $login))) (not $values.publicUrl) }}
{{- fail "console.publicUrl must be set behind a proxy and for oidc; set it to the address that browsers use" }}
{{- end }}
{{- $all := dict "management.listener" "http://:8081" "login" (join "," $login) "kubernetes.secret" "ottla-console" }}
{{- $_ := set $all "listener" (ternary (ternary "http://:8080" "https://:8080" $hasProxy) "http://127.0.0.1:8080" (not (not $isExposed))) }}
{{- $_ := set $all "kubernetes.namespaces" (ternary "*" (include "ottla.namespaces" .) .Values.watchAnyNamespace) }}
{{- $_ := set $all "kubernetes.allow.changes.without.authorization" (dig "allowChangesWithoutAuthorization" false $values) }}
{{- $_ := set $all "read.only" (dig "readOnly" false $values) }}
{{- $_ := set $all "public.url" $values.publicUrl }}
{{- if $hasProxy }}
{{- $_ := set $all "login.allow.plaintext" true }}
{{- end }}
{{- if $certificate }}
{{- $_ := set $all "ssl.keystore.type" "PEM" }}
{{- $_ := set $all "ssl.keystore.location" "/etc/ottla/tls/tls.crt" }}
{{- $_ := set $all "ssl.keystore.key.location" "/etc/ottla/tls/tls.key" }}
{{- end }}
{{- if has "mtls" $login }}
{{- if not (and $certificate (dig "tls" "clientCaSecretName" "" $values)) }}
{{- fail "console.login has mtls, which needs console.tls.secretName and console.tls.clientCaSecretName; set both" }}
{{- end }}
{{- $_ := set $all "ssl.truststore.type" "PEM" }}
{{- $_ := set $all "ssl.truststore.location" "/etc/ottla/client-ca/ca.crt" }}
{{- else if dig "tls" "clientCaSecretName" "" $values }}
{{- fail "console.tls.clientCaSecretName has no effect unless console.login has mtls; add mtls, or remove it" }}
{{- end }}
{{- $oidc := $values.oidc | default dict }}
{{- if has "oidc" $login }}
{{- $_ := set $all "login.oidc.issuer" (required "console.oidc.issuer must be set, because console.login has oidc" $oidc.issuer) }}
{{- $_ := set $all "login.oidc.client.id" (required "console.oidc.clientId must be set, because console.login has oidc" $oidc.clientId) }}
{{- range $value, $key := dict "scopes" "scopes" "usernameClaim" "username.claim" "usernamePrefix" "username.prefix" "claimCheck" "claim.check" }}
{{- $_ := set $all (print "login.oidc." $key) (get $oidc $value) }}
{{- end }}
{{- if $oidc.clientSecretName }}
{{- $_ := set $all "config.providers" "dir" }}
{{- $_ := set $all "config.providers.dir.class" "org.apache.kafka.common.config.provider.DirectoryConfigProvider" }}
{{- $_ := set $all "login.oidc.client.secret" "${dir:/etc/ottla/oidc:client-secret}" }}
{{- end }}
{{- if $oidc.caSecretName }}
{{- $_ := set $all "login.oidc.ssl.truststore.type" "PEM" }}
{{- $_ := set $all "login.oidc.ssl.truststore.location" "/etc/ottla/oidc-ca/ca.crt" }}
{{- end }}
{{- else if $oidc.issuer }}
{{- fail "console.oidc has no effect unless console.login has oidc; add oidc, or remove console.oidc.issuer" }}
{{- end }}
{{- range $number, $mask := $values.masks }}
{{- $_ := set $all (printf "mask.%d.topics" $number) (join "," $mask.topics) }}
{{- $_ := set $all (printf "mask.%d.fields" $number) (join "," $mask.fields) }}
{{- $_ := set $all (printf "mask.%d.method" $number) $mask.method }}
{{- end }}
{{- range $key, $value := $values.config }}
{{- $_ := set $all $key $value }}
{{- end }}
{{- range $key, $value := $all }}
{{- if not (or (kindIs "invalid" $value) (eq (toString $value) "")) }}
{{ $key }}={{ toString $value | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}
{{- end }}
