{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace "paycore-cluster" | dig "data" "cluster.toml" "" }}
{{- $domain := regexFind `\.paycore-node\.[^:"]+` $installed | trimPrefix ".paycore-node." }}
{{- if and $domain (ne $domain (include "paycore.serviceDomain" .)) }}
{{- fail (printf "clusterDomain: the nodes' addresses and certificates are under %s. Keep that domain or, if the cluster has never formed, delete the ConfigMap paycore-cluster and issue new certificates" $domain) }}
{{- end -}}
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
