{{- include "meridian.forPools" (list "meridian.externalServices" .) }}
{{- define "meridian.externalServices" -}}
{{- if include "meridian.external" . }}
{{- $access := .Values.meridian.externalAccess }}
{{- $broker := include "meridian.broker" . }}
{{- $hostname := "external-dns.alpha.kubernetes.io/hostname" }}
{{- $ports := include "meridian.externalPorts" . | fromYaml }}
# The bootstrap address of external clients: the usual port numbers, on any ready node.
apiVersion: v1
kind: Service
metadata:
  name: {{ $broker }}-external
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
  annotations: {{- merge (dict $hostname (printf "%s.%s" $broker $access.domain)) ($access.annotations | default dict) | toYaml | nindent 4 }}
spec:
  type: {{ include "meridian.externalType" . }}
  {{- with $access.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector: {{- include "meridian.selector" . | nindent 4 }}
  ports:
    {{- /* MQTT, AMQP and SQL send clients no addresses, so they use their ordinary ports. */}}
    {{- range include "meridian.exposedPorts" . | splitList " " }}
    {{- $port := get $.Values.broker.ports . | int }}
    - {name: {{ . }}, port: {{ $port }}, targetPort: {{ get $ports . | default $port | int }}}
    {{- end }}
{{- range until (include "meridian.replicasMax" . | int) }}
{{- $pod := printf "%s-%d" $broker . }}
---
# The advertised address of one pod. Lookups can name a node before Kubernetes sees that it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  namespace: {{ include "meridian.namespace" $ | quote }}
  labels: {{- include "meridian.labels" $ | nindent 4 }}
  annotations: {{- merge (dict $hostname (printf "%s.%s" $pod $access.domain)) ($access.annotations | default dict) | toYaml | nindent 4 }}
spec:
  type: {{ include "meridian.externalType" $ }}
  {{- with $access.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    {{- include "meridian.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    {{- range $name, $port := $ports }}
    - {name: {{ $name }}, port: {{ int $port }}}
    {{- end }}
{{- if and (include "meridian.externalReplication" $) (not (include "meridian.stateless" $)) }}
{{- $annotations := merge (dict $hostname (printf "%s-quic.%s" $pod $access.domain)) ($access.replication.annotations | default dict) }}
---
# Other regions try each pod's address until they find the gateway. Many load balancers cannot carry both TCP and UDP.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-quic
  namespace: {{ include "meridian.namespace" $ | quote }}
  labels: {{- include "meridian.labels" $ | nindent 4 }}
  annotations: {{- merge $annotations ($access.annotations | default dict) | toYaml | nindent 4 }}
spec:
  type: {{ include "meridian.externalType" $ }}
  {{- with $access.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    {{- include "meridian.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: quic, port: {{ int $.Values.broker.ports.quic }}, protocol: UDP}
{{- end }}
{{- end }}
{{- end }}
{{ end }}
