{{- if (.Values.console).enabled }}
{{- $values := .Values.console }}
{{- $properties := include "ottla.console.properties" . | trim }}
{{- $secrets := dict "tls" (dig "tls" "secretName" "" $values) "client-ca" (dig "tls" "clientCaSecretName" "" $values) }}
{{- if has "oidc" (dig "login" (list) $values) }}
{{- $_ := set $secrets "oidc" $values.oidc.clientSecretName }}
{{- $_ := set $secrets "oidc-ca" $values.oidc.caSecretName }}
{{- end }}
{{- $scheme := empty $secrets.tls | ternary "http" "https" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "ottla.console.metadata" . | nindent 2 }}
---
# The operator writes into this Secret how the console reaches each cluster and registry.
apiVersion: v1
kind: Secret
metadata:
  {{- include "ottla.console.metadata" . | nindent 2 }}
type: Opaque
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.console.metadata" . | nindent 2 }}
data:
  console.properties: |
    {{- $properties | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "ottla.console.metadata" . | nindent 2 }}
spec:
  # Sessions are in memory.
  replicas: 1
  selector:
    matchLabels:
      {{- include "ottla.console.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "ottla.console.labels" . | nindent 8 }}
      annotations:
        {{- merge (dict "ottla.io/configuration-hash" (sha256sum $properties)) ($values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: ottla-console
      enableServiceLinks: false
      {{- with include "ottla.pullSecrets" . }}
      imagePullSecrets:
        {{- range splitList "," . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- range $field, $value := dict "securityContext" .Values.podSecurityContext "nodeSelector" (include "ottla.nodeSelector" . | fromYaml) "tolerations" .Values.tolerations }}
      {{- with $value }}
      {{ $field }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      volumes:
        - name: config
          configMap:
            name: ottla-console
        {{- range $volume, $secret := $secrets }}
        {{- with $secret }}
        - name: {{ $volume }}
          secret:
            secretName: {{ . | quote }}
        {{- end }}
        {{- end }}
      containers:
        - name: console
          image: {{ include "ottla.image" (list . (.Values.kafkaBridge).image "http") }}
          {{- with .Values.image.imagePullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          command: [/ottla-console, --config-file, /etc/ottla/config/console.properties]
          ports:
            - name: {{ $scheme }}
              containerPort: 8080
              protocol: TCP
            - name: management
              containerPort: 8081
              protocol: TCP
          volumeMounts:
            - name: config
              mountPath: /etc/ottla/config
              readOnly: true
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - name: {{ $volume }}
              mountPath: /etc/ottla/{{ $volume }}
              readOnly: true
            {{- end }}
            {{- end }}
          livenessProbe:
            httpGet:
              path: /healthy
              port: management
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /ready
              port: management
            periodSeconds: 5
            timeoutSeconds: 5
          {{- with $values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- with .Values.securityContext }}
          securityContext:
            {{- toYaml . | nindent 12 }}
          {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "ottla.console.metadata" . | nindent 2 }}
spec:
  type: ClusterIP
  selector:
    {{- include "ottla.console.selector" . | nindent 4 }}
  ports:
    - name: {{ $scheme }}
      port: 8080
      targetPort: 8080
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "ottla.console.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ottla.console.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The metrics. The kubelet's probes and `kubectl port-forward` are not subject to this policy.
    - ports:
        - port: 8081
          protocol: TCP
      {{- if .Values.generateNetworkPolicy }}
      from:
        {{- include "ottla.scrapers" . | nindent 8 }}
      {{- end }}
    {{- with $values.allowFrom }}
    - ports:
        - port: 8080
          protocol: TCP
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- if .Values.rbac.create }}
{{- include "ottla.grant" (list . "secret" .Release.Namespace "ottla-console") }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [ottla-console]
    verbs: [list, watch]
{{- range $namespace := .Values.watchAnyNamespace | ternary "" (include "ottla.namespaces" .) | splitList "," }}
{{- include "ottla.grant" (list $ "" $namespace "ottla-console") }}
rules:
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkas, kafkanodepools, kafkatopics, kafkausers, kafkarebalances, kafkaconnects, kafkamirrormaker2s, kafkaconnectors]
    verbs: [list, watch]
  - apiGroups: [ottla.io]
    resources: [schemaregistries, schemas]
    verbs: [list, watch]
  # The state of brokers, and the pod behind the address of a consumer.
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims, events]
    verbs: [list, watch]
  {{- if not $values.readOnly }}
  # Used only after the brokers have confirmed the visitor's matching right.
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkatopics]
    verbs: [get, create, patch, delete]
  - apiGroups: [kafka.strimzi.io]
    resources: [kafkausers, kafkaconnectors]
    verbs: [get, patch]
  - apiGroups: [ottla.io]
    resources: [schemas]
    verbs: [get, patch]
  {{- if $values.allowRestarts }}
  # For the annotation strimzi.io/manual-rolling-update.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, patch]
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
