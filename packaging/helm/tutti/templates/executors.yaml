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
  "drain-stops-steps" true
  "sandbox" "off") $pool.options }}
{{- /* Values from before bootstrap keep the Service, because their steps may pass its URL to other pods. */}}
{{- if and (or ($root.Values.bootstrap).enabled (eq (toString $root.Values.profile) "production")) (not (hasKey $pool.options "step-relay")) (not (hasKey $pool.options "step-server")) }}
{{- $_ := set $options "step-relay" true }}
{{- end }}
{{- if and (eq (toString (get $options "step-relay")) "true") (not (hasKey $pool.options "step-server")) }}
{{- $_ := unset $options "step-server" }}
{{- end }}
{{- with last . }}
{{- $_ := set $options "labels" (list (printf "pool=%s" .) $options.labels | compact | join ",") }}
{{- end }}
{{- $account := $pool.serviceAccountName | default (empty $pool.serviceAccountAnnotations | ternary "" $name) }}
{{- $inherited := list (get $options "step-variables") }}
{{- if $account }}
{{- /* What the admission webhooks of EKS and AKS add for the account's cloud identity. */}}
{{- $inherited = concat $inherited (list
  "AWS_ROLE_ARN" "AWS_WEB_IDENTITY_TOKEN_FILE" "AWS_REGION" "AWS_DEFAULT_REGION" "AWS_STS_REGIONAL_ENDPOINTS"
  "AWS_CONTAINER_CREDENTIALS_FULL_URI" "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"
  "AZURE_CLIENT_ID" "AZURE_TENANT_ID" "AZURE_FEDERATED_TOKEN_FILE" "AZURE_AUTHORITY_HOST") }}
{{- end }}
{{- if $pool.automountServiceAccountToken }}
{{- $inherited = concat $inherited (list "KUBERNETES_SERVICE_HOST" "KUBERNETES_SERVICE_PORT") }}
{{- end }}
{{- with compact $inherited }}
{{- $_ := set $options "step-variables" (join "," .) }}
{{- end }}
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
          # A rollout waits until the new executor has reached a member. An image of an older release has no check.
          readinessProbe:
            exec:
              command: [sh, -c, 'tuttid --check-ready || ! tuttid --help | grep -q check-ready']
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 6
          env:
            {{- include "tutti.options" $options | trim | nindent 12 }}
            {{- include "tutti.items" (list $pool.env 12) }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tutti}
            - {name: token, mountPath: /run/tutti, readOnly: true}
            {{- include "tutti.volumeMounts" (list $pool 12) }}
        {{- include "tutti.items" (list $pool.extraContainers 8) }}
      volumes:
        - {name: data, emptyDir: {}}
        - name: token
          {{- if ($root.Values.bootstrap).enabled }}
          secret: {secretName: {{ $root.Release.Name }}-bootstrap, items: [{key: executor-token, path: token}], defaultMode: 0440}
          {{- else }}
          secret: {secretName: {{ $root.Release.Name }}-executor-token, defaultMode: 0440}
          {{- end }}
        {{- include "tutti.volumes" (list $pool 8) }}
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
