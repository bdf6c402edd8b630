{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace "paycore-cluster" | dig "data" "cluster.toml" "" }}
{{- $domain := regexFind `\.paycore-node\.[^:"]+` $installed | trimPrefix ".paycore-node." }}
{{- if and $domain (ne $domain (include "paycore.serviceDomain" .)) }}
{{- fail (printf "clusterDomain: the nodes' addresses and certificates are under %s. Keep that domain or, if the cluster has never formed, delete the ConfigMap paycore-cluster and issue new certificates" $domain) }}
{{- end }}
{{- /* Nodes refuse such a topology, but in a running cluster only at their next start. */}}
{{- $replicas := min (fromToml .Values.topology | dig "replicas" 3 | int) (len .Values.nodes) }}
{{- $counts := dict }}
{{- $usable := 0 }}
{{- range $place, $node := .Values.nodes }}
{{- $zone := $node.zone | default (printf "node %d" $place) }}
{{- $_ := set $counts $zone (add1 (get $counts $zone | default 0)) }}
{{- if le (get $counts $zone) (max (div $replicas 2) 1) }}{{ $usable = add1 $usable }}{{ end }}
{{- end }}
{{- if lt $usable $replicas }}
{{- fail (printf "nodes: too few zones: one would hold a majority of a group's %d replicas; add a node in another zone" $replicas) }}
{{- end }}
{{- range fromToml .Values.topology | dig "leader_zones" list }}
{{- if not (hasKey $counts .) }}{{ fail (printf "topology: leader_zones has %s, which is no node's zone" .) }}{{ end }}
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
