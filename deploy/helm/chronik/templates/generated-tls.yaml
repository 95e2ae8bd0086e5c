{{- if ne (include "chronik.nodeTls" .) "off" }}
{{- $name := printf "%s-generated-tls" (include "chronik.name" .) }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
{{- if not $data }}
{{- $domain := include "chronik.domain" . }}
{{- /* The CA's key is discarded, so that it can sign nothing else. */}}
{{- $ca := genCA "Chronik nodes" 3650 }}
{{- $certificate := genSignedCert "Chronik node" nil (list $domain (printf "*.%s" $domain)) 3650 $ca }}
{{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $certificate.Cert) "tls.key" (b64enc $certificate.Key) }}
{{- end }}
{{- $trusted := get $data "ca.crt" | b64dec }}
{{- with .Values.nodeTls.secretName }}
{{- $own := lookup "v1" "Secret" $.Release.Namespace . | dig "data" "ca.crt" "" }}
{{- $trusted = required (printf "create the Secret %s with the key ca.crt before this upgrade" .) $own | b64dec | print $trusted }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    # Pods still need it while a revision without it is rolled out.
    helm.sh/resource-policy: keep
type: Opaque
data:
  {{- pick $data "ca.crt" "tls.crt" "tls.key" | toYaml | nindent 2 }}
  trusted.crt: {{ b64enc $trusted }}
{{- end }}
