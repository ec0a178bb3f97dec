{{/* How the StatefulSet replaces its pods. */}}

{{/* The value is absent after `helm upgrade --reuse-values` from a chart whose pods did not wait. */}}
{{- define "meridian.stopWaitSeconds" -}}
{{ dig "stopWaitSeconds" 604800 .Values.meridian | int }}
{{- end }}

{{/* Whether the pods wait for the region before they stop. A witness and a broker without volumes never do. */}}
{{- define "meridian.waits" -}}
{{- $isExempt := or (include "meridian.witness" .) (include "meridian.stateless" .) }}
{{- if and (int (include "meridian.stopWaitSeconds" .)) (not $isExempt) }}true{{ end }}
{{- end }}

{{/*
The StatefulSet's `strategy`, and a `notice` if that leaves pods out.

Kubernetes restarts the pods from the highest ordinal down, and does not look at the lower ones. Pods of an older chart stop at
once, so each `helm upgrade` restarts them only as far as it has seen that the others are ready.
*/}}
{{- define "meridian.rollout" -}}
{{- $strategy := deepCopy .Values.broker.updateStrategy }}
{{- $notice := "" }}
{{- $again := printf "When all pods have been ready for %d s, run the same `helm upgrade` again." (int .Values.broker.minReadySeconds) }}
{{- if eq $strategy.type "RollingUpdate" }}
{{- /* Without a partition, a pod that is deleted before its turn keeps its old template, so an upgrade could not repair it. */}}
{{- $_ := set $strategy "rollingUpdate" (merge ($strategy.rollingUpdate | default dict) (dict "partition" 0)) }}
{{- $pods := include "meridian.runningPods" . | fromYaml }}
{{- if and $pods.lastOld $pods.problem }}
{{- $strategy = dict "type" "OnDelete" }}
{{- $notice = printf "No pod is restarted, because %s, and pods of the older chart would stop without waiting for it. Delete that pod if it needs this upgrade to become ready. %s" $pods.problem $again }}
{{- /* Pod 0 can follow pod 1 at once, because Kubernetes then looks at all the others. */}}
{{- else if gt (int $pods.lastOld) 1 }}
{{- $_ := set $strategy.rollingUpdate "partition" (max $pods.lastOld $strategy.rollingUpdate.partition) }}
{{- $notice = printf "The pods below %s-%d are not restarted yet, because pods of the older chart would stop without waiting for the region. %s" (include "meridian.broker" .) (int $pods.lastOld) $again }}
{{- end }}
{{- end }}
{{- dict "strategy" $strategy "notice" $notice | toYaml }}
{{- end }}

{{/* `lastOld` is the highest ordinal of a pod that does not wait, and `problem` is the reason why no such pod may stop now. */}}
{{- define "meridian.runningPods" -}}
{{- $namespace := include "meridian.namespace" . }}
{{- $running := lookup "apps/v1" "StatefulSet" $namespace (include "meridian.broker" .) }}
{{- $count := dig "spec" "replicas" 0 $running | int }}
{{- $found := dict }}
{{- /* Kubernetes would restart the next pod only after minReadySeconds, when these findings are out of date. */}}
{{- if lt (dig "status" "availableReplicas" 0 $running | int) $count }}
{{- $_ := set $found "problem" "a pod has only just become ready" }}
{{- end }}
{{- if and (include "meridian.waits" .) (gt $count 2) }}
{{- range $ordinal := until $count }}
{{- $name := printf "%s-%d" (include "meridian.broker" $) $ordinal }}
{{- $pod := lookup "v1" "Pod" $namespace $name }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if eq .type "Ready" }}{{ $isReady = eq .status "True" }}{{ end }}
{{- end }}
{{- $isStopping := dig "metadata" "deletionTimestamp" "" $pod }}
{{- if or $isStopping (not $isReady) }}{{ $_ := set $found "problem" (printf "%s is not ready" $name) }}{{ end }}
{{- $waits := dig "metadata" "annotations" "meridian/waits-to-stop" "" $pod }}
{{- if and $pod (not $waits) }}{{ $_ := set $found "lastOld" $ordinal }}{{ end }}
{{- end }}
{{- end }}
{{- toYaml $found }}
{{- end }}
