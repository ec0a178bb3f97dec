{{/* With meridian.separateStorage, the chart's own context describes the brokers, and a derived one the storage nodes. */}}

{{/* The role of the context's nodes; empty for `all`. */}}
{{- define "meridian.role" -}}
{{ if .Values.meridian.separateStorage }}{{ .Role | default "broker" }}{{ end }}
{{- end }}

{{- define "meridian.stateless" -}}
{{ if eq (include "meridian.role" .) "broker" }}true{{ end }}
{{- end }}

{{- define "meridian.autoscaled" -}}
{{ if and (include "meridian.stateless" .) (.Values.broker.autoscaling).enabled }}true{{ end }}
{{- end }}

{{- define "meridian.replicasMax" -}}
{{ if include "meridian.autoscaled" . }}{{ int .Values.broker.autoscaling.maxReplicas }}{{ else }}{{ int .Values.broker.replicaCount }}{{ end }}
{{- end }}

{{/* Takes a template's name and the chart's context, and renders the template for the storage nodes. */}}
{{- define "meridian.forStorage" -}}
{{- $root := last . }}
{{- $values := deepCopy $root.Values }}
{{- $own := pick $values.bookkeeper "component" "replicaCount" "resources" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
{{- $fixed := dict "component" "bookie" "replicaCount" 3 "service" (dict "type" "ClusterIP" "annotations" dict) }}
{{- range list $fixed $own }}{{ range $key, $value := . }}{{ $_ := set $values.broker $key $value }}{{ end }}{{ end }}
{{- $_ := set $values "meridian" (set (omit $values.meridian "worker") "shards" 1) }}
{{- include (first .) (dict "Role" "storage" "Values" $values "Release" $root.Release "Chart" $root.Chart "Capabilities" $root.Capabilities) }}
{{- end }}

{{/* The same for each pool. */}}
{{- define "meridian.forPools" -}}
{{ include (first .) (last .) }}
{{- if (last .).Values.meridian.separateStorage }}
---
{{ include "meridian.forStorage" . }}
{{- end }}
{{- end }}

{{/* The peer addresses of the context's pods. */}}
{{- define "meridian.peers" -}}
{{- range until (int .Values.broker.replicaCount) }}
- {{ include "meridian.broker" $ }}-{{ . }}.{{ include "meridian.domain" $ }}:{{ int $.Values.broker.ports.peer }}
{{- end }}
{{- end }}
