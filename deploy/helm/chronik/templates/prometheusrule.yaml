{{- if (.Values.prometheusRule).enabled }}
{{- $name := include "chronik.name" . }}
{{- /* Without these labels of the ServiceMonitor's targets, a healthy release would hide one that is down. */}}
{{- $scope := dict "namespace" .Release.Namespace "service" (printf "%s-headless" $name) }}
{{- $matchers := printf "namespace=%q,service=%q" $scope.namespace $scope.service }}
{{- $alerts := .Files.Get "alerts.yml" | fromYaml }}
{{- range $rule := (first $alerts.groups).rules }}
{{- $scoped := regexReplaceAll `\b(chronik_\w+|up)\b` $rule.expr (printf "${1}{%s}" $matchers) | replace "}{" "," }}
{{- $_ := set $rule "expr" $scoped }}
{{- $_ := merge $rule.labels $scope }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (include "chronik.labels" . | fromYaml) (.Values.prometheusRule.labels | default dict) | toYaml | nindent 4 }}
spec: {{- toYaml $alerts | nindent 2 }}
{{- end }}
