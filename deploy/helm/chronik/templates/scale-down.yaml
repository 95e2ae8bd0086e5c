{{- if .Values.scaleDown.enabled }}
{{- $name := include "chronik.name" . }}
{{- /*
An upgrade that deletes no pods skips the Job. Without access to the StatefulSet (`helm template`), the Job always runs. So it does
on a rollback, which uses the hooks stored with the target revision. It needs the cluster only if pods would be deleted.
*/}}
{{- $current := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $mayShrink := or (not $current) (gt (int $current.spec.replicas) (int .Values.replicas)) }}
{{- $urls := list }}
{{- range $ordinal := until (min 3 .Values.replicas | int) }}
{{- $urls = printf "%s://%s-%d.%s:10000" (include "chronik.adminScheme" $) $name $ordinal (include "chronik.domain" $) | append $urls }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- if lookup "v1" "Secret" .Release.Namespace "" }}
  name: {{ $name }}-scale-down
  {{- else }}
  # `kubectl apply` cannot change an existing Job.
  name: {{ trunc 43 $name }}-scale-down-{{ list $name .Chart.Version .Values | toJson | sha256sum | trunc 8 }}
  {{- end }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $mayShrink | ternary "pre-upgrade,pre-rollback" "pre-rollback" }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  ttlSecondsAfterFinished: 86400
  activeDeadlineSeconds: {{ int .Values.scaleDown.timeoutSeconds }}
  template:
    metadata:
      labels:
        {{- include "chronik.releaseLabels" . | nindent 8 }}
        app.kubernetes.io/component: scale-down
    spec:
      {{- include "chronik.pod" . | nindent 6 }}
      {{- /* An account that the chart creates does not exist yet when a hook runs. */}}
      {{- if and .Values.serviceAccountName (not (.Values.serviceAccount).create) }}
      serviceAccountName: {{ quote .Values.serviceAccountName }}
      {{- end }}
      restartPolicy: Never
      {{- with .Values.nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - name: scale-down
          {{- include "chronik.container" . | nindent 10 }}
          command: [chronikctl, node, scale-down, {{ quote .Values.replicas }}]
          env:
            - name: CHRONIK_DEPLOYED_NODES
              valueFrom:
                configMapKeyRef: {name: {{ $name }}-deployed, key: replicas, optional: true}
            - name: CHRONIK_ASSUMED_NODES
              value: {{ dig "spec" "replicas" .Values.replicas $current | quote }}
            # Nodes that stay.
            - name: CHRONIK_ADMIN_URL
              value: {{ join "," $urls }}
            - name: CHRONIK_ADMIN_API_KEY_FILE
              value: /etc/chronik/secrets/admin-api-key
            {{- if .Values.tls.secretName }}
            - name: CHRONIK_ADMIN_CA_FILE
              value: /etc/chronik/secrets/ca.crt
            {{- end }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: secrets, mountPath: /etc/chronik/secrets, readOnly: true}
      volumes:
        - name: secrets
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret:
                  name: {{ include "chronik.secretName" . | quote }}
                  items: [{key: admin-api-key, path: admin-api-key}]
                  optional: true
              {{- with .Values.tls.secretName }}
              - secret:
                  name: {{ quote . }}
                  items: [{key: ca.crt, path: ca.crt}]
                  optional: true
              {{- end }}
{{- end }}
