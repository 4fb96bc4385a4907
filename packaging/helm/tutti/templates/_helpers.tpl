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

{{/* Takes the root context and the values of a component. */}}
{{- define "tutti.pod" -}}
enableServiceLinks: false
imagePullSecrets: {{ toJson (first .).Values.imagePullSecrets }}
nodeSelector: {{ toJson (last .).nodeSelector }}
tolerations: {{ toJson (last .).tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "tutti.container" -}}
name: tutti
image: {{ required "set image to the image that you built from packaging/container/Dockerfile" (first .).Values.image | quote }}
command: [tini, --, tuttid]
resources: {{ toJson (last .).resources }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}
