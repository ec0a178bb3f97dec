{{- if include "meridian.autoscaled" . }}
{{- $scaling := .Values.broker.autoscaling }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: {{ include "meridian.broker" . }}}
  minReplicas: {{ int $scaling.minReplicas }}
  maxReplicas: {{ int $scaling.maxReplicas }}
  {{- range $key, $value := pick $scaling "metrics" "behavior" }}
  {{- with $value }}
  {{ $key }}: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
{{- end }}
