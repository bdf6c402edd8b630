{{/* Names, labels and selectors equal those in deploy/kubernetes, so that Helm can adopt a cluster made from those files. */}}
{{- define "paycore.labels" -}}
{app.kubernetes.io/name: paycore, app.kubernetes.io/component: {{ . }}}
{{- end }}

{{/* Takes the root context and a node. */}}
{{- define "paycore.nodeHost" -}}
paycore-node-{{ int (last .).id }}-0.paycore-node.{{ (first .).Release.Namespace }}.svc.cluster.local
{{- end }}

{{- define "paycore.gatewayHost" -}}
paycore-gateway.{{ .Release.Namespace }}.svc.cluster.local
{{- end }}

{{- define "paycore.restrictedPod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "paycore.restrictedContainer" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The topology and one certificate. Takes the root context and a process, such as node-2. All gateways are gateway-1. */}}
{{- define "paycore.clusterVolumes" -}}
{{- $process := last . -}}
- name: cluster
  configMap: {name: paycore-cluster}
- name: tls
  secret:
    secretName: paycore-{{ replace "gateway-1" "gateway" $process }}-tls
    defaultMode: 0440
    {{- if (first .).Values.certificates.issuer }}
    items:
      - {key: ca.crt, path: ca.pem}
      - {key: tls.crt, path: {{ $process }}.pem}
      - {key: tls.key, path: {{ $process }}.key}
    {{- end }}
{{- end }}
