{{- if .Values.executors.enabled }}
{{- $executors := .Values.executors }}
{{- $service := printf "%s.%s.svc" .Release.Name .Release.Namespace }}
{{- $options := dict
  "role" "executor"
  "join" (printf "%s:7072" $service)
  "token-file" "/run/tutti/token"
  "step-server" (printf "%s://%s:8080" (hasKey .Values.members.options "tls-cert" | ternary "https" "http") $service)
  "process-slots" $executors.slots
  "drain-timeout" (printf "%ds" (int $executors.drainSeconds))
  "sandbox" "off" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-executors
  labels: {{- include "tutti.labels" (list . "executor") | nindent 4 }}
spec:
  {{- if not (kindIs "invalid" $executors.replicas) }}
  replicas: {{ $executors.replicas }}
  {{- end }}
  selector:
    matchLabels: {{- include "tutti.labels" (list . "executor") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "tutti.labels" (list . "executor") | nindent 8 }}
    spec:
      {{- include "tutti.pod" (list . $executors) | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add $executors.drainSeconds 30 }}
      containers:
        - {{ include "tutti.container" (list . $executors) | indent 10 | trim }}
          env:
            {{- include "tutti.options" (mergeOverwrite $options $executors.options) | trim | nindent 12 }}
            {{- range $executors.env }}
            - {{ toJson . }}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tutti}
            - {name: token, mountPath: /run/tutti, readOnly: true}
            {{- range $executors.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: data, emptyDir: {}}
        - name: token
          secret: {secretName: {{ .Release.Name }}-executor-token, defaultMode: 0440}
        {{- range $executors.volumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
