{{/* Names, labels and selectors equal those in deploy/kubernetes, so that Helm can adopt a cluster made from those files. */}}
{{- define "paycore.labels" -}}
{app.kubernetes.io/name: paycore, app.kubernetes.io/component: {{ . }}}
{{- end }}

{{/* `helm upgrade --reuse-values` leaves out the defaults of values that the installed chart lacked, so templates allow for that. */}}
{{- define "paycore.serviceDomain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain | default "cluster.local" }}
{{- end }}

{{/* Takes the root context and a node. */}}
{{- define "paycore.nodeHost" -}}
paycore-node-{{ int (last .).id }}-0.paycore-node.{{ include "paycore.serviceDomain" (first .) }}
{{- end }}

{{- define "paycore.gatewayHost" -}}
paycore-gateway.{{ include "paycore.serviceDomain" . }}
{{- end }}

{{/* What every pod has. Takes the root context, the pod's section of `pods`, and its zone, if it has one. */}}
{{- define "paycore.pod" -}}
{{- $pods := (first .).Values.pods | default dict }}
{{- $settings := deepCopy ($pods.all | default dict) }}
{{- range $key, $value := get $pods (index . 1) | default dict }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- with slice . 2 | compact }}
{{- $_ := set $settings "nodeSelector" (merge (dict "topology.kubernetes.io/zone" (first .)) ($settings.nodeSelector | default dict)) }}
{{- end }}
{{- /* Kubernetes copies the name to this older field and back, so a removed account would return unless Helm owns both. */}}
{{- $_ := set $settings "serviceAccount" $settings.serviceAccountName }}
{{- range $key, $value := $settings }}
{{- if $value }}{{ printf "%s: %s\n" $key (toJson $value) }}{{ end }}
{{- end -}}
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

{{/* A quantity such as 500m or 1Gi as a plain number, or 0 if it is unset. */}}
{{- define "paycore.quantity" -}}
{{- $text := . | default 0 | toString }}
{{- $unit := regexFind "[a-zA-Z]*$" $text }}
{{- $factors := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mulf (trimSuffix $unit $text) (get $factors $unit | default 1) }}
{{- end }}

{{/*
A process counts its threads by the CPU limit, but it cannot see the request, and without a limit it would take every core of the
worker. By itself it takes at most 64, and one for each 64 MiB of the memory limit. A number that is set escapes the second bound, so a
larger request is left to the process. Takes the variable's name and the resources.
*/}}
{{- define "paycore.threads" -}}
{{- $resources := last . | default dict }}
{{- $cores := include "paycore.quantity" ($resources.requests).cpu | float64 | ceil }}
{{- $memory := include "paycore.quantity" ($resources.limits).memory | float64 }}
{{- $fits := or (eq $memory 0.0) (le $cores (divf $memory 67108864 | maxf 1)) }}
{{- if and (not ($resources.limits).cpu) (gt $cores 0.0) (le $cores 64.0) $fits -}}
- {name: {{ first . }}, valueFrom: {resourceFieldRef: {resource: requests.cpu}}}
{{- end }}
{{- end }}

{{/*
The spec of a StatefulSet's claim template. Kubernetes refuses to change it, so an existing StatefulSet keeps its own.
Takes the root context, the StatefulSet's name, and the size, class and access mode for a new one.
*/}}
{{- define "paycore.claim" -}}
{{- $new := last . }}
{{- $claim := dict "accessModes" (list $new.accessMode) "resources" (dict "requests" (dict "storage" $new.size)) }}
{{- with $new.class }}{{ $_ := set $claim "storageClassName" . }}{{ end }}
{{- with lookup "apps/v1" "StatefulSet" (first .).Release.Namespace (index . 1) }}
{{- $claim = omit (first .spec.volumeClaimTemplates).spec "volumeMode" }}
{{- end }}
{{- toJson $claim }}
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
