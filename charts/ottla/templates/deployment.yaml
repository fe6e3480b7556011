apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "ottla.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
    {{- with .Values.deploymentLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with merge (dict) .Values.deploymentAnnotations .Values.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  {{- with .Values.deploymentStrategy }}
  strategy:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "ottla.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "ottla.selector" . | nindent 8 }}
        {{- include "ottla.labels" . | nindent 8 }}
      {{- with .Values.annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ .Values.serviceAccount }}
      enableServiceLinks: {{ .Values.enableServiceLinks }}
      {{- if kindIs "bool" .Values.hostUsers }}
      hostUsers: {{ .Values.hostUsers }}
      {{- end }}
      {{- with include "ottla.pullSecrets" . }}
      imagePullSecrets:
        {{- range splitList "," . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.podSecurityContext }}
      securityContext:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with include "ottla.nodeSelector" . | fromYaml }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
      {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
      {{- else }}
        {{- /* Unlike an anti-affinity, this blocks neither a rolling update nor a cluster of one machine. */}}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{- include "ottla.selector" . | nindent 14 }}
      {{- end }}
      volumes:
        - name: logging
          configMap:
            name: {{ include "ottla.logConfigMap" . }}
            optional: true
      containers:
        - name: operator
          image: {{ include "ottla.image" (list . .Values.image "operator") }}
          {{- with .Values.image.imagePullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          env:
            - name: STRIMZI_NAMESPACE
              {{- if .Values.watchAnyNamespace }}
              value: "*"
              {{- else if .Values.watchNamespaces }}
              value: {{ include "ottla.namespaces" . | quote }}
              {{- else }}
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
              {{- end }}
            - name: STRIMZI_OPERATOR_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: STRIMZI_OPERATOR_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: OTTLA_BROKER_IMAGE
              value: {{ include "ottla.image" (list . .Values.kafka.image "broker") }}
            {{- /* After `helm upgrade --reuse-values` from a release without these values, their defaults are missing. */}}
            - name: OTTLA_CONNECT_IMAGE
              value: {{ include "ottla.image" (list . (.Values.kafkaConnect).image "connect") }}
            - name: OTTLA_MIRROR_IMAGE
              value: {{ include "ottla.image" (list . (.Values.kafkaMirrorMaker2).image "mirror") }}
            - name: OTTLA_HTTP_IMAGE
              value: {{ include "ottla.image" (list . (.Values.kafkaBridge).image "http") }}
            {{- with .Values.image.imagePullPolicy }}
            - name: STRIMZI_IMAGE_PULL_POLICY
              value: {{ . }}
            {{- end }}
            {{- with include "ottla.pullSecrets" . }}
            - name: STRIMZI_IMAGE_PULL_SECRETS
              value: {{ . | quote }}
            {{- end }}
            - name: STRIMZI_LOG_LEVEL
              value: {{ include "ottla.logLevel" . | quote }}
            - name: OTTLA_LOG_CONFIGURATION
              value: /etc/ottla/log4j2.properties
            - name: STRIMZI_FULL_RECONCILIATION_INTERVAL_MS
              value: {{ int64 .Values.fullReconciliationIntervalMs | quote }}
            - name: STRIMZI_OPERATION_TIMEOUT_MS
              value: {{ int64 .Values.operationTimeoutMs | quote }}
            - name: STRIMZI_NETWORK_POLICY_GENERATION
              value: {{ .Values.generateNetworkPolicy | quote }}
            - name: STRIMZI_POD_DISRUPTION_BUDGET_GENERATION
              value: {{ .Values.generatePodDisruptionBudget | quote }}
            {{- if .Values.certManager }}
            - name: OTTLA_CERT_MANAGER_ENABLED
              value: "true"
            {{- end }}
            {{- with .Values.metricsNamespaces }}
            {{- if not $.Values.generateNetworkPolicy }}
            {{- fail "metricsNamespaces must be empty while generateNetworkPolicy is false" }}
            {{- end }}
            - name: OTTLA_METRICS_NAMESPACES
              value: {{ join "," . | quote }}
            {{- end }}
            {{- with .Values.restartKeyPrefixes }}
            - name: OTTLA_RESTART_KEY_PREFIXES
              value: {{ join "," . | quote }}
            {{- end }}
            {{- with .Values.clusterRelease }}
            - name: OTTLA_CLUSTER_RELEASE
              value: {{ . }}
            {{- end }}
            {{- if not (kindIs "invalid" .Values.settlingSeconds) }}
            - name: OTTLA_SETTLING_SECONDS
              value: {{ int64 .Values.settlingSeconds | quote }}
            {{- end }}
            {{- with .Values.architecture }}
            - name: OTTLA_ARCHITECTURE
              value: {{ . }}
            {{- end }}
            {{- with .Values.labelsExclusionPattern }}
            - name: STRIMZI_LABELS_EXCLUSION_PATTERN
              value: {{ . | quote }}
            {{- end }}
            - name: KUBERNETES_SERVICE_DNS_DOMAIN
              value: {{ .Values.kubernetesServiceDnsDomain | quote }}
            - name: STRIMZI_LEADER_ELECTION_ENABLED
              value: {{ .Values.leaderElection.enable | quote }}
            {{- if .Values.leaderElection.enable }}
            - name: STRIMZI_LEADER_ELECTION_LEASE_NAME
              value: {{ include "ottla.name" . }}
            - name: STRIMZI_LEADER_ELECTION_LEASE_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: STRIMZI_LEADER_ELECTION_IDENTITY
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- end }}
            {{- if (.Values.console).enabled }}
            - name: OTTLA_CONSOLE_SECRET
              value: ottla-console
            - name: OTTLA_CONSOLE_IMPERSONATES
              value: {{ include "ottla.console.impersonates" . | quote }}
            {{- end }}
            {{- with .Values.extraEnvs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          volumeMounts:
            - name: logging
              mountPath: /etc/ottla
              readOnly: true
          livenessProbe:
            httpGet:
              path: /healthy
              port: http
            {{- toYaml .Values.livenessProbe | nindent 12 }}
          readinessProbe:
            httpGet:
              path: /ready
              port: http
            {{- toYaml .Values.readinessProbe | nindent 12 }}
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- with .Values.securityContext }}
          securityContext:
            {{- toYaml . | nindent 12 }}
          {{- end }}
