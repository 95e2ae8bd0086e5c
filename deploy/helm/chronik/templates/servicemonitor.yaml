{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "chronik.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (include "chronik.labels" . | fromYaml) .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  # The alerts in deploy/prometheus select job="chronik".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "chronik.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    - port: admin
      path: /metrics
      scheme: {{ include "chronik.adminScheme" . }}
      interval: {{ .Values.serviceMonitor.interval }}
      {{- with .Values.serviceMonitor.keySecret }}
      authorization:
        credentials: {name: {{ quote . }}, key: api-key}
      {{- end }}
      {{- with .Values.tls.secretName }}
      tlsConfig:
        # Prometheus connects to IP addresses, which the certificate does not have.
        serverName: {{ $name }}-0.{{ include "chronik.domain" $ }}
        ca:
          secret: {name: {{ quote . }}, key: ca.crt}
      {{- end }}
{{- end }}
