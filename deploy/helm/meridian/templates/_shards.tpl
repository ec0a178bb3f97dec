{{/* The chart resolves `auto` itself, because pods and Services declare each shard's ports. */}}

{{/* Whether the count follows the pod's resources. Without a value, only a release that was installed that way does. */}}
{{- define "meridian.autoShards" -}}
{{- $namespace := include "meridian.namespace" . }}
{{- $identity := .Values.meridian.identitySecret }}
{{- if include "meridian.witness" . }}
{{- else if not (kindIs "invalid" .Values.meridian.shards) }}
{{- if eq (toString .Values.meridian.shards) "auto" }}true{{ end }}
{{- else if .Release.IsUpgrade }}
{{- lookup "v1" "ConfigMap" $namespace (include "meridian.broker" .) | dig "metadata" "annotations" "meridian/auto-shards" "" }}
{{- /* `helm template` and Argo CD render an upgrade as an install. They name an identity Secret, and cannot look it up. */}}
{{- else if not $identity }}true
{{- else if lookup "v1" "Secret" $namespace $identity }}true
{{- end }}
{{- end }}

{{/* The server's rule: half the cores, with 256 MiB for each shard in nine tenths of the memory. */}}
{{- define "meridian.shards" -}}
{{- if include "meridian.autoShards" . }}
{{- $resources := .Values.broker.resources | default dict }}
{{- $cpu := ($resources.limits).cpu | default ($resources.requests).cpu | default 1 | toString }}
{{- $count := divf (trimSuffix "m" $cpu) (ternary 2000 2 (hasSuffix "m" $cpu)) | int }}
{{- with ($resources.limits).memory | default ($resources.requests).memory | include "meridian.bytes" | int64 }}
{{- $count = min $count (div (mul . 9) 2684354560) }}
{{- end }}
{{- $count | min 64 | max 1 }}
{{- else }}
{{- int .Values.meridian.shards | max 1 }}
{{- end }}
{{- end }}
