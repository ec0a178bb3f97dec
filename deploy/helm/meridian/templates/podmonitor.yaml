{{- include "meridian.forPools" (list "meridian.podmonitor" .) }}
{{- define "meridian.podmonitor" -}}
{{- if and .Values.broker.podMonitor.enabled (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1") }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- mergeOverwrite (include "meridian.labels" . | fromYaml) .Values.podMonitor.customLabels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "meridian.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      {{- with .Values.broker.podMonitor.tokenSecret }}
      authorization:
        credentials: {name: {{ quote . }}, key: TOKEN}
      {{- end }}
      interval: {{ .Values.broker.podMonitor.interval }}
      scrapeTimeout: {{ .Values.broker.podMonitor.scrapeTimeout }}
      # The label `namespace` of a series is Pulsar's.
      honorLabels: true
      relabelings:
        - {action: replace, targetLabel: job, replacement: broker}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        - {action: replace, targetLabel: kubernetes_pod_name, sourceLabels: [__meta_kubernetes_pod_name]}
        - {action: replace, targetLabel: kubernetes_namespace, sourceLabels: [__meta_kubernetes_namespace]}
        # Or the series of a whole tenant would get the pod's.
        - {action: labeldrop, regex: namespace}
      {{- with .Values.broker.podMonitor.metricRelabelings }}
      metricRelabelings: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if (.Values.meridian.worker).enabled }}
    - port: http
      path: /metrics/functions
      {{- with .Values.broker.podMonitor.tokenSecret }}
      authorization:
        credentials: {name: {{ quote . }}, key: TOKEN}
      {{- end }}
      interval: {{ .Values.broker.podMonitor.interval }}
      scrapeTimeout: {{ .Values.broker.podMonitor.scrapeTimeout }}
      honorLabels: true
      relabelings:
        # Every node reports the whole region, so one is enough.
        - {action: keep, regex: .*-0, sourceLabels: [__meta_kubernetes_pod_name]}
        - {action: replace, targetLabel: job, replacement: functions}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
    {{- end }}
{{- end }}
{{ end }}
