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
# When you add or remove a node, change minAvailable and both lists of ids.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paycore-node
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
spec:
  # All nodes but one. maxUnavailable would count only the StatefulSets that still have a pod, and so forget an evicted node.
  minAvailable: 2
  # A node that is not ready may still vote, so it goes only while all others are ready.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
    matchExpressions: [{key: paycore/node, operator: In, values: ["1", "2", "3"]}]
---
# A node that the budget above does not count is never evicted.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paycore-node-unlisted
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
spec:
  maxUnavailable: 0
  selector:
    matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node}
    matchExpressions: [{key: paycore/node, operator: NotIn, values: ["1", "2", "3"]}]
