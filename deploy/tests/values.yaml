# Every option of the chart, for a cluster whose node 2 has been replaced.
name: shop
clusterDomain: shop.internal
nodes:
  - {id: 1, zone: a}
  - {id: 3, zone: c}
  - {id: 4, zone: b, join: true, storage: {size: 500Gi}}
gateways: {replicas: 3, flags: [--public-url, "https://pay.example.com"]}
storage: {class: fast, accessMode: ReadWriteOnce}
pods:
  all: {imagePullSecrets: [{name: registry}], serviceAccountName: shop, priorityClassName: normal}
  node: {priorityClassName: high, tolerations: [{key: ledger, operator: Exists}], nodeSelector: {pool: ledger}}
certificates: {issuer: {kind: Issuer, name: paycore}, hosts: [pay.example.com]}
backup: {location: "s3://backups/shop", encryptTo: [age1example], keep: 720h}
monitoring: {operator: true, labels: {release: prometheus}}
