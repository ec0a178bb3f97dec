{{/* Names and labels, formed as in Pulsar's chart. */}}

{{- define "meridian.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{- define "meridian.fullname" -}}
{{- $name := include "meridian.name" . -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name)) }}
{{- end }}

{{/* The value is absent after `helm upgrade --reuse-values` from a chart without a witness. */}}
{{- define "meridian.witness" -}}
{{ if (.Values.meridian.witness).enabled }}true{{ end }}
{{- end }}

{{- define "meridian.component" -}}
{{ if include "meridian.witness" . }}witness{{ else }}{{ .Values.broker.component }}{{ end }}
{{- end }}

{{- define "meridian.broker" -}}
{{ include "meridian.fullname" . }}-{{ include "meridian.component" . }}
{{- end }}

{{- define "meridian.replicas" -}}
{{ if include "meridian.witness" . }}1{{ else }}{{ int .Values.broker.replicaCount }}{{ end }}
{{- end }}

{{- define "meridian.witnessHost" -}}
{{ .Values.meridian.witness.advertised | default (printf "%s.%s.svc.%s" (include "meridian.broker" .) (include "meridian.namespace" .) .Values.clusterDomain) }}
{{- end }}

{{- define "meridian.namespace" -}}
{{ .Values.namespace | default .Release.Namespace }}
{{- end }}

{{- define "meridian.region" -}}
{{ .Values.clusterName | default (include "meridian.fullname" .) }}
{{- end }}

{{/* What follows a pod's name in the name that it keeps wherever it runs. */}}
{{- define "meridian.domain" -}}
{{ include "meridian.broker" . }}-headless.{{ include "meridian.namespace" . }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "meridian.identity" -}}
{{ .Values.meridian.identitySecret | default (printf "%s-identity" (include "meridian.fullname" .)) }}
{{- end }}

{{- define "meridian.tls" -}}
{{ if and .Values.tls.enabled .Values.tls.broker.enabled }}true{{ end }}
{{- end }}

{{- define "meridian.jwt" -}}
{{ if and .Values.auth.authentication.enabled .Values.auth.authentication.jwt.enabled }}true{{ end }}
{{- end }}

{{- define "meridian.selector" -}}
app: {{ include "meridian.name" . | quote }}
release: {{ .Release.Name | quote }}
component: {{ include "meridian.component" . | quote }}
{{- end }}

{{/* No label `cluster`: every series has its own. */}}
{{- define "meridian.labels" -}}
{{- $own := include "meridian.selector" . | fromYaml }}
{{- with include "meridian.role" . }}{{ $_ := set $own "meridian/role" . }}{{ end -}}
{{ merge $own .Values.labels | toYaml }}
{{- end }}

{{- define "meridian.ports" -}}
{{- $names := list "pulsar" "http" -}}
{{- if include "meridian.tls" . }}{{ $names = concat $names (list "pulsarssl" "https") }}{{ end -}}
{{- range list "kafka" "kafkassl" "mqtt" "mqttssl" "amqp" "amqpssl" "sql" "sqlssl" "rabbitmq" "rabbitmqssl" -}}
{{- if int (get $.Values.broker.ports .) }}{{ $names = append $names . }}{{ end -}}
{{- end -}}
{{- if include "meridian.witness" . }}{{ $names = ternary (list "http") (list "http" "https") (empty (include "meridian.tls" .)) }}{{ end -}}
{{ join " " $names }}
{{- end }}

{{/* Those, and the port for the other nodes of a region. */}}
{{- define "meridian.podPorts" -}}
{{ include "meridian.ports" . }}{{ if not (include "meridian.witness" .) }} peer{{ end }}
{{- end }}

{{/* The ports of the shards after the first, by name. Clients reach them through the pods' own names. */}}
{{- define "meridian.shardPorts" -}}
{{- $open := include "meridian.ports" . | splitList " " }}
{{- range $shard := untilStep 1 (int (include "meridian.shards" .)) 1 }}
{{- range $offset, $name := list "pulsar" "pulsarssl" "kafka" "kafkassl" }}
{{- if has $name $open }}
{{ $name }}-{{ $shard }}: {{ add ($.Values.broker.ports.shardBase | default 6700) (mul 4 (sub $shard 1)) $offset }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* A Kubernetes quantity in bytes, since the API server rewrites 1024Gi as 1Ti. Empty for a form that is not handled. */}}
{{- define "meridian.bytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $text := include "meridian.text" . }}
{{- $number := regexFind "^[0-9.]+" $text }}
{{- with get $units (trimPrefix $number $text) }}{{ mulf $number . | int64 }}{{ end }}
{{- end }}

{{- define "meridian.image" -}}
{{- $image := .Values.images.broker -}}
{{ $image.repository | default .Values.defaultPulsarImageRepository }}:{{ $image.tag | default .Values.defaultPulsarImageTag | default .Chart.AppVersion | include "meridian.text" }}
{{- end }}

{{- define "meridian.podSecurity" -}}
{{- $user := dict "runAsNonRoot" true "runAsUser" 10000 "runAsGroup" 10000 "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{ mergeOverwrite $user .Values.broker.securityContext | toYaml }}
{{- end }}
