{{- include "meridian.forPools" (list "meridian.pdb" .) }}
{{- define "meridian.pdb" -}}
{{- if .Values.broker.pdb.usePolicy }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.broker.pdb.maxUnavailable }}
  selector:
    matchLabels: {{- include "meridian.selector" . | nindent 6 }}
{{- end }}
{{ end }}
