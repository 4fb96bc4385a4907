{{- if .Values.members.createPods }}
{{- $namespace := get .Values.members.options "kubernetes-namespace" | default .Release.Namespace }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}-pods
  namespace: {{ quote $namespace }}
  labels: {{- include "tutti.labels" (list . "member") | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [create, get, list, watch, patch, delete]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create, get, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}-pods
  namespace: {{ quote $namespace }}
  labels: {{- include "tutti.labels" (list . "member") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}-pods}
subjects:
  - {kind: ServiceAccount, name: {{ include "tutti.memberAccount" . | quote }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
