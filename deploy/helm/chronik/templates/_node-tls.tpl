{{/*
The stage of the generated certificate between nodes. Pods of neighbouring stages can talk to each other:

  off -> optional -> required -> replacing -> off

While it is `replacing`, pods have the certificate of nodeTls.secretName and trust both CAs. A running cluster advances by one stage
per upgrade, and only if all its pods are current and ready and the upgrade does not scale it.
*/}}
{{- define "chronik.nodeTlsStage" -}}
{{- $name := include "chronik.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $current := lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- $previous := dig "metadata" "annotations" "chronik/node-tls" "off" $current -}}
{{- if not $current -}}
{{- /* The StatefulSet is deleted without its pods when the volumes grow. */ -}}
{{- $previous = lookup "v1" "ConfigMap" $namespace (printf "%s-deployed" $name) | dig "data" "node-tls" "off" -}}
{{- end -}}

{{- $isSettled := eq (dig "metadata" "generation" -1 $current | int) (dig "status" "observedGeneration" 0 $current | int) -}}
{{- range $count := list "replicas" "readyReplicas" "updatedReplicas" -}}
{{- $isSettled = and $isSettled (eq (dig "status" $count 0 $current | int) (int $.Values.replicas)) -}}
{{- end -}}
{{- $ownSettings := "node_tls|tls_enabled" -}}
{{- $hadTls := dig "spec" "template" "" $current | toJson | regexMatch $ownSettings -}}
{{- /* Even an empty list is a result. `helm template` gets none, and would generate another CA each time. */ -}}
{{- $canLookUp := lookup "v1" "Secret" $namespace "" -}}
{{- $goal := .Values.nodeTls.required | ternary "required" "optional" -}}

{{- if .Values.nodeTls.secretName -}}
{{- or (eq $previous "off") (and (eq $previous "replacing") $isSettled) | ternary "off" "replacing" -}}
{{- else if or (not $canLookUp) (not (dig "generate" true .Values.nodeTls)) (regexMatch $ownSettings .Values.config) -}}
{{- if eq $previous "required" -}}
{{- fail "the running nodes require the generated certificate; upgrade with nodeTls.required=false first" -}}
{{- end -}}
off
{{- else if or (eq $previous "required") (not (lookup "v1" "Service" $namespace (printf "%s-headless" $name))) -}}
{{- $goal -}}
{{- else if eq $previous "optional" -}}
{{- $isSettled | ternary $goal "optional" -}}
{{- else -}}
{{- and $isSettled (not $hadTls) | ternary "optional" "off" -}}
{{- end -}}
{{- end }}

{{/* The stage, determined once, because the cluster can change between two lookups. */}}
{{- define "chronik.nodeTls" -}}
{{- if not (hasKey .Release (print .Chart.Name ".nodeTls")) -}}
{{- $_ := include "chronik.nodeTlsStage" . | set .Release (print .Chart.Name ".nodeTls") -}}
{{- end -}}
{{- get .Release (print .Chart.Name ".nodeTls") -}}
{{- end }}

{{/* The table [node_tls], if nodes use TLS. Fails for values with which the nodes would exit for lack of it. */}}
{{- define "chronik.nodeTlsConfig" -}}
{{- $stage := include "chronik.nodeTls" . -}}
{{- $isOwn := not (empty .Values.nodeTls.secretName) -}}
{{- if or $isOwn (ne $stage "off") }}
{{- $folder := $isOwn | ternary "node-tls" "generated-tls" }}
[node_tls]
cert_file = "/etc/chronik/{{ $folder }}/tls.crt"
key_file = "/etc/chronik/{{ $folder }}/tls.key"
ca_file = "/etc/chronik/{{ eq $stage "off" | ternary "node-tls/ca.crt" "generated-tls/trusted.crt" }}"
required = {{ $isOwn | ternary .Values.nodeTls.required (eq $stage "required") }}
{{- else if or .Values.sasl.enabled .Values.acl.enabled }}
{{- $hasOwnChoice := regexMatch `(?m)^[^#\n]*(node_tls|(tls_enabled|insecure)\s*=\s*true)` .Values.config }}
{{- range .Values.extraEnv }}{{ if eq .name "CHRONIK_INSECURE" }}{{ $hasOwnChoice = true }}{{ end }}{{ end }}
{{- if not $hasOwnChoice }}
{{- fail "the ports between nodes would bypass SASL and ACLs, so no node would start; set nodeTls.secretName, or let `helm upgrade` generate a certificate, which needs nodeTls.generate, ready pods and unchanged replicas; if a NetworkPolicy closes ports 5001 and 9291, you can put `insecure = true` into config instead" }}
{{- end }}
{{- end }}
{{- end }}
