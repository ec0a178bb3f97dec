{{/* The listener `external`, for clients and regions outside the Kubernetes cluster. */}}

{{/* The value is absent after `helm upgrade --reuse-values` from a chart without external access. */}}
{{- define "meridian.external" -}}
{{ if (.Values.meridian.externalAccess).enabled }}true{{ end }}
{{- end }}

{{- define "meridian.externalReplication" -}}
{{ if ((.Values.meridian.externalAccess).replication).enabled }}true{{ end }}
{{- end }}

{{- define "meridian.externalType" -}}
{{ .Values.meridian.externalAccess.type | default "LoadBalancer" }}
{{- end }}

{{/* Many load balancers cannot carry both TCP and UDP, so such a witness has a Service for each. */}}
{{- define "meridian.witnessIsSplit" -}}
{{ if and (include "meridian.witness" .) (eq .Values.broker.service.type "LoadBalancer") }}true{{ end }}
{{- end }}

{{/* The names in broker.ports that are exposed. With TLS, no plaintext port is. */}}
{{- define "meridian.exposedPorts" -}}
{{- $names := list }}
{{- range include "meridian.ports" . | splitList " " }}
{{- if eq (or (eq . "https") (hasSuffix "ssl" .)) (not (empty (include "meridian.tls" $))) }}{{ $names = append $names . }}{{ end }}
{{- end -}}
{{ join " " $names }}
{{- end }}

{{/* The listener's entries, by name in broker.ports. Each block has room for 64 shards, so a new shard count moves no port. */}}
{{- define "meridian.externalEntries" -}}
{{- $shards := int (include "meridian.shards" .) }}
{{- $all := dict }}
{{- $_ := set $all "pulsar" (dict "scheme" "pulsar" "port" 7000 "count" $shards) }}
{{- $_ := set $all "pulsarssl" (dict "scheme" "pulsar+ssl" "port" 7100 "count" $shards) }}
{{- $_ := set $all "kafka" (dict "scheme" "kafka" "port" 7200 "count" $shards) }}
{{- $_ := set $all "kafkassl" (dict "scheme" "kafka+ssl" "port" 7300 "count" $shards) }}
{{- $_ := set $all "http" (dict "scheme" "http" "port" 7400 "count" 1) }}
{{- $_ := set $all "https" (dict "scheme" "https" "port" 7401 "count" 1) }}
{{- range $name := include "meridian.exposedPorts" . | splitList " " }}
{{- with get $all $name }}
{{ $name }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* Every port of the listener, named like the ordinary port of the same protocol and shard. */}}
{{- define "meridian.externalPorts" -}}
{{- range $name, $entry := include "meridian.externalEntries" . | fromYaml }}
{{- range $shard := until (int $entry.count) }}
{{ $name }}{{ if $shard }}-{{ $shard }}{{ end }}: {{ add $entry.port $shard }}
{{- end }}
{{- end }}
{{- end }}

{{/* Arguments instead of settings in the shared file, because Kubernetes expands $(POD_NAME) only there. */}}
{{- define "meridian.externalArgs" -}}
{{- $bind := (.Values.meridian.config.server).bind | default "0.0.0.0" }}
{{- if contains ":" $bind }}{{ $bind = printf "[%s]" $bind }}{{ end }}
{{- $hosts := dict "advertised-listeners" (print "$(POD_NAME)." .Values.meridian.externalAccess.domain) "bind-addresses" $bind }}
{{- range $flag, $host := $hosts }}
{{- $entries := list }}
{{- range include "meridian.externalEntries" $ | fromYaml }}
{{- $entries = append $entries (printf "external:%s://%s:%d" .scheme $host (int .port)) }}
{{- end }}
{{- /* Brokers without storage need it too: any node that starts writes the region's addresses. */}}
{{- if and (eq $flag "advertised-listeners") (include "meridian.externalReplication" $) }}
{{- $quic := printf "external:quic://$(POD_NAME)-quic.%s:%d" $.Values.meridian.externalAccess.domain (int $.Values.broker.ports.quic) }}
{{- $entries = append $entries $quic }}
{{- end }}
- {{ printf "--%s=%s" $flag (join "," $entries) | quote }}
{{- end }}
{{- end }}
