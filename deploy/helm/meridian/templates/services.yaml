{{- include "meridian.forPools" (list "meridian.services" .) }}
{{- define "meridian.services" -}}
# Gives each pod its name. Nodes need each other's names to become ready, so these exist before.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "meridian.broker" . }}-headless
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.broker.headlessService.annotations | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "meridian.selector" . | nindent 4 }}
  ports:
    {{- range include "meridian.podPorts" . | splitList " " }}
    - {name: {{ . }}, port: {{ get $.Values.broker.ports . | int }}}
    {{- end }}
    {{- range $name, $port := include "meridian.shardPorts" . | fromYaml }}
    - {name: {{ $name }}, port: {{ int $port }}}
    {{- end }}
    - {name: quic, port: {{ int .Values.broker.ports.quic }}, protocol: UDP}
---
# Where clients begin: only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.broker.service.annotations | nindent 4 }}
spec:
  type: {{ .Values.broker.service.type }}
  {{- with .Values.broker.service.clusterIP }}
  clusterIP: {{ . | quote }}
  {{- end }}
  selector: {{- include "meridian.selector" . | nindent 4 }}
  ports:
    {{- if not (include "meridian.witnessIsSplit" .) }}
    {{- include "meridian.servicePorts" . | trim | nindent 4 }}
    {{- end }}
    {{- if include "meridian.witness" . }}
    - {name: quic, port: {{ int .Values.broker.ports.quic }}, protocol: UDP}
    {{- end }}
{{- if include "meridian.witnessIsSplit" . }}
---
# The witness's admin API. The Service above keeps the UDP port, because the regions have registered its address.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "meridian.broker" . }}-http
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
  annotations: {{- omit (.Values.broker.service.annotations | default dict) "external-dns.alpha.kubernetes.io/hostname" | toYaml | nindent 4 }}
spec:
  type: LoadBalancer
  selector: {{- include "meridian.selector" . | nindent 4 }}
  ports: {{- include "meridian.servicePorts" . | trim | nindent 4 }}
{{- end }}
{{ end }}

{{- define "meridian.servicePorts" -}}
{{- range include "meridian.ports" . | splitList " " }}
- {name: {{ . }}, port: {{ get $.Values.broker.ports . | int }}}
{{- end }}
{{- end }}
