{{- $name := include "chronik.name" . }}
# Gives each pod its name. Nodes must find each other before they can be ready, and operators must reach
# a cluster in which no node is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "chronik.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: wal, port: 9291, targetPort: wal}
    - {name: raft, port: 5001, targetPort: raft}
    - {name: admin, port: 10000, targetPort: admin}
---
# The bootstrap address of clients: any ready pod.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
spec:
  selector: {{- include "chronik.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: admin, port: 10000, targetPort: admin}
{{- if .Values.external.enabled }}
{{- range $ordinal := until (int .Values.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-external-{{ $ordinal }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "chronik.labels" $ | nindent 4 }}
  {{- with $.Values.external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ quote $key }}: {{ replace "{ordinal}" (toString $ordinal) $value | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $.Values.external.type }}
  # A node can lead some partitions while it catches up on others.
  publishNotReadyAddresses: true
  selector:
    {{- include "chronik.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $ordinal }}
  ports:
    - name: external
      port: 9094
      targetPort: external
      {{- if eq $.Values.external.type "NodePort" }}
      nodePort: {{ add $.Values.external.firstNodePort $ordinal }}
      {{- end }}
{{- end }}
{{- end }}
