{{/* `helm upgrade --reuse-values` does not add new defaults, so the templates tolerate missing values. */}}

{{/* Takes the root context and a component. */}}
{{- define "tutti.labels" -}}
app.kubernetes.io/name: tutti
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Turns a map of options into environment variables. Helm reads numbers as floats, which print as 1e+06. */}}
{{- define "tutti.options" -}}
{{- range $name, $value := . }}
- name: TUTTI_{{ $name | upper | replace "-" "_" }}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}

{{/* Takes a list and an indentation, and gives items that continue another list. */}}
{{- define "tutti.items" -}}
{{- range first . }}
{{- printf "- %s" (toJson .) | nindent (last $) }}
{{- end }}
{{- end }}

{{/* Takes the values of a component. Not empty if its containers could not write to /tmp. */}}
{{- define "tutti.needsTmp" -}}
{{- $paths := list }}
{{- range .volumeMounts }}{{ $paths = append $paths (clean .mountPath) }}{{ end }}
{{- if and (.securityContext).readOnlyRootFilesystem (not (has "/tmp" $paths)) }}true{{ end }}
{{- end }}

{{/* These two take the values of a component and an indentation. */}}
{{- define "tutti.volumeMounts" -}}
{{- if include "tutti.needsTmp" (first .) }}{{ "- {name: tutti-tmp, mountPath: /tmp}" | nindent (last .) }}{{ end }}
{{- include "tutti.items" (list (first .).volumeMounts (last .)) }}
{{- end }}

{{- define "tutti.volumes" -}}
{{- if include "tutti.needsTmp" (first .) }}{{ "- {name: tutti-tmp, emptyDir: {}}" | nindent (last .) }}{{ end }}
{{- include "tutti.items" (list (first .).volumes (last .)) }}
{{- end }}

{{/* The URL at which steps reach the API. */}}
{{- define "tutti.url" -}}
{{ hasKey .Values.members.options "tls-cert" | ternary "https" "http" }}://{{ .Release.Name }}.{{ .Release.Namespace }}.svc:8080
{{- end }}

{{/* The service account of the members; empty for the default one. */}}
{{- define "tutti.memberAccount" -}}
{{- with .Values.members }}
{{- if .serviceAccountName }}{{ .serviceAccountName }}
{{- else if or .serviceAccountAnnotations .createPods ($.Values.bootstrap).enabled }}{{ $.Release.Name }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the root context, the values of a component, its name, and the name of the account to create. */}}
{{- define "tutti.serviceAccount" -}}
{{- $values := index . 1 }}
{{- if and $values.serviceAccountName $values.serviceAccountAnnotations }}
{{- fail "serviceAccountAnnotations apply only to a service account that the chart creates; remove them or serviceAccountName" }}
{{- end }}
{{- if and (last .) (not $values.serviceAccountName) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ last . | quote }}
  labels: {{- include "tutti.labels" (list (first .) (index . 2)) | nindent 4 }}
  annotations: {{ toJson ($values.serviceAccountAnnotations | default dict) }}
{{- end }}
{{- end }}

{{/* Takes the root context, the values of a component, and its name. The labels of the selector take precedence. */}}
{{- define "tutti.podMetadata" -}}
{{- $values := index . 1 -}}
labels: {{ merge (include "tutti.labels" (list (first .) (last .)) | fromYaml) ($values.podLabels | default dict) | toJson }}
{{- with $values.podAnnotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Takes the root context and the values of a component. */}}
{{- define "tutti.pod" -}}
{{- $values := last . -}}
enableServiceLinks: false
imagePullSecrets: {{ toJson (first .).Values.imagePullSecrets }}
nodeSelector: {{ toJson $values.nodeSelector }}
tolerations: {{ toJson $values.tolerations }}
{{- range $field := list "affinity" "dnsConfig" "dnsPolicy" "hostAliases" "priorityClassName" "runtimeClassName" "schedulerName" "topologySpreadConstraints" }}
{{- with get $values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- with $values.podSecurityContext }}
securityContext: {{ toJson . }}
{{- else }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- end }}

{{/* What all containers of a pod share. Takes the root context and the values of a component. */}}
{{- define "tutti.container" -}}
{{- $root := (first .).Values }}
{{- $values := last . -}}
image: {{ required "set image to the image that you built from packaging/container/Dockerfile" ($values.image | default $root.image) | quote }}
{{- with $root.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- with $values.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
{{- with $values.securityContext }}
securityContext: {{ toJson . }}
{{- else }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}
{{- end }}
