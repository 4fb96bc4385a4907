{{/* Takes the root context, the values of a pool, and its name, which is empty for the default pool. */}}
{{- define "tutti.executors" }}
{{- $root := first . }}
{{- $pool := index . 1 }}
{{- $suffix := empty (last .) | ternary "" (printf "-%s" (last .)) }}
{{- $name := printf "%s-executors%s" $root.Release.Name $suffix }}
{{- $component := printf "executor%s" $suffix }}
{{- $options := mergeOverwrite (dict
  "role" "executor"
  "join" (printf "%s.%s.svc:7072" $root.Release.Name $root.Release.Namespace)
  "token-file" "/run/tutti/token"
  "step-server" (include "tutti.url" $root)
  "process-slots" $pool.slots
  "drain-timeout" (printf "%ds" (int $pool.drainSeconds))
  "sandbox" "off") $pool.options }}
{{- with last . }}
{{- $_ := set $options "labels" (list (printf "pool=%s" .) $options.labels | compact | join ",") }}
{{- end }}
{{- $account := $pool.serviceAccountName | default (empty $pool.serviceAccountAnnotations | ternary "" $name) }}
{{- include "tutti.serviceAccount" (list $root $pool $component $account) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "tutti.labels" (list $root $component) | nindent 4 }}
spec:
  {{- if not (kindIs "invalid" $pool.replicas) }}
  replicas: {{ $pool.replicas }}
  {{- end }}
  selector:
    matchLabels: {{- include "tutti.labels" (list $root $component) | nindent 6 }}
  template:
    metadata:
      {{- include "tutti.podMetadata" (list $root $pool $component) | nindent 6 }}
    spec:
      {{- include "tutti.pod" (list $root $pool) | nindent 6 }}
      {{- with $account }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: {{ $pool.automountServiceAccountToken | default false }}
      terminationGracePeriodSeconds: {{ add $pool.drainSeconds 30 }}
      {{- with $pool.initContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      containers:
        - name: tutti
          {{- include "tutti.container" (list $root $pool) | nindent 10 }}
          command: [tini, --, tuttid]
          resources: {{ toJson $pool.resources }}
          env:
            {{- include "tutti.options" $options | trim | nindent 12 }}
            {{- include "tutti.items" (list $pool.env 12) }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tutti}
            - {name: token, mountPath: /run/tutti, readOnly: true}
            {{- include "tutti.items" (list $pool.volumeMounts 12) }}
        {{- include "tutti.items" (list $pool.extraContainers 8) }}
      volumes:
        - {name: data, emptyDir: {}}
        - name: token
          {{- if ($root.Values.bootstrap).enabled }}
          secret: {secretName: {{ $root.Release.Name }}-bootstrap, items: [{key: executor-token, path: token}], defaultMode: 0440}
          {{- else }}
          secret: {secretName: {{ $root.Release.Name }}-executor-token, defaultMode: 0440}
          {{- end }}
        {{- include "tutti.items" (list $pool.volumes 8) }}
{{- end }}

{{- $defaults := .Values.executors }}
{{- if $defaults.enabled }}
{{- include "tutti.executors" (list . $defaults "") }}
{{- range $name, $own := $defaults.pools }}
{{- $pool := omit $defaults "replicas" }}
{{- if or (hasKey $own "serviceAccountName") (hasKey $own "serviceAccountAnnotations") }}
{{- $pool = omit $pool "serviceAccountName" "serviceAccountAnnotations" }}
{{- end }}
{{- range $key, $value := $own }}
{{- $_ := set $pool $key $value }}
{{- end }}
{{- $_ := set $pool "options" (mergeOverwrite (deepCopy $defaults.options) ($own.options | default dict)) }}
{{- include "tutti.executors" (list $ $pool $name) }}
{{- end }}
{{- else if $defaults.pools }}
{{- fail "executors.pools needs executors.enabled; to have only pools, set executors.replicas to 0" }}
{{- end }}
