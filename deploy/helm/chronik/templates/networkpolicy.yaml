{{- $policy := include "chronik.networkPolicy" . }}
{{- $isClosedForRestore := include "chronik.isClosedForRestore" . }}
{{- if or $policy $isClosedForRestore }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "chronik.name" . }}-ports
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  {{- /* A policy that is closed anyway must stay so after the restore. */}}
  {{- if and $isClosedForRestore (ne $policy "closed") }}
  annotations:
    chronik/closed-for-restore: "true"
  {{- end }}
spec:
  podSelector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "chronik.releaseLabels" . | nindent 14 }}
    {{- if and (eq $policy "open") (not $isClosedForRestore) }}
    # All ports but 5001 and 9291, since `config` may add listeners. Some network plugins ignore ranges.
    - ports:
        - {port: 9092}
        - {port: 9094}
        - {port: 9644}
        - {port: 10000}
        - {port: 1, endPort: 5000}
        - {port: 5002, endPort: 9290}
        - {port: 9292, endPort: 65535}
    {{- end }}
{{- end }}
