# Three nodes, a gateway and a simulated bank on one machine, for evaluation. See docs/deployment.md.
# Without compose/tls.yaml there is no TLS and there are no API keys, so ports are published on loopback only.
name: paycore

x-process: &process
  image: paycore
  pull_policy: never
  init: true
  restart: unless-stopped
  stop_grace_period: 40s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536
  configs:
    - source: cluster
      target: /etc/paycore/cluster.toml
  secrets: [callbacks, bank-sim]

x-health: &health
  interval: 5s
  timeout: 3s
  retries: 3
  start_period: 60s

services:
  node-1:
    <<: *process
    command: [node, --plaintext, --topology, /etc/paycore/cluster.toml, --id, "1", --data, /var/lib/paycore/node]
    ports: ["127.0.0.1:7401:7400"]
    volumes: ["node-1:/var/lib/paycore", "backup:/backup"]
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/node-1/7400; printf 'GET /livez HTTP/1.0\\r\\n\\r\\n' >&3; grep -q '^HTTP/1.. 200' <&3"]

  node-2:
    <<: *process
    command: [node, --plaintext, --topology, /etc/paycore/cluster.toml, --id, "2", --data, /var/lib/paycore/node]
    ports: ["127.0.0.1:7402:7400"]
    volumes: ["node-2:/var/lib/paycore", "backup:/backup"]
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/node-2/7400; printf 'GET /livez HTTP/1.0\\r\\n\\r\\n' >&3; grep -q '^HTTP/1.. 200' <&3"]

  node-3:
    <<: *process
    command: [node, --plaintext, --topology, /etc/paycore/cluster.toml, --id, "3", --data, /var/lib/paycore/node]
    ports: ["127.0.0.1:7403:7400"]
    volumes: ["node-3:/var/lib/paycore", "backup:/backup"]
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/node-3/7400; printf 'GET /livez HTTP/1.0\\r\\n\\r\\n' >&3; grep -q '^HTTP/1.. 200' <&3"]

  # Replaces a lost node. It starts only when it is named.
  node-4:
    <<: *process
    profiles: [spare]
    command: [node, --plaintext, --topology, /etc/paycore/cluster.toml, --id, "4", --data, /var/lib/paycore/node, --join]
    ports: ["127.0.0.1:7404:7400"]
    volumes: ["node-4:/var/lib/paycore", "backup:/backup"]
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/node-4/7400; printf 'GET /livez HTTP/1.0\\r\\n\\r\\n' >&3; grep -q '^HTTP/1.. 200' <&3"]

  gateway:
    <<: *process
    command: [gateway, --plaintext, --open, --topology, /etc/paycore/cluster.toml, --number, "1"]
    ports: ["127.0.0.1:7100:7100", "127.0.0.1:7200:7200", "127.0.0.1:7400:7400"]
    secrets: [callbacks, passwords, bank-sim]
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/gateway/7400; printf 'GET /readyz HTTP/1.0\\r\\n\\r\\n' >&3; grep -q '^HTTP/1.. 200' <&3"]

  bank:
    <<: *process
    command: [bank-sim, --listen, "bank:7300", --secret, /run/secrets/bank-sim, --data, /var/lib/paycore/bank, --files-at-once]
    volumes: ["bank:/var/lib/paycore"]
    secrets: [bank-sim]

  # The continuous backup. It is off by default, because it grows until it is pruned. A restored cluster needs a new location.
  backup:
    <<: *process
    profiles: [backup]
    command: [cluster, backup, "${BACKUP_LOCATION:-/backup/live}", --follow, --plaintext]
    volumes: ["backup:/backup"]
    secrets: []

  # Restores the backup and audits it once a day, or after ten minutes if that fails.
  backup-check:
    <<: *process
    profiles: [backup]
    entrypoint: [sh, -c, 'rm -rf "$$TMPDIR"/.paycore-work-*; while :; do if paycore "$$@"; then sleep 1d; else sleep 10m; fi; done', sh]
    command: [cluster, check-backup, "${BACKUP_LOCATION:-/backup/live}", --restore]
    environment:
      TMPDIR: /var/lib/paycore
    volumes: ["backup-check:/var/lib/paycore", "backup:/backup"]
    secrets: []

  # The command line: `docker compose run --rm cli cluster status --plaintext`.
  cli:
    <<: *process
    profiles: [tools]
    restart: "no"
    environment:
      PAYCORE__CLUSTER__TOPOLOGY: /etc/paycore/cluster.toml
      PAYCORE__CLIENT__ENDPOINT: http://gateway:7100
      # `check-backup` replays a continuous backup here, since /tmp is read-only.
      TMPDIR: /var/lib/paycore
    volumes: ["cli:/var/lib/paycore", "backup:/backup"]
    secrets: [bank-sim]

volumes:
  node-1:
  node-2:
  node-3:
  node-4:
  bank:
  cli:
  backup:
  backup-check:

configs:
  cluster:
    file: compose/cluster.toml

# `./make-secrets secrets` creates these.
secrets:
  callbacks:
    file: secrets/callbacks.secret
  passwords:
    file: secrets/passwords.secret
  bank-sim:
    file: secrets/bank-sim.secret
