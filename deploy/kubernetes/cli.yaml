# An idle pod for the operator's commands, which must reach the nodes, and a volume for backups.
# It holds the gateways' certificate: allow only operators to exec into it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paycore-cli
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: cli}
spec:
  serviceName: paycore-cli
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: cli}
  template:
    metadata:
      labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: cli}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: cli
          image: paycore
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          env:
            - {name: PAYCORE__CLUSTER__TOPOLOGY, value: /etc/paycore/cluster.toml}
            - {name: PAYCORE__CLIENT__ENDPOINT, value: "https://paycore-gateway.paycore.svc.cluster.local:7100"}
            - {name: PAYCORE__CLIENT__CA, value: /run/paycore/tls/ca.pem}
          # Checking a backup loads its largest shard.
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cluster, mountPath: /etc/paycore, readOnly: true}
            - {name: tls, mountPath: /run/paycore/tls, readOnly: true}
            - {name: banks, mountPath: /run/paycore/banks, readOnly: true}
            - {name: home, mountPath: /var/lib/paycore}
            - {name: tmp, mountPath: /tmp}
            - {name: backup, mountPath: /backup}
      volumes:
        - name: cluster
          configMap: {name: paycore-cluster}
        - name: tls
          secret: {secretName: paycore-gateway-tls, defaultMode: 0440}
        - name: banks
          secret: {secretName: paycore-banks, defaultMode: 0440, optional: true}
        - name: home
          emptyDir: {}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: backup
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 200Gi}}
