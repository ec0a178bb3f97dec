{{/* A node's volumes by name, each with its mount path, size and storage class, and the value that sets them. */}}
{{- define "meridian.volumes" -}}
{{- $ledgers := merge (dict "value" "bookkeeper.volumes.ledgers") (pick .Values.bookkeeper.volumes.ledgers "size" "storageClassName") }}
{{- $all := dict "data" (merge (dict "path" "/var/lib/meridian") $ledgers) }}
{{- range untilStep 1 (int .Values.meridian.disks) 1 }}
{{- $_ := set $all (printf "disk-%d" .) (merge (dict "path" (printf "/var/lib/meridian-disk-%d" .)) $ledgers) }}
{{- end }}
{{- if (.Values.meridian.metadataVolume).size }}
{{- $own := dict "path" "/var/lib/meridian-metadata" "value" "meridian.metadataVolume" }}
{{- $_ := set $all "metadata" (merge $own .Values.meridian.metadataVolume) }}
{{- end }}
{{- if include "meridian.witness" . }}
{{- $all = dict "data" (merge (dict "path" "/var/lib/meridian" "value" "meridian.witness.volume") .Values.meridian.witness.volume) }}
{{- end }}
{{- if include "meridian.stateless" . }}{{ $all = pick $all "data" }}{{ end }}
{{- toYaml $all }}
{{- end }}

{{/* The section [storage]; empty with one volume. */}}
{{- define "meridian.storage" -}}
{{- $dirs := list "/var/lib/meridian/data/log" }}
{{- range $name, $volume := include "meridian.volumes" . | fromYaml }}
{{- if hasPrefix "disk-" $name }}{{ $dirs = append $dirs (print $volume.path "/log") }}{{ end }}
{{- if eq $name "metadata" }}
metadata_dir: {{ $volume.path }}/meta
{{- end }}
{{- end }}
{{- if rest $dirs }}
log_dirs: {{ toJson $dirs }}
{{- end }}
{{- end }}
