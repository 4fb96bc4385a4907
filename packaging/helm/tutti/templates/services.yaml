apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "tutti.labels" (list . "member") | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with (.Values.service).type }}
  type: {{ . }}
  {{- end }}
  selector: {{- include "tutti.labels" (list . "member") | nindent 4 }}
  ports:
    - {name: http, port: 8080}
    - {name: executors, port: 7072}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels: {{- include "tutti.labels" (list . "member") | nindent 4 }}
spec:
  clusterIP: None
  # Members become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector: {{- include "tutti.labels" (list . "member") | nindent 4 }}
  ports:
    - {name: members, port: 7070}
