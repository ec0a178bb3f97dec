{{- include "meridian.forPools" (list "meridian.configmap" .) }}
{{- define "meridian.configmap" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
  {{- if include "meridian.autoShards" . }}
  annotations:
    meridian/auto-shards: "true"
  {{- end }}
data:
  meridian.toml: |
    {{- include "meridian.toml" . | trim | nindent 4 }}
  {{- if not (include "meridian.witness" .) }}
  broker.conf: |
    {{- include "meridian.brokerConf" . | trim | nindent 4 }}
  {{- end }}
{{ end }}
