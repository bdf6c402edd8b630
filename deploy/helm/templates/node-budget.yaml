{{- $ids := list }}
{{- range .Values.nodes }}{{ $ids = append $ids (int .id | toString) }}{{ end }}
{{- $needed := sub (len $ids) 1 }}
{{- /* Two nodes are the majority of two, and of three whose lost node was dropped too early. */}}
{{- if or (eq (len $ids) 2) (include "paycore.isSwap" .) }}{{ $needed = len $ids }}{{ end -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paycore-node
  labels: {{ include "paycore.labels" "node" }}
spec:
  # All nodes but one. maxUnavailable would count only the StatefulSets that still have a pod, and so forget an evicted node.
  minAvailable: {{ $needed }}
  # Clears the field in a budget that Helm adopts.
  maxUnavailable: null
  # A node that is not ready may still vote, so it goes only while all others are ready. A lone node has no others.
  unhealthyPodEvictionPolicy: {{ ternary "AlwaysAllow" "IfHealthyBudget" (eq (int $needed) 0) }}
  selector:
    matchLabels: {{ include "paycore.labels" "node" }}
    # A node that is being removed must not count for one of these.
    matchExpressions: [{key: paycore/node, operator: In, values: {{ toJson $ids }}}]
---
# The plain manifests have this budget too. Left behind after an adoption, it would overlap the one above and block every drain of an added node.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paycore-node-unlisted
  labels: {{ include "paycore.labels" "node" }}
spec:
  maxUnavailable: 0
  selector:
    matchLabels: {{ include "paycore.labels" "node" }}
    matchExpressions: [{key: paycore/node, operator: NotIn, values: {{ toJson $ids }}}]

{{- /*
Not empty if this upgrade drops one node and adds another. The new one is ready before it has the old one's replicas, so no
node can be spared.
*/}}
{{- define "paycore.isSwap" }}
{{- $adds := false }}
{{- $existing := dict }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- if hasPrefix "paycore-node-" .metadata.name }}{{ $_ := set $existing .metadata.name true }}{{ end }}
{{- end }}
{{- range .Values.nodes }}
{{- $name := printf "paycore-node-%d" (int .id) }}
{{- if and .join (not (hasKey $existing $name)) }}{{ $adds = true }}{{ end }}
{{- $_ := unset $existing $name }}
{{- end }}
{{- if and $adds $existing }}true{{ end }}
{{- end }}
