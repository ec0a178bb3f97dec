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
{{- if eq (int .Values.broker.replicaCount) 2 }}
{{- fail "broker.replicaCount: two nodes bear the loss of neither; take 1, or 3 and more" }}
{{- end }}
{{- if dig "autoscaling" "enabled" false .Values.broker }}
{{- fail "broker.autoscaling: nodes hold data and are removed by hand; set broker.replicaCount" }}
{{- end }}
{{- if and (include "meridian.tls" .) (dig "internal_issuer" "enabled" false (.Values.certs | default dict)) }}
{{- fail (printf "certs.internal_issuer: this chart issues no certificates; have one put into the Secret %s-%s" .Release.Name .Values.tls.broker.cert_name) }}
{{- end }}
{{- if gt (len (include "meridian.broker" .)) 52 }}
{{- fail (printf "%s is longer than the 52 characters of a StatefulSet's name: set fullnameOverride" (include "meridian.broker" .)) }}
{{- end }}
