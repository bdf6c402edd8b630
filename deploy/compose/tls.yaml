# Adds TLS and API keys to compose.yaml, with the files from make-tls. The spare node-4 needs a certificate and an entry here.
services:
  node-1:
    command: [node, --topology, /etc/paycore/cluster.toml, --id, "1", --data, /var/lib/paycore/node]
    secrets: [ca.pem, node-1.pem, node-1.key]
  node-2:
    command: [node, --topology, /etc/paycore/cluster.toml, --id, "2", --data, /var/lib/paycore/node]
    secrets: [ca.pem, node-2.pem, node-2.key]
  node-3:
    command: [node, --topology, /etc/paycore/cluster.toml, --id, "3", --data, /var/lib/paycore/node]
    secrets: [ca.pem, node-3.pem, node-3.key]
  gateway:
    command: [gateway, --keys, /run/secrets/keys.toml, --topology, /etc/paycore/cluster.toml, --number, "1"]
    secrets: [ca.pem, gateway-1.pem, gateway-1.key, keys.toml]
  backup:
    command: [cluster, backup, "${BACKUP_LOCATION:-/backup/live}", --follow]
    secrets: [ca.pem, gateway-1.pem, gateway-1.key]
  cli:
    environment:
      PAYCORE__CLIENT__ENDPOINT: https://gateway:7100
      PAYCORE__CLIENT__CA: /run/secrets/ca.pem
      PAYCORE_API_KEY:
    secrets: [ca.pem, gateway-1.pem, gateway-1.key]

configs:
  cluster:
    file: secrets/cluster.toml

secrets:
  keys.toml: {file: secrets/keys.toml}
  ca.pem: {file: secrets/certs/ca.pem}
  node-1.pem: {file: secrets/certs/node-1.pem}
  node-1.key: {file: secrets/certs/node-1.key}
  node-2.pem: {file: secrets/certs/node-2.pem}
  node-2.key: {file: secrets/certs/node-2.key}
  node-3.pem: {file: secrets/certs/node-3.pem}
  node-3.key: {file: secrets/certs/node-3.key}
  gateway-1.pem: {file: secrets/certs/gateway-1.pem}
  gateway-1.key: {file: secrets/certs/gateway-1.key}
