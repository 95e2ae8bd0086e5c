{{- $name := include "chronik.name" . }}
{{- $domain := include "chronik.domain" . }}
{{- /* With --reuse-values, values that an older chart lacked have no default. */}}
{{- $backup := .Values.backup | default dict }}
{{- $claims := dict "data" .Values.persistence }}
{{- if (.Values.persistence.segments).enabled }}
{{- $_ := set $claims "segments" .Values.persistence.segments }}
{{- end }}
{{- $dnsCacheSeconds := dig "dnsCacheSeconds" 30 .Values.AsMap }}
{{- $nodeTls := include "chronik.nodeTls" . }}
{{- $secrets := dict "secrets" (include "chronik.secretName" .) "tls" .Values.tls.secretName "node-tls" .Values.nodeTls.secretName }}
{{- $_ := set $secrets "generated-tls" (eq $nodeTls "off" | ternary "" (printf "%s-generated-tls" $name)) }}
{{- $_ := set $secrets "backup" $backup.existingSecret }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    chronik/node-tls: {{ quote $nodeTls }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  # No pod is ready without a quorum, so an ordered start would wait forever. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: {{ .Values.persistence.whenScaled }}
  selector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "chronik.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "chronik.pod" . | nindent 6 }}
      {{- with include "chronik.serviceAccountName" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- $selector := dict "matchLabels" (include "chronik.selector" . | fromYaml) }}
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
          {{- if eq .Values.podAntiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $term | nindent 16 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {{- toYaml $selector | nindent 12 }}
      containers:
        - name: chronik
          {{- include "chronik.container" . | nindent 10 }}
          command: [chronik-server, start]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: CHRONIK_NODE_ID
              value: "{ordinal+1}"
            - name: CHRONIK_ADVERTISE_HOST
              value: "{hostname}.{{ $domain }}"
            - name: CHRONIK_DISCOVERY_DNS
              {{- if .Values.nodeTls.secretName }}
              # With SRV records, the certificate needs only the pods' names.
              value: _raft._tcp.{{ $domain }}
              {{- else }}
              value: {{ $domain }}:5001
              {{- end }}
            - name: CHRONIK_DISCOVERY_INITIAL_VOTERS
              # By reference, so that a change restarts no pod.
              valueFrom:
                configMapKeyRef: {name: {{ $name }}-deployed, key: initial-voters, optional: true}
            - name: CHRONIK_REPLICATION_FACTOR
              value: {{ min .Values.replicationFactor .Values.replicas | quote }}
            - name: CHRONIK_AUTO_JOIN
              value: "true"
            - name: CHRONIK_REJOIN_AFTER_REMOVAL
              value: "true"
            - name: CHRONIK_INSTANCE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.uid
            {{- with .Values.maintenanceNode }}
            - name: CHRONIK_MAINTENANCE_NODE
              value: {{ quote . }}
            {{- end }}
            - name: CHRONIK_JOIN_SECRET_FILE
              value: /etc/chronik/secrets/join-secret
            - name: CHRONIK_ADMIN_API_KEY_FILE
              value: /etc/chronik/secrets/admin-api-key
            - name: CHRONIK_DATA_DIR
              value: /var/lib/chronik
            {{- if $claims.segments }}
            - name: CHRONIK_SEGMENT_DIR
              value: /mnt/chronik-segments
            {{- end }}
            - name: CHRONIK_ADMIN_API_PORT
              value: "10000"
            - name: CHRONIK_PROBE_PORT
              value: "9644"
            # For `kubectl exec POD -- chronikctl`.
            - name: CHRONIK_ADMIN_URL
              value: {{ include "chronik.adminScheme" . }}://$(POD_NAME).{{ $domain }}:10000
            {{- if .Values.tls.secretName }}
            - name: CHRONIK_ADMIN_CA_FILE
              value: /etc/chronik/tls/ca.crt
            - name: CHRONIK_ADMIN_TLS_CERT_FILE
              value: /etc/chronik/tls/tls.crt
            - name: CHRONIK_ADMIN_TLS_KEY_FILE
              value: /etc/chronik/tls/tls.key
            {{- end }}
            {{- with .Values.rack.podLabel }}
            - name: CHRONIK_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ . }}']
            {{- end }}
            {{- if $backup.bucket }}
            - name: OBJECT_STORE_BACKEND
              value: {{ $backup.backend | default "s3" }}
            {{- range $key := list "bucket" "prefix" "region" "endpoint" }}
            {{- with get $backup $key }}
            - name: S3_{{ upper $key }}
              value: {{ quote . }}
            {{- end }}
            {{- end }}
            {{- if $backup.existingSecret }}
            - name: S3_ACCESS_KEY_FILE
              value: /etc/chronik/backup/access-key
            - name: S3_SECRET_KEY_FILE
              value: /etc/chronik/backup/secret-key
            {{- end }}
            {{- else if omit $backup "backend" | values | compact }}
            {{- fail "backup.bucket must be set, or nothing is archived" }}
            {{- end }}
            {{- with include "chronik.config" . | trim }}
            - name: CHRONIK_CONFIG_TOML
              value: |
                {{- . | nindent 16 }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            - {name: wal, containerPort: 9291}
            - {name: raft, containerPort: 5001}
            - {name: admin, containerPort: 10000}
            - {name: probe, containerPort: 9644}
          {{- if not .Values.maintenanceNode }}
          # No startup probe: this port answers from the start of the process, also during a long WAL replay.
          livenessProbe:
            httpGet: {path: /admin/live, port: probe}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          readinessProbe:
            # Unlike minReadySeconds, this also delays the next eviction.
            initialDelaySeconds: {{ $dnsCacheSeconds }}
            httpGet: {path: /admin/ready, port: probe}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/chronik}
            {{- if $claims.segments }}
            - {name: segments, mountPath: /mnt/chronik-segments}
            {{- end }}
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - {name: {{ $volume }}, mountPath: /etc/chronik/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret:
            secretName: {{ quote $secret }}
            defaultMode: 288 # 0440
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    {{- range $volume, $claim := $claims }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ $volume }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $claim.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ required (printf "the volume %s needs a size" $volume) $claim.size }}
    {{- end }}
