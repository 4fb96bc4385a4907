{{- $members := .Values.members }}
{{- $bootstrap := .Values.bootstrap | default dict }}
{{- $account := include "tutti.memberAccount" . }}
{{- include "tutti.serviceAccount" (list . $members "member" $account) }}
---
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
      {{- include "tutti.podMetadata" (list . $members "member") | nindent 6 }}
    spec:
      {{- include "tutti.pod" (list . $members) | nindent 6 }}
      serviceAccountName: {{ quote $account }}
      automountServiceAccountToken: {{ not (empty (or $members.serviceAccountName $members.createPods)) }}
      terminationGracePeriodSeconds: 45
      {{- if not $members.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "tutti.labels" (list $ "member") | nindent 14 }}
        {{- end }}
      {{- end }}
      {{- if or $members.initContainers $bootstrap.enabled }}
      initContainers:
        {{- include "tutti.items" (list $members.initContainers 8) }}
        {{- if $bootstrap.enabled }}
        - {{ include "tutti.bootstrapContainer" (list . "bootstrap" "init" $members.resources) | indent 10 | trim }}
        {{- end }}
      {{- end }}
      containers:
        - name: tutti
          {{- include "tutti.container" (list . $members) | nindent 10 }}
          command: [tini, --, tuttid]
          resources: {{ toJson $members.resources }}
          env:
            {{- include "tutti.memberEnv" . | nindent 12 }}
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
            {{- if include "tutti.stepPodTemplate" . }}
            - {name: pod-template, mountPath: /run/tutti-pod-template, readOnly: true}
            {{- end }}
            {{- include "tutti.volumeMounts" (list $members 12) }}
        {{- if $bootstrap.enabled }}
        - {{ include "tutti.bootstrapContainer" (list . "tokens" "watch" ($bootstrap.resources | default dict)) | indent 10 | trim }}
        {{- end }}
        {{- include "tutti.items" (list $members.extraContainers 8) }}
      volumes:
        {{- if $bootstrap.enabled }}
        - name: join-token
          secret: {secretName: {{ .Release.Name }}-bootstrap, items: [{key: join-token, path: token}], optional: true, defaultMode: 0440}
        - name: bootstrap
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: {{ .Release.Name }}-bootstrap}
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
        {{- else }}
        - name: join-token
          secret: {secretName: {{ .Release.Name }}-join-token, optional: true, defaultMode: 0440}
        {{- end }}
        {{- if .Values.secretKeySecret }}
        - name: secret-key
          secret: {secretName: {{ quote .Values.secretKeySecret }}, defaultMode: 0440}
        {{- end }}
        {{- with include "tutti.stepPodTemplate" . }}
        - name: pod-template
          configMap: {name: {{ $.Release.Name }}-pod-template, items: [{key: pod.yaml, path: {{ sha256sum . | trunc 16 }}.yaml}]}
        {{- end }}
        {{- include "tutti.volumes" (list $members 8) }}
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
