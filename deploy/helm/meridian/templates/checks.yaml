{{- include "meridian.forPools" (list "meridian.checks" .) }}
{{- define "meridian.checks" -}}
{{- /* Values that would give pods that never start are refused here, with the remedy. */ -}}
{{- $image := .Values.images.broker.repository | default .Values.defaultPulsarImageRepository }}
{{- if or (not $image) (contains "apachepulsar/" (toString $image)) }}
{{- fail "images.broker.repository must name an image of Meridian: build deploy/Dockerfile and push it" }}
{{- end }}
{{- if not (or .Values.auth.authentication.enabled .Values.meridian.insecure) }}
{{- fail "everybody who reaches the pods could do anything: set auth.authentication.enabled, or meridian.insecure=true if that is meant" }}
{{- end }}
{{- if and .Values.auth.authorization.enabled (not .Values.auth.authentication.enabled) }}
{{- fail "auth.authorization.enabled needs auth.authentication.enabled" }}
{{- end }}
{{- if and (.Values.broker.storageOffload).driver (not .Values.broker.storageOffload.bucket) }}
{{- fail "broker.storageOffload.bucket must name the bucket, container or directory of the driver" }}
{{- end }}
{{- range $key, $count := pick .Values.meridian "shards" "disks" }}
{{- $isDerived := and (eq $key "shards") (or (kindIs "invalid" $count) (eq (toString $count) "auto")) }}
{{- if and (not $isDerived) (or (lt (int $count) 1) (gt (int $count) 64)) }}
{{- fail (printf "meridian.%s: the chart declares ports and volumes for a fixed count; use 1 to 64" $key) }}
{{- end }}
{{- end }}
{{- $witness := include "meridian.witness" . }}
{{- if $witness }}
{{- if or (.Values.meridian.worker).enabled (gt (int .Values.meridian.shards) 1) .Values.meridian.identitySecret }}
{{- fail "meridian.witness.enabled: a witness has no workers, shards or identity Secret; remove meridian.worker, meridian.shards and meridian.identitySecret" }}
{{- end }}
{{- if omit .Values.broker.configData "PULSAR_MEM" "PULSAR_GC" "PULSAR_EXTRA_OPTS" }}
{{- fail "broker.configData: a witness reads no broker.conf; put its settings into meridian.config" }}
{{- end }}
{{- if eq .Values.broker.service.type "NodePort" }}
{{- fail "broker.service.type: a witness advertises broker.ports.quic, which a NodePort does not keep; use LoadBalancer" }}
{{- end }}
{{- if and (eq .Values.broker.service.type "LoadBalancer") (not .Values.meridian.witness.advertised) }}
{{- fail "meridian.witness.advertised must be the load balancer's host name or address, at which the regions reach the witness" }}
{{- end }}
{{- end }}
{{- if and (include "meridian.externalReplication" .) (not (include "meridian.external" .)) }}
{{- fail "meridian.externalAccess.replication: other regions also redirect clients to the external addresses; set meridian.externalAccess.enabled and meridian.externalAccess.domain" }}
{{- end }}
{{- if include "meridian.external" . }}
{{- $access := .Values.meridian.externalAccess }}
{{- if $witness }}
{{- fail "meridian.externalAccess: a witness serves no clients; remove it, and set broker.service.type=LoadBalancer and meridian.witness.advertised" }}
{{- end }}
{{- if not (regexMatch "^(?i)[a-z0-9]([a-z0-9-]*[a-z0-9])?([.][a-z0-9]([a-z0-9-]*[a-z0-9])?)*$" (toString ($access.domain | default ""))) }}
{{- fail "meridian.externalAccess.domain: each pod is advertised as POD_NAME.DOMAIN; set it to a DNS domain such as east.example.com" }}
{{- end }}
{{- $type := include "meridian.externalType" . }}
{{- if not (has $type (list "LoadBalancer" "ClusterIP")) }}
{{- fail (printf "meridian.externalAccess.type: the Services must keep the advertised port numbers, which %s does not; use LoadBalancer or ClusterIP" $type) }}
{{- end }}
{{- if and $access.loadBalancerSourceRanges (ne $type "LoadBalancer") }}
{{- fail "meridian.externalAccess.loadBalancerSourceRanges applies only to load balancers; remove it, or set meridian.externalAccess.type=LoadBalancer" }}
{{- end }}
{{- $inToml := pick (.Values.meridian.config.server | default dict) "advertised_listeners" "bind_addresses" }}
{{- $inConf := pick .Values.broker.configData "advertisedListeners" "bindAddresses" "PULSAR_PREFIX_advertisedListeners" "PULSAR_PREFIX_bindAddresses" }}
{{- with keys $inToml $inConf }}
{{- fail (printf "meridian.externalAccess would override %s; remove that setting, or disable meridian.externalAccess" (sortAlpha . | first)) }}
{{- end }}
{{- $taken := dict }}
{{- range include "meridian.podPorts" . | splitList " " }}{{ $_ := set $taken (get $.Values.broker.ports . | int | toString) . }}{{ end }}
{{- range include "meridian.shardPorts" . | fromYaml }}{{ $_ := set $taken (int . | toString) "shardBase" }}{{ end }}
{{- range $port := include "meridian.externalPorts" . | fromYaml }}
{{- with get $taken (int $port | toString) }}
{{- fail (printf "broker.ports.%s: meridian.externalAccess uses port %d; choose ports outside 7000 to 7401" . (int $port)) }}
{{- end }}
{{- end }}
{{- end }}
{{- $other := printf "%s-%s" (include "meridian.fullname" .) (ternary "witness" .Values.broker.component (empty $witness)) }}
{{- if and (ne $other (include "meridian.broker" .)) (lookup "apps/v1" "StatefulSet" (include "meridian.namespace" .) $other) }}
{{- fail (printf "meridian.witness.enabled: a release is either a region or a witness, and this change would delete %s; install another release" $other) }}
{{- end }}
{{- /* Empty at the first install, and where the chart is rendered without a cluster. */}}
{{- $running := lookup "apps/v1" "StatefulSet" (include "meridian.namespace" .) (include "meridian.broker" .) }}
{{- /* Without a ready pod the region may never have formed, as with three pods on one machine. */}}
{{- $before := ternary (dig "spec" "replicas" 0 $running) 0 (gt (dig "status" "readyReplicas" 0 $running | int) 0) | int }}
{{- $after := include "meridian.replicas" . | int }}
{{- $role := include "meridian.role" . }}
{{- $count := ternary "bookkeeper.replicaCount" "broker.replicaCount" (eq $role "storage") }}
{{- if and $running (ne $role (dig "metadata" "labels" "meridian/role" "" $running)) }}
{{- fail "meridian.separateStorage: nodes that hold data cannot change their role; restore the value, or install a new release and restore a backup into it" }}
{{- end }}
{{- if and $role $witness }}
{{- fail "meridian.separateStorage: a witness has neither brokers nor storage nodes; remove it" }}
{{- end }}
{{- if and (eq $role "storage") (lt $after 3) }}
{{- fail "bookkeeper.replicaCount: the storage nodes hold all replicas and votes; use at least 3" }}
{{- end }}
{{- if eq $role "broker" }}
{{- /* Any number of brokers may stop. */}}
{{- $before = 0 }}
{{- $least := ternary $after (int (.Values.broker.autoscaling).minReplicas) (empty (include "meridian.autoscaled" .)) }}
{{- if or (lt $least 1) (gt $least (include "meridian.replicasMax" . | int)) }}
{{- fail "broker.replicaCount, broker.autoscaling: a region needs at least one broker, and minReplicas must not exceed maxReplicas" }}
{{- end }}
{{- end }}
{{- if and (gt $before 2) (has $after (list 1 2)) }}
{{- fail (printf "broker.replicaCount: a running region of %d nodes cannot shrink below 3; for a single node, install a new release and restore a backup into it" $before) }}
{{- end }}
{{- /* The pods that stop are those that run now, and they drain only if their template says so. */}}
{{- $runningPodsDrain := false }}
{{- range dig "spec" "template" "spec" "volumes" list $running }}
{{- if eq .name "kubernetes" }}{{ $runningPodsDrain = eq $running.status.currentRevision $running.status.updateRevision }}{{ end }}
{{- end }}
{{- if and (gt $after 0) (le (mul $after 2) $before) (not (and $runningPodsDrain (include "meridian.drainsOnScaleDown" .))) }}
{{- fail (printf "%s: going from %d nodes to %d can stop most metadata voters; lower it by one at a time, and run `meridian admin cluster remove-node` after each step" $count $before $after) }}
{{- end }}
{{- $volumes := include "meridian.volumes" . | fromYaml }}
{{- $claims := dig "spec" "volumeClaimTemplates" list $running }}
{{- if and $claims (gt (len $volumes) (len $claims)) }}
{{- fail (printf "meridian.disks, meridian.metadataVolume: Kubernetes does not let an upgrade add volumes; for more disks, run `kubectl -n %s delete statefulset %s --cascade=orphan` (the pods keep running), then upgrade again; a metadata volume needs a new release" (include "meridian.namespace" .) (include "meridian.broker" .)) }}
{{- end }}
{{- range $claims }}
{{- $volume := get $volumes .metadata.name }}
{{- if not $volume }}
{{- fail (printf "meridian.disks, meridian.metadataVolume: the running nodes keep data on the volume %s; restore the value" .metadata.name) }}
{{- end }}
{{- $size := .spec.resources.requests.storage }}
{{- $old := include "meridian.bytes" $size }}
{{- $new := include "meridian.bytes" $volume.size }}
{{- if and $old $new (ne $old $new) }}
{{- fail (printf "%s.size: the StatefulSet has %s, which Kubernetes does not let an upgrade change; enlarge each PersistentVolumeClaim, run `kubectl -n %s delete statefulset %s --cascade=orphan` (the pods keep running), then upgrade again" $volume.value $size (include "meridian.namespace" $) (include "meridian.broker" $)) }}
{{- end }}
{{- end }}
{{- if and (eq $after 2) (not $role) }}
{{- fail "broker.replicaCount: two nodes bear the loss of neither; take 1, or 3 and more" }}
{{- end }}
{{- if and (.Values.broker.autoscaling).enabled (not $role) }}
{{- fail "broker.autoscaling: nodes hold data, which each change of their number would copy; set broker.replicaCount, or meridian.separateStorage in a new release" }}
{{- end }}
{{- if and (include "meridian.tls" .) (dig "internal_issuer" "enabled" false (.Values.certs | default dict)) }}
{{- fail (printf "certs.internal_issuer: this chart issues no certificates; have one put into the Secret %s-%s" .Release.Name .Values.tls.broker.cert_name) }}
{{- end }}
{{- if gt (len (include "meridian.broker" .)) 52 }}
{{- fail (printf "%s is longer than the 52 characters of a StatefulSet's name: set fullnameOverride" (include "meridian.broker" .)) }}
{{- end }}
{{ end }}
