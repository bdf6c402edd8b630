{{- if .Values.monitoring.operator }}
{{- $labels := merge (dict "app.kubernetes.io/name" "paycore") .Values.monitoring.labels }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: paycore
  labels: {{ toJson $labels }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {app.kubernetes.io/name: paycore}
  endpoints:
    - port: admin
      path: /metrics
      interval: 15s
      scrapeTimeout: 5s
      {{- if ne .Release.Namespace "paycore" }}
      # The alerts tell clusters apart by their job.
      relabelings: [{targetLabel: job, replacement: paycore-{{ .Release.Namespace }}}]
      {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: paycore
  labels: {{ toJson $labels }}
spec:
  {{- .Files.Get "alerts.yaml" | nindent 2 }}
{{- end }}
