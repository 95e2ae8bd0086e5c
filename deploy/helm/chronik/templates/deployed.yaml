# A hook runs before this object is updated, so it reads the values of the running revision.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chronik.name" . }}-deployed
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
data:
  replicas: {{ quote .Values.replicas }}
  node-tls: {{ include "chronik.nodeTls" . | quote }}
