{{- $members := .Values.members }}
{{- $service := printf "%s.%s" .Release.Name .Release.Namespace }}
{{- $peers := printf "%s-members.%s.svc" .Release.Name .Release.Namespace }}
{{- $hosts := concat (list .Release.Name $service (printf "%s.svc" $service) (printf "%s.svc.cluster.local" $service)) .Values.hosts }}
{{- $options := dict
  "http" "0.0.0.0:8080"
  "http-allowed-hosts" (join "," $hosts)
  "login" "required"
  "listen" "0.0.0.0:7070"
  "advertise" (printf "$(POD_NAME).%s" $peers)
  "join" (printf "%s:7070" $peers)
  "join-timeout" "0s"
  "token-file" "/run/tutti/token"
  "zone" "$(POD_ZONE)"
  "sandbox" "off" }}
{{- if .Values.executors.enabled }}
{{- $_ := set $options "executor-listen" "0.0.0.0:7072" }}
{{- $_ := set $options "process-slots" "0" }}
{{- end }}
{{- if .Values.secretKeySecret }}
{{- $_ := set $options "secret-key-file" "/run/tutti-key/secret.key" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "tutti.labels" (list . "member") | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-members
  replicas: {{ $members.replicas }}
  # No member is ready without a majority, so they must start together.
  podManagementPolicy: Parallel
  # A restarted member catches up before the next one stops.
  minReadySeconds: 30
  selector:
    matchLabels: {{- include "tutti.labels" (list . "member") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "tutti.labels" (list . "member") | nindent 8 }}
    spec:
      {{- include "tutti.pod" (list . $members) | nindent 6 }}
      serviceAccountName: {{ $members.serviceAccountName | quote }}
      automountServiceAccountToken: {{ ne $members.serviceAccountName "" }}
      terminationGracePeriodSeconds: 45
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "tutti.labels" (list $ "member") | nindent 14 }}
        {{- end }}
      containers:
        - {{ include "tutti.container" (list . $members) | indent 10 | trim }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- include "tutti.options" (mergeOverwrite $options $members.options) | trim | nindent 12 }}
            {{- range $members.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: members, containerPort: 7070}
            - {name: executors, containerPort: 7072}
          {{- $scheme := hasKey $members.options "tls-cert" | ternary "HTTPS" "HTTP" }}
          # The API is closed while a new member waits for initialization or for its token: up to a day.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /var/lib/tutti}
            - {name: join-token, mountPath: /run/tutti, readOnly: true}
            {{- if .Values.secretKeySecret }}
            - {name: secret-key, mountPath: /run/tutti-key, readOnly: true}
            {{- end }}
            {{- range $members.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: join-token
          secret: {secretName: {{ .Release.Name }}-join-token, optional: true, defaultMode: 0440}
        {{- if .Values.secretKeySecret }}
        - name: secret-key
          secret: {secretName: {{ quote .Values.secretKeySecret }}, defaultMode: 0440}
        {{- end }}
        {{- range $members.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $members.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $members.storage }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "tutti.labels" (list . "member") | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "tutti.labels" (list . "member") | nindent 6 }}
