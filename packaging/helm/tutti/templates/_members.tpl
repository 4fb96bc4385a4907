{{/* The environment of a member. The containers of the bootstrap script get it too. */}}
{{- define "tutti.memberEnv" -}}
{{- $members := .Values.members }}
{{- $service := printf "%s.%s" .Release.Name .Release.Namespace }}
{{- $peers := printf "%s-members.%s.svc" .Release.Name .Release.Namespace }}
{{- $hosts := concat (list .Release.Name $service (printf "%s.svc" $service) (printf "%s.svc.cluster.local" $service)) .Values.hosts }}
{{- /* Prometheus scrapes each member directly. */}}
{{- $own := printf "$(POD_NAME).%s" $peers }}
{{- $hosts = concat $hosts (list (printf "$(POD_NAME).%s-members" .Release.Name) (trimSuffix ".svc" $own) $own (printf "%s.cluster.local" $own)) }}
{{- $options := dict
  "http" "0.0.0.0:8080"
  "http-allowed-hosts" (join "," $hosts)
  "login" "required"
  "listen" "0.0.0.0:7070"
  "advertise" $own
  "join" (printf "%s:7070" $peers)
  "join-timeout" "0s"
  "token-file" "/run/tutti/token"
  "zone" "$(POD_ZONE)"
  "sandbox" "off" }}
{{- if or .Values.executors.enabled $members.createPods }}
{{- $_ := set $options "executor-listen" "0.0.0.0:7072" }}
{{- end }}
{{- if .Values.executors.enabled }}
{{- $_ := set $options "process-slots" "0" }}
{{- end }}
{{- if $members.createPods }}
{{- $_ := set $options "kubernetes-executor-image" .Values.image }}
{{- $_ := set $options "kubernetes-executor-join" (printf "%s.svc:7072" $service) }}
{{- end }}
{{- with include "tutti.stepPodTemplate" . }}
{{- /* The node reads the file only at its start, so a change must also change the pod. */}}
{{- $_ := set $options "kubernetes-pod-template" (printf "/run/tutti-pod-template/%s.yaml" (sha256sum . | trunc 16)) }}
{{- end }}
{{- /* For plain pods. Without executors, a certificate may not name the Service, and the node takes a name from it. */}}
{{- if and (or $members.createPods $members.serviceAccountName) (or .Values.executors.enabled (not (hasKey $members.options "tls-cert"))) }}
{{- $_ := set $options "step-server" (include "tutti.url" .) }}
{{- end }}
{{- if eq (toString .Values.profile) "production" }}
{{- $_ := set $options "profile" "production" }}
{{- if and (has (.Values.blobStore | default "") (list "" "database")) (not (hasKey $members.options "blob-store")) }}
{{- fail "profile is production, so set blobStore to s3://BUCKET/PREFIX or a shared directory" }}
{{- end }}
{{- if not (or .Values.secretKeySecret (hasKey $members.options "secret-key-file")) }}
{{- fail "profile is production, so set secretKeySecret to a Secret whose key secret.key has the output of 'tutti secret keygen'" }}
{{- end }}
{{- end }}
{{- if .Values.secretKeySecret }}
{{- $_ := set $options "secret-key-file" "/run/tutti-key/secret.key" }}
{{- end }}
{{- if and .Values.blobStore (hasKey $members.options "blob-store") }}
{{- fail "blobStore and members.options.blob-store are both set; remove one" }}
{{- else if and .Values.blobStore (ne .Values.blobStore "database") }}
{{- $_ := set $options "blob-store" .Values.blobStore }}
{{- end -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_ZONE
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
{{- include "tutti.options" (mergeOverwrite $options $members.options) }}
{{- include "tutti.items" (list $members.env 0) }}
{{- end }}

{{/* Takes the root context, the name of the container, the command of files/bootstrap.py, and the resources. */}}
{{- define "tutti.bootstrapContainer" -}}
{{- $root := first . }}
{{- $bootstrap := $root.Values.bootstrap -}}
name: {{ index . 1 }}
{{ include "tutti.container" (list $root $root.Values.members) }}
command: [tini, --, python3, /run/tutti-bootstrap/bootstrap.py, {{ index . 2 }}]
resources: {{ toJson (last .) }}
terminationMessagePolicy: FallbackToLogsOnError
env:
  {{- include "tutti.memberEnv" $root | nindent 2 }}
  - {name: BOOTSTRAP_SECRET, value: {{ $root.Release.Name }}-bootstrap}
  - {name: BOOTSTRAP_ADMIN, value: {{ $bootstrap.admin | default "admin" | quote }}}
  {{- if eq (index . 2) "init" }}
  - {name: BOOTSTRAP_RESTORE_FROM, value: {{ $bootstrap.restoreFrom | default "" | quote }}}
  - {name: BOOTSTRAP_RESTORE_AT, value: {{ $bootstrap.restoreAt | default "" | quote }}}
  - {name: BOOTSTRAP_RECOVER_FROM, value: {{ $bootstrap.recoverFrom | default "" | quote }}}
  {{- end }}
volumeMounts:
  - {name: data, mountPath: /var/lib/tutti}
  - {name: bootstrap, mountPath: /run/tutti-bootstrap, readOnly: true}
  {{- include "tutti.volumeMounts" (list $root.Values.members 2) }}
{{- end }}
