{{/* The pod template of steps as JSON; empty if the chart provides none. */}}
{{- define "tutti.stepPodTemplate" -}}
{{- $members := .Values.members }}
{{- $template := deepCopy ($members.stepPodTemplate | default dict) }}
{{- if and $members.createPods (not (hasKey $members.options "kubernetes-pod-template")) }}
{{- $spec := $template.spec | default dict }}
{{- with .Values.imagePullSecrets }}
{{- $_ := set $spec "imagePullSecrets" (concat ($spec.imagePullSecrets | default list) . | uniq) }}
{{- end }}
{{- with .Values.imagePullPolicy }}
{{- $_ := set $spec "initContainers" (append ($spec.initContainers | default list) (dict "name" "tutti-executor" "imagePullPolicy" .)) }}
{{- end }}
{{- if or $template $spec }}{{ set $template "spec" $spec | toJson }}{{ end }}
{{- else if $template }}
{{- fail "members.stepPodTemplate needs members.createPods, and replaces the option kubernetes-pod-template" }}
{{- end }}
{{- end }}

{{- with include "tutti.stepPodTemplate" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.Release.Name }}-pod-template
  labels: {{- include "tutti.labels" (list $ "member") | nindent 4 }}
data:
  pod.yaml: {{ quote . }}
{{- end }}
