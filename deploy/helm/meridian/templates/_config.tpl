{{/* The two files that all nodes share. */}}

{{/* Helm holds numbers of a values file as floats, and would print 5242880 as 5.24288e+06. */}}
{{- define "meridian.text" -}}
{{- if kindIs "slice" . }}
{{- range $index, $item := without . nil }}{{ if $index }},{{ end }}{{ include "meridian.text" $item }}{{ end }}
{{- else if kindIs "string" . }}{{ trim . | replace "\n" " " }}{{ else }}{{ toJson . }}{{ end -}}
{{- end }}

{{- define "meridian.toml" -}}
{{- $ports := .Values.broker.ports }}
{{- $server := dict "data" "/var/lib/meridian/data" "region" (include "meridian.region" .) "bind" "0.0.0.0" }}
{{- $_ := merge $server (dict "pulsar_port" $ports.pulsar "http_port" $ports.http "quic_port" $ports.quic) }}
{{- if .Values.meridian.insecure }}{{ $_ := set $server "insecure" true }}{{ end }}
{{- with .Values.meridian.regionNumber }}{{ $_ := set $server "region_number" . }}{{ end }}
{{- /* The identity is read-only, so a region on empty volumes cannot know that another region has the data of this namespace. */}}
{{- if include "meridian.externalReplication" . }}{{ $_ := set $server "create_public_default" false }}{{ end }}
{{- $node := dict "identity" "/etc/meridian/identity" "peer_port" $ports.peer }}
{{- with include "meridian.role" . }}{{ $_ := set $node "role" . }}{{ end }}
{{- if include "meridian.stateless" . }}
{{- $_ := set $node "join" (include "meridian.forStorage" (list "meridian.peers" .) | fromYamlArray) }}
{{- else if gt (int .Values.broker.replicaCount) 1 }}
{{- /* Every pod is listed: one that comes later finds the others to be members, and joins them. */}}
{{- $_ := set $node "founders" (include "meridian.peers" . | fromYamlArray) }}
{{- end }}
{{- $all := dict "server" $server "node" $node }}
{{- /* Keeps scrapes small. meridian.config.metrics.max_series overrides it. */}}
{{- $_ := set $all "metrics" (dict "max_series" 10000) }}
{{- /* Defaults are left out, because older images refuse these settings. */}}
{{- if gt (int (include "meridian.shards" .)) 1 }}
{{- $_ := set $all "resources" (dict "shards" (int (include "meridian.shards" .))) }}
{{- $_ := set $server "shard_port_base" ($ports.shardBase | default 6700) }}
{{- end }}
{{- with include "meridian.storage" . | fromYaml }}{{ $_ := set $all "storage" . }}{{ end }}
{{- if include "meridian.tls" . }}
{{- $files := dict "certificate_file" "/etc/meridian/tls/tls.crt" "key_file" "/etc/meridian/tls/tls.key" }}
{{- $_ := set $all "tls" (merge $files (dict "pulsar_port" $ports.pulsarssl "https_port" $ports.https)) }}
{{- end }}
{{- range $name := list "kafka" "mqtt" "amqp" "sql" "rabbitmq" }}
{{- $key := print (replace "rabbitmq" "rabbitmq_api" $name) "_port" }}
{{- with int (get $ports $name) }}{{ $_ := set $server $key . }}{{ end }}
{{- with int (get $ports (print $name "ssl")) }}
{{- if not $all.tls }}
{{- fail (printf "broker.ports.%sssl needs TLS: set tls.enabled and tls.broker.enabled, or use broker.ports.%s" $name $name) }}
{{- end }}
{{- $_ := set $all.tls $key . }}
{{- end }}
{{- end }}
{{- $store := .Values.broker.storageOffload | default dict }}
{{- if $store.driver }}
{{- $offload := dict "driver" $store.driver "bucket" $store.bucket "deletion_lag_ms" $store.managedLedgerOffloadDeletionLagMs }}
{{- $_ := set $offload "threshold_bytes" $store.managedLedgerOffloadAutoTriggerSizeThresholdBytes }}
{{- $_ := set $offload "threshold_seconds" $store.managedLedgerOffloadThresholdInSeconds }}
{{- range $key, $value := pick $store "region" "endpoint" }}{{ if $value }}{{ $_ := set $offload $key $value }}{{ end }}{{ end }}
{{- if $store.gcsServiceAccountSecret }}{{ $_ := set $offload "gcs_key_file" "/etc/meridian/offload/key.json" }}{{ end }}
{{- $_ := set $all "offload" $offload }}
{{- end }}
{{- if include "meridian.witness" . }}
{{- $tls := $all.tls }}
{{- $all = dict "server" (pick $server "data" "region" "region_number" "bind" "insecure" "http_port" "quic_port") }}
{{- with $tls }}{{ $_ := set $all "tls" (pick . "certificate_file" "key_file" "https_port") }}{{ end }}
{{- with include "meridian.witnessAuth" . | fromYaml }}{{ $_ := set $all "auth" . }}{{ end }}
{{- end }}
{{- range $section, $settings := mergeOverwrite $all .Values.meridian.config }}
[{{ $section }}]
{{- range $key, $value := $settings }}
{{- /* TOML has no null. */}}
{{- if kindIs "slice" $value }}
{{ $key }} = {{ without $value nil | toJson }}
{{- else if not (kindIs "invalid" $value) }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* A witness reads no broker.conf, so it gets the same settings as the section [auth]. */}}
{{- define "meridian.witnessAuth" -}}
{{- $auth := .Values.auth }}
{{- if $auth.authentication.enabled }}
authentication_enabled: true
authorization_enabled: {{ $auth.authorization.enabled }}
super_user_roles: {{ values $auth.superUsers | compact | sortAlpha | toJson }}
{{- if include "meridian.jwt" . }}
{{ ternary "token_secret_key" "token_public_key" $auth.authentication.jwt.usingSecretKey }}: file:///etc/meridian/token/key
{{- end }}
{{- if $auth.authentication.openid.enabled }}
{{- range $key, $value := omit $auth.authentication.openid "enabled" }}
openid_{{ trimPrefix "openID" $key | trimSuffix "Path" | snakecase }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "meridian.brokerConf" -}}
{{- $auth := .Values.auth }}
{{- $all := dict }}
{{- if $auth.authentication.enabled }}
{{- $_ := set $all "authenticationEnabled" true }}
{{- $_ := set $all "authorizationEnabled" $auth.authorization.enabled }}
{{- $_ := set $all "superUserRoles" (values $auth.superUsers | compact | sortAlpha) }}
{{- if include "meridian.jwt" . }}
{{- $_ := set $all (ternary "tokenSecretKey" "tokenPublicKey" $auth.authentication.jwt.usingSecretKey) "file:///etc/meridian/token/key" }}
{{- end }}
{{- if $auth.authentication.openid.enabled }}{{ $_ := merge $all (omit $auth.authentication.openid "enabled") }}{{ end }}
{{- end }}
{{- /* An older image ignores an unknown key here, and would refuse it in the TOML file. */}}
{{- with int (include "meridian.stopWaitSeconds" .) }}{{ $_ := set $all "meridianStopWaitSeconds" . }}{{ end }}
{{- if include "meridian.drainsOnScaleDown" . }}{{ $_ := set $all "meridianKubernetesDir" "/etc/meridian/kubernetes" }}{{ end }}
{{- range $key, $value := omit .Values.broker.configData "PULSAR_MEM" "PULSAR_GC" "PULSAR_EXTRA_OPTS" }}
{{- $_ := set $all (trimPrefix "PULSAR_PREFIX_" $key) $value }}
{{- end }}
{{- range $key, $value := $all }}
{{- if not (kindIs "invalid" $value) }}
{{ $key }}={{ include "meridian.text" $value }}
{{- end }}
{{- end }}
{{- end }}
