# Policies add up: this one closes every pod except to Prometheus, and the others open single ports.
# Egress stays open, because banks, webhook receivers and the backup's bucket can be anywhere.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: paycore
  labels: {app.kubernetes.io/name: paycore}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: paycore}
  ingress:
    - ports: [{port: 7400}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote .Values.monitoring.namespace }}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: paycore-node
  labels: {{ include "paycore.labels" "node" }}
spec:
  podSelector:
    matchLabels: {{ include "paycore.labels" "node" }}
  ingress:
    - ports: [{port: 7100}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: paycore}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: paycore-gateway
  labels: {{ include "paycore.labels" "gateway" }}
spec:
  podSelector:
    matchLabels: {{ include "paycore.labels" "gateway" }}
  ingress:
    - ports: [{port: 7100}, {port: 7200}]
