{{- /*
The certificates by which the nodes of a region know each other. They are made once: a node with others is refused. So the Secret
outlives the release, as the volumes do, and cannot be overwritten by a tool that renders the chart without seeing the cluster.
*/ -}}
{{- if not (or .Values.meridian.identitySecret (include "meridian.witness" .)) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "meridian.identity" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
data:
  {{- with lookup "v1" "Secret" (include "meridian.namespace" .) (include "meridian.identity" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- $region := include "meridian.region" . }}
  {{- $host := printf "r-%s.region.meridian" (sha256sum $region | trunc 32) }}
  {{- $authority := genCA (printf "Meridian region %s" $region) 3650 }}
  {{- $own := genSignedCert $host nil (list $host) 3650 $authority }}
  ca.pem: {{ b64enc $authority.Cert }}
  ca-key.pem: {{ b64enc $authority.Key }}
  cert.pem: {{ b64enc $own.Cert }}
  key.pem: {{ b64enc $own.Key }}
  {{- end }}
{{- end }}
