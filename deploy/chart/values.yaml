# The guide to this chart is docs/operating/kubernetes.md.

# Number of members: 3, 5, 7 or 9. You can raise it later, but not lower it.
members: 3

image:
  # Build the image from deploy/Dockerfile, push it to your registry, and name it here.
  repository: quorate
  # An empty tag means the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets with credentials for the registry.
  pullSecrets: []

# Services to run besides etcd: zookeeper, chubby, documents. etcd always runs, because it answers the probes.
services: []

# Further settings for every member, as in a configuration file, for example `electionMs: 1000`.
# See docs/reference/settings.md. A change restarts the members one at a time.
settings: {}

# With OnDelete, an upgrade restarts no member, and a pod gets the change when you delete it. Use that to repair a member
# that is down, because the chart then refuses a rolling update that would cost the cluster its majority.
updateStrategy: RollingUpdate

# Names of Secrets to mount at /etc/quorate/secrets/NAME, for settings that name a file.
secretMounts: []

# Name of a Secret with the key `operator-token`. If it is empty, the chart generates a token.
operatorTokenSecret: ""

tls:
  # `enabled` decides whether all connections are encrypted. Without it, a new cluster uses TLS, and an installed one
  # keeps what it has, because members with and without TLS cannot talk to each other. With `enabled: false`, whoever
  # reaches a pod can read and change all data.
  # enabled: true

  # Whether clients need a certificate, too.
  clientCertAuth: true
  # Names of your own Secrets with `tls.crt`, `tls.key` and `ca.crt`, as cert-manager writes them. Give both or neither.
  # If they are empty, the chart generates a certificate authority and both certificates.
  memberSecret: ""
  clientSecret: ""

storage:
  # Allow at least four times the storage quota, which is 2 GiB by default, plus 512 MiB.
  size: 10Gi
  # An empty name means the default storage class. Every write waits for the disk, so prefer SSDs.
  className: ""

# The quota on etcd's memory follows the limit, unless you set `settings.quotaMemoryBytes`.
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }

backup:
  enabled: false
  # The QuorateBackupOld alert expects at least one backup a day.
  schedule: "17 */6 * * *"
  # Number of backups to keep on the volume. Older ones are deleted after each successful backup.
  keep: 8
  # Name of your own PersistentVolumeClaim. If it is empty, the chart creates one, which `helm uninstall` leaves in
  # place.
  claimName: ""
  size: 20Gi
  className: ""
  # A container that runs after each backup and copies /backups elsewhere: `image`, `args`, `envFrom` and so on.
  upload: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }

# Makes the first three pods of a new installation wait until you have given them a backup.
restore: false

monitoring:
  # Creates a PodMonitor for the Prometheus Operator.
  podMonitor: false
  # Creates a PrometheusRule from this text: --set-file monitoring.rules=deploy/alerts.yaml
  rules: ""
  # Labels by which your Prometheus selects these two objects.
  labels: {}

networkPolicy:
  enabled: true
  # The pods that may use the services, as NetworkPolicy peers. The default is every pod in the same namespace.
  clients:
    - podSelector: {}
  # The pods that may scrape the metrics. The default is every pod in the namespace `monitoring`.
  scrapers:
    - namespaceSelector:
        matchLabels: { kubernetes.io/metadata.name: monitoring }

# Makes the API server itself refuse to shrink the cluster, which also covers `kubectl scale`, `helm rollback` and Argo
# CD. It is off by default, because creating a ValidatingAdmissionPolicy needs cluster-wide rights.
admissionPolicy: false

# The DNS domain of your Kubernetes cluster.
clusterDomain: cluster.local

# On OpenShift, set runAsUser and fsGroup to null, so that the platform can choose them.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
