{{- $name := include "chronik.name" . }}
{{- $wasFormed := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-deployed" $name) | dig "data" "formed" "" | eq "true" }}
{{- $readyPods := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "status" "readyReplicas" 0 | int }}
{{- $isFormed := or $wasFormed (gt $readyPods 0) -}}
# A hook runs before this object is updated, so it reads the values of the running revision.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-deployed
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
data:
  replicas: {{ quote .Values.replicas }}
  node-tls: {{ include "chronik.nodeTls" . | quote }}
  formed: {{ quote $isFormed }}
  # A new cluster needs an empty volume in every pod, so none forms beside a pod that has data and is missing from DNS.
  initial-voters: {{ or $isFormed (eq (int .Values.initialVoters) 0) | ternary 0 .Values.replicas | quote }}
