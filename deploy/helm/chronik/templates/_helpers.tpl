{{/* The name of the StatefulSet and of the client Service. Kubernetes appends up to 11 characters for a label of 63. */}}
{{- define "chronik.name" -}}
{{- $name := contains "chronik" .Release.Name | ternary .Release.Name (printf "%s-chronik" .Release.Name) -}}
{{- if gt (len $name) 50 -}}
{{- fail (printf "the name %s is longer than 50 characters; choose a shorter release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The headless Service's DNS name. Pod names are directly below it. */}}
{{- define "chronik.domain" -}}
{{ include "chronik.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "chronik.secretName" -}}
{{ .Values.existingSecret | default (include "chronik.name" .) }}
{{- end }}

{{- define "chronik.serviceAccountName" -}}
{{ .Values.serviceAccountName | default (empty (.Values.serviceAccount).create | ternary "" (include "chronik.name" .)) }}
{{- end }}

{{- define "chronik.adminScheme" -}}
{{ empty .Values.tls.secretName | ternary "http" "https" }}
{{- end }}

{{- define "chronik.releaseLabels" -}}
app.kubernetes.io/name: chronik
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes, and not the pod of the scale-down Job. */}}
{{- define "chronik.selector" -}}
{{ include "chronik.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "chronik.labels" -}}
{{ include "chronik.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The fields that the pods of the nodes and of the Job share. */}}
{{- define "chronik.pod" -}}
automountServiceAccountToken: false
{{- /* Service links would set CHRONIK_PORT and similar variables. */}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field := list "priorityClassName" "nodeSelector" "tolerations" }}
{{- with get $.Values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that their containers share. */}}
{{- define "chronik.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/*
The chart's NetworkPolicy outside a restore: "open" to clients, "closed", or empty for none. Policies add up, so an open one
overrides every other policy, also a later one. Unless the values ask for it, only an installed policy stays. A restore's counts as none.
*/}}
{{- define "chronik.networkPolicy" -}}
{{- $policy := .Values.networkPolicy | default dict -}}
{{- if and (dig "enabled" true $policy) (not (hasKey $policy "allowClients")) -}}
{{- $installed := lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace (printf "%s-ports" (include "chronik.name" .)) -}}
{{- if and $installed (not (dig "metadata" "annotations" "chronik/closed-for-restore" "" $installed)) -}}
{{- $state := "closed" -}}
{{- range $installed.spec.ingress }}{{ if not .from }}{{ $state = "open" }}{{ end }}{{ end -}}
{{- $state -}}
{{- else if and .Values.sasl.enabled (not .Values.nodeTls.secretName) (not (lookup "v1" "Secret" .Release.Namespace "")) -}}
{{- fail "the ports between nodes would bypass SASL, because `helm template` generates no certificate; set nodeTls.secretName or networkPolicy.allowClients, or networkPolicy.enabled=false if your own policies close ports 5001 and 9291" -}}
{{- end -}}
{{- else if dig "enabled" true $policy -}}
{{- $policy.allowClients | ternary "open" "closed" -}}
{{- end -}}
{{- end }}

{{- define "chronik.isClosedForRestore" -}}
{{- $policy := .Values.networkPolicy | default dict -}}
{{- if and (dig "enabled" true $policy) $policy.closedForRestore }}true{{ end -}}
{{- end }}

{{/* The security settings of a Kafka listener, in TOML. */}}
{{- define "chronik.listenerSecurity" -}}
{{- if .Values.tls.secretName }}
tls = { cert_file = "/etc/chronik/tls/tls.crt", key_file = "/etc/chronik/tls/tls.key" }
{{- end }}
{{- if .Values.sasl.enabled }}
sasl = {{ toJson .Values.sasl.mechanisms }}
{{- end }}
{{- end }}

{{- define "chronik.externalAddress" -}}
{{- $external := .Values.external -}}
{{- $host := required "external.host must be set to the name by which clients reach the cluster" $external.host -}}
{{- if not (or .Values.sasl.enabled $external.allowUnauthenticated) -}}
{{- fail "the external listener would accept any client; set sasl.enabled or external.allowUnauthenticated" -}}
{{- end -}}
{{- if eq $external.type "NodePort" -}}
{{- printf "%s:{ordinal+%d}" $host (int $external.firstNodePort) -}}
{{- else if contains "{ordinal}" $host -}}
{{- printf "%s:9094" $host -}}
{{- else -}}
{{- fail "each pod has its own load balancer, so external.host must contain {ordinal}" -}}
{{- end -}}
{{- end }}

{{/* The settings that have no variable. The user's come first, because TOML's top-level keys must precede all tables. */}}
{{- define "chronik.config" -}}
{{ .Values.config }}
{{- with include "chronik.listenerSecurity" . }}
[[listeners]]
name = "default"
{{- . }}
{{- end }}
{{- if .Values.external.enabled }}
[[listeners]]
name = "external"
bind = "*:9094"
advertise = {{ include "chronik.externalAddress" . | quote }}
{{- include "chronik.listenerSecurity" . }}
{{- end }}
{{- include "chronik.nodeTlsConfig" . }}
{{- if .Values.acl.enabled }}
[acl]
enabled = true
super_users = {{ toJson .Values.acl.superUsers }}
{{- else if and (hasKey .Values.acl "enabled") (not (regexMatch `(?m)^\s*\[?\s*acl\b` .Values.config)) }}
[acl]
enabled = false
{{- end }}
{{- end }}
