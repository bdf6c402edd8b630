{{- if .Values.certificates.issuer }}
{{- /* Names under this suffix give a process its role: see docs/tls.md. */}}
{{- $suffix := printf ".%s.paycore" .Values.name }}
{{- $names := dict "gateway" (concat (list (include "paycore.gatewayHost" .) (print "gateway" $suffix)) .Values.certificates.hosts) }}
{{- range .Values.nodes }}
{{- $node := printf "node-%d" (int .id) }}
{{- $_ := set $names $node (list (include "paycore.nodeHost" (list $ .)) (print "node" $suffix) (print $node $suffix)) }}
{{- end }}
{{- range $process, $dnsNames := $names }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paycore-{{ $process }}
  labels: {app.kubernetes.io/name: paycore}
spec:
  secretName: paycore-{{ $process }}-tls
  issuerRef: {{ toJson $.Values.certificates.issuer }}
  dnsNames: {{ toJson $dnsNames }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, encoding: PKCS8, rotationPolicy: Always}
  duration: 2160h
  # 45 days, because PaycoreCertificateExpires fires at 30.
  renewBefore: 1080h
{{- end }}
{{- end }}
