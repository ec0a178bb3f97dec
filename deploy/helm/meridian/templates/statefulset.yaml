{{- include "meridian.forPools" (list "meridian.statefulset" .) }}
{{- define "meridian.statefulset" -}}
{{- $broker := .Values.broker }}
{{- $store := $broker.storageOffload | default dict }}
{{- $image := .Values.images.broker }}
{{- $volumes := include "meridian.volumes" . | fromYaml }}
{{- $isPersistent := and .Values.volumes.persistence (not (include "meridian.stateless" .)) }}
{{- $witness := include "meridian.witness" . }}
{{- if $witness }}{{ $store = dict }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
  annotations: {{- toYaml $broker.appAnnotations | nindent 4 }}
spec:
  serviceName: {{ include "meridian.broker" . }}-headless
  {{- if not (include "meridian.autoscaled" .) }}
  replicas: {{ include "meridian.replicas" . }}
  {{- end }}
  # No node is ready without the others: one after the other they would never start.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int $broker.minReadySeconds }}
  updateStrategy: {{- toYaml (include "meridian.rollout" . | fromYaml).strategy | nindent 4 }}
  selector:
    matchLabels: {{- include "meridian.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "meridian.labels" . | nindent 8 }}
      {{- $annotations := deepCopy $broker.annotations }}
      {{- $stopWait := 0 }}
      {{- if include "meridian.waits" . }}
      {{- $stopWait = include "meridian.stopWaitSeconds" . }}
      {{- $_ := set $annotations "meridian/waits-to-stop" "true" }}
      {{- end }}
      {{- if $broker.restartPodsOnConfigMapChange }}
      {{- /* Members need no list of the pods. Restarted while one is taken away, two nodes would lack at once. */}}
      {{- $toml := regexReplaceAll "(?m)^(founders|join) = .*\n" (include "meridian.toml" .) "" }}
      {{- $_ := set $annotations "checksum/config" (print $toml (include "meridian.brokerConf" .) | sha256sum) }}
      {{- end }}
      annotations: {{- toYaml $annotations | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: {{ add (int $broker.gracePeriod) $stopWait }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "meridian.podSecurity" . | nindent 8 }}
      {{- range $key, $value := pick $broker "nodeSelector" "priorityClassName" "serviceAccountName" "tolerations" "topologySpreadConstraints" "initContainers" }}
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
      {{- if and .Values.affinity.anti_affinity $broker.affinity.anti_affinity }}
      {{- $selector := dict "matchLabels" (include "meridian.selector" . | fromYaml) }}
      {{- $term := dict "labelSelector" $selector "topologyKey" $broker.affinity.anti_affinity_topology_key }}
      affinity:
        podAntiAffinity:
          {{ $broker.affinity.type }}:
            {{- ternary $term (dict "weight" 100 "podAffinityTerm" $term) (hasPrefix "required" $broker.affinity.type) | list | toYaml | nindent 12 }}
      {{- end }}
      containers:
        - name: meridian
          image: {{ include "meridian.image" . | quote }}
          imagePullPolicy: {{ $image.pullPolicy | default .Values.defaultPullPolicy }}
          args:
            {{- if $witness }}
            - witness
            - --config=/etc/meridian/config/meridian.toml
            - {{ print "--advertised=" (include "meridian.witnessHost" .) | quote }}
            {{- else }}
            - server
            - --config=/etc/meridian/config/meridian.toml
            - --broker-conf=/etc/meridian/config/broker.conf
            - --advertised=$(POD_NAME).{{ include "meridian.domain" . }}
            {{- if include "meridian.external" . }}
            {{- include "meridian.externalArgs" . | trim | nindent 12 }}
            {{- end }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- with $broker.extraEnvs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $store.secret }}
          envFrom: [{secretRef: {name: {{ . | quote }}}}]
          {{- end }}
          ports:
            {{- range include "meridian.podPorts" . | splitList " " }}
            - {name: {{ . }}, containerPort: {{ get $broker.ports . | int }}}
            {{- end }}
            {{- range $name, $port := include "meridian.shardPorts" . | fromYaml }}
            - {name: {{ $name }}, containerPort: {{ int $port }}}
            {{- end }}
            {{- if include "meridian.external" . }}
            {{- range include "meridian.externalPorts" . | fromYaml }}
            - {name: external-{{ int . }}, containerPort: {{ int . }}}
            {{- end }}
            {{- end }}
            - {name: quic, containerPort: {{ int $broker.ports.quic }}, protocol: UDP}
          {{- /* A replacement is not ready while it copies its entries, and must not be restarted for that. */}}
          {{- range $kind, $path := dict "startup" "/livez" "liveness" "/livez" "readiness" "/readyz" }}
          {{- $probe := get $broker.probe $kind }}
          {{- if $probe.enabled }}
          {{ $kind }}Probe:
            httpGet: {path: {{ $path }}, port: http}
            {{- omit $probe "enabled" | toYaml | nindent 12 }}
          {{- end }}
          {{- end }}
          resources: {{- toYaml (ternary $broker .Values.meridian.witness (empty $witness)).resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            {{- range $name, $volume := $volumes }}
            - {name: {{ $name }}, mountPath: {{ $volume.path }}}
            {{- end }}
            - {name: config, mountPath: /etc/meridian/config, readOnly: true}
            {{- if not $witness }}
            - {name: identity, mountPath: /etc/meridian/identity, readOnly: true}
            {{- end }}
            {{- if include "meridian.tls" . }}
            - {name: tls, mountPath: /etc/meridian/tls, readOnly: true}
            {{- end }}
            {{- if include "meridian.jwt" . }}
            - {name: token, mountPath: /etc/meridian/token, readOnly: true}
            {{- end }}
            {{- if $store.gcsServiceAccountSecret }}
            - {name: offload, mountPath: /etc/meridian/offload, readOnly: true}
            {{- end }}
            {{- if include "meridian.drainsOnScaleDown" . }}
            - {name: kubernetes, mountPath: /etc/meridian/kubernetes, readOnly: true}
            {{- end }}
            {{- with $broker.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ include "meridian.broker" . }}}
        {{- if not $witness }}
        - name: identity
          secret:
            secretName: {{ include "meridian.identity" . }}
            defaultMode: 288 # 0440
        {{- end }}
        {{- if include "meridian.tls" . }}
        - name: tls
          secret: {secretName: {{ .Release.Name }}-{{ .Values.tls.broker.cert_name }}, defaultMode: 288}
        {{- end }}
        {{- if include "meridian.jwt" . }}
        {{- $shared := .Values.auth.authentication.jwt.usingSecretKey }}
        - name: token
          secret:
            secretName: {{ .Release.Name }}-token-{{ ternary "symmetric" "asymmetric" $shared }}-key
            defaultMode: 288
            items: [{key: {{ ternary "SECRETKEY" "PUBLICKEY" $shared }}, path: key}]
        {{- end }}
        {{- with $store.gcsServiceAccountSecret }}
        - name: offload
          secret:
            secretName: {{ . | quote }}
            defaultMode: 288
            items: [{key: {{ $store.gcsServiceAccountJsonFile | quote }}, path: key.json}]
        {{- end }}
        {{- if include "meridian.drainsOnScaleDown" . }}
        {{- include "meridian.kubernetesVolume" . | nindent 8 }}
        {{- end }}
        {{- with $broker.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not $isPersistent }}
        {{- range $name, $_ := $volumes }}
        - name: {{ $name }}
          emptyDir: {}
        {{- end }}
        {{- end }}
  {{- if $isPersistent }}
  volumeClaimTemplates:
    {{- range $name, $volume := $volumes }}
    - metadata:
        name: {{ $name }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $volume.storageClassName }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $volume.size }}
    {{- end }}
  {{- end }}
{{ end }}
