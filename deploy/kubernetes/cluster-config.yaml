# The topology, shared by all pods. Node N is the only pod of the StatefulSet paycore-node-N.
apiVersion: v1
kind: ConfigMap
metadata:
  name: paycore-cluster
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore}
data:
  cluster.toml: |
    name = "kubernetes"
    # Fixed when the cluster is created. It is the most groups that the cluster can have.
    shards = 16
    # Business days end at midnight at this offset from UTC. It cannot change after the first start.
    day_offset = "+08:00"
    # Read only at the first start. Later, use `paycore cluster scale`.
    groups = 1

    [[nodes]]
    id = 1
    grpc = "paycore-node-1-0.paycore-node.paycore.svc.cluster.local:7100"

    [[nodes]]
    id = 2
    grpc = "paycore-node-2-0.paycore-node.paycore.svc.cluster.local:7100"

    [[nodes]]
    id = 3
    grpc = "paycore-node-3-0.paycore-node.paycore.svc.cluster.local:7100"

    [[gateways]]
    grpc = "paycore-gateway.paycore.svc.cluster.local:7100"
    http = "paycore-gateway.paycore.svc.cluster.local:7200"

    [consensus]
    heartbeat_ms = 200
    election_min_ms = 1600
    election_max_ms = 2000

    # {id} is the name of the process: node-1, gateway-1.
    [tls]
    ca = "/run/paycore/tls/ca.pem"
    cert = "/run/paycore/tls/{id}.pem"
    key = "/run/paycore/tls/{id}.key"
    clients = "optional"

    [callbacks]
    secret = "/run/paycore/callbacks/callbacks.secret"

    [passwords]
    secret = "/run/paycore/passwords/passwords.secret"

    # One section for each bank, with its secret in the Secret paycore-banks. See docs/banks.md.
    # [[banks]]
    # name = "sim"
    # number = 1
    # address = "https://bank.example:443"
    # secret = "/run/paycore/banks/bank-sim.secret"
