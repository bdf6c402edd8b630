apiVersion: v1
kind: ConfigMap
metadata:
  name: paycore-cluster
  labels: {app.kubernetes.io/name: paycore}
data:
  cluster.toml: |
    name = {{ quote .Values.name }}
    {{- trim .Values.topology | nindent 4 }}
    {{- range .Values.nodes }}

    [[nodes]]
    id = {{ int .id }}
    grpc = "{{ include "paycore.nodeHost" (list $ .) }}:7100"
    {{- with .zone }}
    zone = {{ quote . }}
    {{- end }}
    {{- end }}

    [[gateways]]
    grpc = "{{ include "paycore.gatewayHost" . }}:7100"
    http = "{{ include "paycore.gatewayHost" . }}:7200"
