# An idle pod for the operator's commands, which must reach the nodes, and a volume for backups.
# It holds the gateways' certificate: allow only operators to exec into it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paycore-cli
  labels: {{ include "paycore.labels" "cli" }}
spec:
  serviceName: paycore-cli
  replicas: 1
  selector:
    matchLabels: {{ include "paycore.labels" "cli" }}
  template:
    metadata:
      labels: {{ include "paycore.labels" "cli" }}
    spec:
      {{- include "paycore.pod" (list $ "cli") | nindent 6 }}
      containers:
        - name: cli
          image: {{ quote $.Values.images.gateways }}
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          env:
            - {name: PAYCORE__CLUSTER__TOPOLOGY, value: /etc/paycore/cluster.toml}
            - {name: PAYCORE__CLIENT__ENDPOINT, value: "https://{{ include "paycore.gatewayHost" . }}:7100"}
            - {name: PAYCORE__CLIENT__CA, value: /run/paycore/tls/ca.pem}
          envFrom: [{secretRef: {name: paycore-backup, optional: true}}]
          resources: {{ toJson $.Values.resources.cli }}
          {{- include "paycore.restrictedContainer" . | nindent 10 }}
          volumeMounts:
            - {name: cluster, mountPath: /etc/paycore, readOnly: true}
            - {name: tls, mountPath: /run/paycore/tls, readOnly: true}
            - {name: banks, mountPath: /run/paycore/banks, readOnly: true}
            - {name: home, mountPath: /var/lib/paycore}
            - {name: tmp, mountPath: /tmp}
            - {name: backup, mountPath: /backup}
      volumes:
        {{- include "paycore.clusterVolumes" (list $ "gateway-1") | nindent 8 }}
        - name: banks
          secret: {secretName: paycore-banks, defaultMode: 0440, optional: true}
        - name: home
          emptyDir: {}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: backup
      spec: {{ include "paycore.claim" (list $ "paycore-cli" (dict "size" .Values.storage.backup "class" .Values.storage.class "accessMode" "ReadWriteOnce")) }}
