# The namespace of all paycore resources, with the strictest pod security standard.
apiVersion: v1
kind: Namespace
metadata:
  name: paycore
  labels:
    app.kubernetes.io/name: paycore
    pod-security.kubernetes.io/enforce: restricted
