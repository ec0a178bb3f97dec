{{- /* A pod gets the same signal for a restart and for a scale-down, and reads its StatefulSet's replica count to tell them apart. */ -}}
{{- include "meridian.forPools" (list "meridian.scaleDownRole" .) }}
{{- define "meridian.scaleDownRole" -}}
{{- if include "meridian.drainsOnScaleDown" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ include "meridian.broker" . }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "meridian.broker" . }}
  namespace: {{ include "meridian.namespace" . | quote }}
  labels: {{- include "meridian.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "meridian.broker" . }}
subjects:
  - kind: ServiceAccount
    name: {{ .Values.broker.serviceAccountName | default "default" | quote }}
    namespace: {{ include "meridian.namespace" . | quote }}
{{- end }}
{{ end }}

{{/* Whether the context's pods store entries, and leave the region when they are scaled away. */}}
{{- define "meridian.drainsOnScaleDown" -}}
{{- if and (dig "drainOnScaleDown" true .Values.meridian) (include "meridian.waits" .) }}true{{ end }}
{{- end }}

{{/* The volume for [node] kubernetes_dir. Kubernetes does not renew the token of a terminating pod, so it outlasts the wait. */}}
{{- define "meridian.kubernetesVolume" -}}
- name: kubernetes
  projected:
    defaultMode: 288 # 0440
    sources:
      - serviceAccountToken: {path: token, expirationSeconds: {{ add (include "meridian.stopWaitSeconds" .) 86400 }}}
      - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
      - downwardAPI:
          items:
            - {path: name, fieldRef: {fieldPath: metadata.name}}
            - {path: namespace, fieldRef: {fieldPath: metadata.namespace}}
{{- end }}
