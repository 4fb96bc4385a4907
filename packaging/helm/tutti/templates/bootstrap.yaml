{{- $bootstrap := .Values.bootstrap | default dict }}
{{- if and (or $bootstrap.restoreFrom $bootstrap.recoverFrom) (not $bootstrap.enabled) }}
{{- fail "bootstrap.restoreFrom and bootstrap.recoverFrom need bootstrap.enabled" }}
{{- else if and $bootstrap.restoreAt (not $bootstrap.restoreFrom) }}
{{- fail "bootstrap.restoreAt needs bootstrap.restoreFrom" }}
{{- else if and $bootstrap.restoreFrom $bootstrap.recoverFrom }}
{{- fail "bootstrap.restoreFrom and bootstrap.recoverFrom are both set; remove one" }}
{{- end }}
{{- if $bootstrap.enabled }}
{{- if not (or .Values.blobStore (get .Values.members.options "blob-store")) }}
{{- fail "set blobStore to s3://BUCKET/PREFIX or a shared directory. To try Tutti without one, set it to 'database', which limits the size of files and logs" }}
{{- end }}
{{- $pods := list }}
{{- range until (int .Values.members.replicas) }}
{{- $pods = append $pods (printf "%s-%d" $.Release.Name .) }}
{{- end }}
{{- if and $bootstrap.recoverFrom (or (not (has $bootstrap.recoverFrom $pods)) (eq (len $pods) 1)) }}
{{- fail (printf "bootstrap.recoverFrom must name one of several members: %s" (join ", " $pods)) }}
{{- end }}
{{- $name := printf "%s-bootstrap" .Release.Name }}
{{- $labels := include "tutti.labels" (list . "member") }}
# The members fill it. Upgrades keep its data, because the chart sets none.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
type: Opaque
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
data:
  # Not a variable, so that scaling restarts no member.
  replicas: {{ len $pods | quote }}
  bootstrap.py: |
    {{- .Files.Get "files/bootstrap.py" | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "tutti.memberAccount" . | quote }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
