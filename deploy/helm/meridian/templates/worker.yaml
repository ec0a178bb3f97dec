{{- $worker := .Values.meridian.worker }}
{{- /* Absent after `helm upgrade --reuse-values` from a chart without workers. */}}
{{- if ($worker).enabled }}
{{- $ports := .Values.broker.ports }}
{{- $host := printf "%s.%s.svc.%s" (include "meridian.broker" .) (include "meridian.namespace" .) .Values.clusterDomain }}
{{- $selector := set (include "meridian.selector" . | fromYaml) "component" "worker" }}
{{- $labels := merge (dict) $selector .Values.labels }}
{{- $secrets := dict }}
{{- if .Values.auth.authentication.enabled }}
{{- $name := $worker.tokenSecret | default (printf "%s-token-%s" .Release.Name .Values.auth.superUsers.client) }}
{{- $_ := set $secrets "token" (dict "secretName" $name "items" (list (dict "key" "TOKEN" "path" "token"))) }}
{{- end }}
{{- if and (include "meridian.tls" .) $worker.caKey }}
{{- $name := printf "%s-%s" .Release.Name .Values.tls.broker.cert_name }}
{{- $_ := set $secrets "tls" (dict "secretName" $name "items" (list (dict "key" $worker.caKey "path" "ca.crt"))) }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "meridian.fullname" . }}-worker
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  replicas: {{ dig "replicaCount" 2 $worker | int }}
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- toYaml (merge (dict) $labels ($worker.podLabels | default dict)) | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "meridian.podSecurity" . | nindent 8 }}
      {{- range $key, $value := pick $worker "nodeSelector" "serviceAccountName" "tolerations" "topologySpreadConstraints" }}
      {{- with $value }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- with .Values.images.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . | quote }}
        {{- end }}
      {{- end }}
      containers:
        - name: worker
          image: {{ $worker.image | default (include "meridian.image" .) | quote }}
          imagePullPolicy: {{ .Values.images.broker.pullPolicy | default .Values.defaultPullPolicy }}
          command: [/usr/bin/meridian-worker]
          args:
            - run
            - --data=/var/lib/meridian/worker
            {{- if include "meridian.tls" . }}
            - --admin-url=https://{{ $host }}:{{ int $ports.https }}
            - --service-url=pulsar+ssl://{{ $host }}:{{ int $ports.pulsarssl }}
            {{- else }}
            - --admin-url=http://{{ $host }}:{{ int $ports.http }}
            - --service-url=pulsar://{{ $host }}:{{ int $ports.pulsar }}
            {{- end }}
            {{- if $secrets.token }}
            - --auth-token=/etc/meridian/token/token
            {{- end }}
            {{- if $secrets.tls }}
            - --tls-trust-certs=/etc/meridian/tls/ca.crt
            {{- end }}
            {{- range $worker.allowHosts }}
            - {{ print "--allow-host=" . | quote }}
            {{- end }}
            {{- range $key, $flag := dict "location" "--tables=" "endpoint" "--tables-endpoint=" "region" "--tables-region=" }}
            {{- with get ($worker.tables | default dict) $key }}
            - {{ print $flag . | quote }}
            {{- end }}
            {{- end }}
            {{- range $worker.extraArgs }}
            - {{ include "meridian.text" . | quote }}
            {{- end }}
          env:
            # Read-only, so that without --tables no table is written to the cache and lost with the pod.
            - {name: MERIDIAN_TABLES, value: /set-meridian.worker.tables.location}
          {{- with ($worker.tables).credentialsSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          resources: {{- toYaml $worker.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cache, mountPath: /var/lib/meridian}
            {{- range $name, $_ := $secrets }}
            - {name: {{ $name }}, mountPath: /etc/meridian/{{ $name }}, readOnly: true}
            {{- end }}
            {{- with $worker.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: cache
          emptyDir: {}
        {{- range $name, $secret := $secrets }}
        - name: {{ $name }}
          secret: {{ set $secret "defaultMode" 288 | toJson }}
        {{- end }}
        {{- with $worker.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
