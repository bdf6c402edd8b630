# One cluster in a namespace of its own. Copy this file, and pass the copy to every `helm upgrade`.

# Two images, because an upgrade must replace every node's pod before it changes the gateways.
images:
  nodes: paycore
  # Also for the CLI and the backup.
  gateways: paycore

# The cluster's name, in certificates and backups.
name: kubernetes

# The DNS domain of the Kubernetes cluster. It is part of the addresses and the certificates.
clusterDomain: cluster.local

# An id belongs to one volume for life. A node that is added to an existing cluster needs `join: true`.
# `zone: NAME` keeps a node on workers with that topology.kubernetes.io/zone, and spreads each group's replicas over the zones.
# `storage: {size: 500Gi}` gives a new node another volume than the rest. It also takes `class` and `accessMode`.
nodes:
  - {id: 1}
  - {id: 2}
  - {id: 3}

# The topology, without its name, nodes and gateways. A change restarts no pod.
topology: |
  # Fixed when the cluster is created. It is the most groups that the cluster can have.
  shards = 16
  # Business days end at midnight at this offset from UTC. It cannot change after the first start.
  day_offset = "+08:00"
  # Read only at the first start. Later, use `paycore cluster scale`.
  groups = 1
  # For three data centres, set these two, and give the nodes their zones.
  # replicas = 5
  # leader_zones = ["east", "west"]

  [tls]
  ca = "/run/paycore/tls/ca.pem"
  cert = "/run/paycore/tls/{id}.pem"
  key = "/run/paycore/tls/{id}.key"

  [callbacks]
  secret = "/run/paycore/callbacks/callbacks.secret"

  [passwords]
  secret = "/run/paycore/passwords/passwords.secret"

  # Add [archive] to move old history into a bucket. The Secret paycore-archive holds its AWS_* variables.
  # Add a section for each bank. The files of the Secret paycore-banks are in /run/paycore/banks.

gateways:
  # In each of `zones`, if that is set.
  replicas: 2
  # Zones of the nodes, such as [east, west]. Each gets gateways of its own, which send stale reads to the nodes there.
  zones: []
  # Such as [--public-url, "https://pay.example.com"].
  flags: []

# For new volumes. To grow an existing one, edit its claim.
storage:
  # Empty for the default class.
  class: ""
  node: 100Gi
  # Of a node's volume. Empty means ReadWriteOnce, or ReadWriteOncePod under `helm template` for Kubernetes 1.32 or newer.
  accessMode: ""
  # For single backups, and for the continuous backup's check, which needs twice the data.
  backup: 200Gi

# A node or gateway has a thread for each core of its CPU limit, or else of its request, and at most one for each 64Mi of its memory limit.
resources:
  node:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 4Gi}
  gateway:
    requests: {cpu: "1", memory: 256Mi}
    limits: {memory: 1Gi}
  # Also for the backup and its check, which loads the largest shard.
  cli:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 4Gi}

# Fields of the pods' specs. A field under `node`, `gateway`, `cli` or `backup` replaces the one under `all`.
pods:
  all:
    # Such as [{name: registry}].
    imagePullSecrets: []
    # An account that you have created, such as one with a cloud role for the buckets.
    serviceAccountName: ""
    priorityClassName: ""
    tolerations: []
    nodeSelector: {}
  node: {}
  gateway: {}
  cli: {}
  backup: {}

certificates:
  # A cert-manager issuer of a private CA, such as {kind: Issuer, name: paycore}. Without one, create the TLS Secrets yourself.
  issuer: {}
  # Further DNS names that the issuer puts into the gateways' certificate, such as a load balancer's.
  hosts: []

backup:
  # s3://BUCKET/PREFIX turns the continuous backup on. The Secret paycore-backup holds its AWS_* variables.
  location: ""
  # age public keys. The check then needs a private key, as the file `identity` of the Secret paycore-backup-identity.
  encryptTo: []
  checkSchedule: "0 3 * * *"
  # Such as 720h: after each successful check, delete what is older. Empty keeps everything.
  keep: ""

monitoring:
  # The only namespace that may reach the admin ports, which have no authentication.
  namespace: monitoring
  # Creates a ServiceMonitor and the alerts for the Prometheus operator, with the labels by which it selects them.
  operator: false
  labels: {}

# For a restore: new node pods mount their volumes but start no node, and no gateway or backup runs.
idle: false
