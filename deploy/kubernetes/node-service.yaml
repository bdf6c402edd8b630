# What all nodes share. Their StatefulSets come from `render-node`.
apiVersion: v1
kind: Service
metadata:
  name: paycore-node
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
spec:
  # Nodes find one another by name before any of them is ready: a majority must meet first.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
  ports:
    - {name: grpc, port: 7100, targetPort: grpc, appProtocol: https}
    - {name: admin, port: 7400, targetPort: admin}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paycore-node
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
spec:
  maxUnavailable: 1
  # A node that is not ready may be evicted, or a drain would wait for ever for the one that is broken.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
