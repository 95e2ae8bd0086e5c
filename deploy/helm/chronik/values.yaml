# docs/setup/kubernetes.md explains how to install, scale and upgrade.

image:
  # No image is published. Build one, then push it to your registry or load it into the cluster's nodes.
  repository: chronik
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Pod N is node N+1. Change this with `helm upgrade`, never with `kubectl scale`, which does not move the data.
replicas: 3
# With 0, empty volumes never form a new cluster. With any other number, all `replicas` pods form one if all their volumes are
# empty, until an upgrade finds a ready pod. `helm template` and Argo CD cannot see pods, so set 0 there after the first start.
initialVoters: 3
# For new topics, at most `replicas`.
replicationFactor: 3

# A pod is not ready before DNS caches can have dropped its old address. CoreDNS keeps records for 30 seconds.
dnsCacheSeconds: 30
# The id of a node that must not open its data, for `chronik-server recover-metadata`; 0 for none.
maintenanceNode: 0

scaleDown:
  # Run a Job that moves the data off the surplus nodes before Helm deletes their pods.
  enabled: true
  # Give Helm a --timeout that is at least this long.
  timeoutSeconds: 3600

# A Secret with the keys `admin-api-key` and `join-secret` (16 or more characters each, no spaces). Empty: the chart generates
# one and reuses it on upgrades. Set this if you use `helm template`, as Argo CD does, because that generates new values each time.
existingSecret: ""

persistence:
  size: 20Gi
  # Empty: the cluster's default class.
  storageClass: ""
  # What happens to a pod's volume after a scale-down: Retain or Delete. With Delete, `kubectl scale` destroys data.
  whenScaled: Retain
  # A second volume for older records. The first then holds only the WAL files, and can be small and fast.
  # docs/setup/kubernetes.md describes how to add it to an existing release.
  segments:
    enabled: false
    size: 100Gi
    storageClass: ""

rack:
  # The pod label whose value is the node's rack; empty for none. Kubernetes 1.35 and later copy this one from the pod's node.
  podLabel: topology.kubernetes.io/zone

tls:
  # TLS for Kafka clients and the admin API: a Secret with tls.crt, tls.key and ca.crt. The certificate needs the names
  # *.NAME-headless.NAMESPACE.svc.CLUSTERDOMAIN and NAME.NAMESPACE.svc.CLUSTERDOMAIN, and the external host if there is one.
  secretName: ""

nodeTls:
  # Mutual TLS between nodes: a Secret with tls.crt, tls.key and ca.crt, from a CA that signs nothing else. The certificate
  # needs the name *.NAME-headless.NAMESPACE.svc.CLUSTERDOMAIN.
  secretName: ""
  # Without secretName, generate a certificate that is valid for ten years. Has no effect with `helm template` and Argo CD.
  generate: true
  # To switch a running cluster to TLS, upgrade with false and then with true.
  required: true

networkPolicy:
  # With allowClients set, only this release's pods reach the ports between nodes. Needs a network plugin that enforces policies.
  enabled: true
  # true: open all other ports to every source, whatever other policies say. false: your own policies must admit the clients.
  # Unset: the chart adds no policy, and `helm upgrade` keeps an installed one open or closed.
  # allowClients: true
  # Admit no clients until an upgrade without this value, which then decides as an installation does.
  closedForRestore: false

# Continuous backup (docs/data/backup.md).
backup:
  # Empty: no backup.
  bucket: ""
  # s3, gcs, azure, or local for a shared directory from extraVolumes.
  backend: s3
  prefix: ""
  region: ""
  # For MinIO or Ceph.
  endpoint: ""
  # A Secret with the keys `access-key` and `secret-key`. Empty: the workload identity of the ServiceAccount.
  existingSecret: ""

sasl:
  # Kafka clients must authenticate, on all listeners. Like acl, this needs TLS between nodes, or `insecure = true` in config.
  enabled: false
  # PLAIN and OAUTHBEARER need tls.secretName, or `insecure = true` in config.
  mechanisms: [SCRAM-SHA-512]

acl:
  # Unset: a new cluster enforces ACLs if it has SASL, and an existing one keeps its choice.
  # enabled: true
  # Needs enabled: true.
  superUsers: ["User:admin"]

# A listener for clients outside Kubernetes, with one Service per pod.
external:
  enabled: false
  # NodePort: pod N is advertised as host:(firstNodePort + N). LoadBalancer: as host:9094, where host contains {ordinal}.
  type: NodePort
  # For example kafka.example.com, or kafka-{ordinal}.example.com.
  host: ""
  firstNodePort: 31090
  # For each Service; {ordinal} is replaced in the values.
  annotations: {}
  # Permit this listener without SASL.
  allowUnauthenticated: false

serviceMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  interval: 15s
  labels: {}
  # A Secret whose entry api-key is an API key with the role read. With ACLs, Prometheus gets only totals without it.
  keySecret: ""

prometheusRule:
  # The alerts of this release. Needs serviceMonitor.
  enabled: false
  labels: {}

podDisruptionBudget:
  enabled: true

# More settings, as the text of a configuration file (docs/reference/configuration.md).
config: ""
# More variables, volumes and mounts for the nodes, in Kubernetes's syntax.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The node derives its memory budgets from the limit.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

# Whether pods must run on different Kubernetes nodes: required or preferred. Use required in production.
podAntiAffinity: preferred
nodeAffinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# Empty: the namespace's default account. Its API token is not mounted.
serviceAccountName: ""
serviceAccount:
  # Create the account. Without serviceAccountName, it has the StatefulSet's name.
  create: false
  # For workload identity, such as eks.amazonaws.com/role-arn or iam.gke.io/gcp-service-account.
  annotations: {}
terminationGracePeriodSeconds: 30
clusterDomain: cluster.local

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
