# Required: the image that you built from packaging/container/Dockerfile, with its tag.
image: ""
imagePullSecrets: []

# Host names under which clients reach the API, such as that of an Ingress. The names of the Service are always allowed.
hosts: []

# A Secret whose key `secret.key` has the output of `tutti secret keygen`. Without it, Tutti cannot store secrets.
secretKeySecret: ""

members:
  replicas: 3
  storage: 20Gi
  storageClassName: ""
  # A service account that may create pods, for Kubernetes steps. Empty: the pods get no API token.
  serviceAccountName: ""
  # Options of tuttid, such as `blob-store: s3://tutti/prod`. They override those that the chart sets.
  options: {}
  env: []
  volumes: []
  volumeMounts: []
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

executors:
  # false: steps run in the pods of the members.
  enabled: true
  # null leaves the number to an autoscaler.
  replicas: 2
  slots: 4
  # How long a pod that is stopping waits for its steps, at most 3600.
  drainSeconds: 600
  options: {}
  env: []
  volumes: []
  volumeMounts: []
  resources:
    requests: {cpu: "1", memory: 1Gi}
  nodeSelector: {}
  tolerations: []
