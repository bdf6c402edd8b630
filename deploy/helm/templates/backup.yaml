{{- define "paycore.backupContainer" -}}
image: {{ quote .Values.images.gateways }}
envFrom:
  - secretRef: {name: paycore-backup}
  - {prefix: ARCHIVE_, secretRef: {name: paycore-archive, optional: true}}
resources: {{ toJson .Values.resources.cli }}
{{ include "paycore.restrictedContainer" . }}
{{- end }}

{{- $backup := .Values.backup }}
{{- if and $backup.location (not .Values.idle) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: paycore-backup
  labels: {{ include "paycore.labels" "backup" }}
spec:
  # A location takes one writer at a time.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ include "paycore.labels" "backup" }}
  template:
    metadata:
      labels: {{ include "paycore.labels" "backup" }}
    spec:
      {{- include "paycore.pod" (list $ "backup") | nindent 6 }}
      containers:
        - name: backup
          {{- include "paycore.backupContainer" . | nindent 10 }}
          # As process 1, the backup would ignore SIGTERM. `timeout 0` only passes signals on.
          command: [timeout, "0", paycore]
          args:
            - cluster
            - backup
            - {{ quote $backup.location }}
            - --follow
            {{- range $backup.encryptTo }}
            - --encrypt-to={{ . }}
            {{- end }}
          volumeMounts:
            - {name: cluster, mountPath: /etc/paycore, readOnly: true}
            - {name: tls, mountPath: /run/paycore/tls, readOnly: true}
      volumes:
        {{- include "paycore.clusterVolumes" (list $ "gateway-1") | nindent 8 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: paycore-backup-check
  labels: {{ include "paycore.labels" "backup-check" }}
spec:
  schedule: {{ quote $backup.checkSchedule }}
  concurrencyPolicy: Forbid
  # A finished pod keeps its volume, so keep only the last failure, for its log.
  successfulJobsHistoryLimit: 0
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 0
      # A pod that cannot start must fail and raise the alert, or it would block all later checks unnoticed.
      activeDeadlineSeconds: 72000
      template:
        metadata:
          labels: {{ include "paycore.labels" "backup-check" }}
        spec:
          {{- include "paycore.pod" (list $ "backup") | nindent 10 }}
          restartPolicy: Never
          {{- if $backup.keep }}
          containers:
            - name: prune
              {{- include "paycore.backupContainer" . | nindent 14 }}
              args:
                - cluster
                - prune-backups
                - {{ quote $backup.location }}
                - --keep
                - {{ quote $backup.keep }}
                {{- if $backup.encryptTo }}
                - --identity=/run/paycore/backup/identity
                {{- end }}
              volumeMounts:
                - {name: identity, mountPath: /run/paycore/backup, readOnly: true}
                - {name: replay, mountPath: /tmp}
          # Nothing is deleted unless the check has passed.
          initContainers:
          {{- else }}
          containers:
          {{- end }}
            - name: check
              {{- include "paycore.backupContainer" . | nindent 14 }}
              args:
                - cluster
                - check-backup
                - {{ quote $backup.location }}
                - --restore
                {{- if $backup.encryptTo }}
                - --identity=/run/paycore/backup/identity
                {{- end }}
              volumeMounts:
                - {name: identity, mountPath: /run/paycore/backup, readOnly: true}
                - {name: replay, mountPath: /tmp}
          volumes:
            - name: identity
              secret: {secretName: paycore-backup-identity, defaultMode: 0440, optional: true}
            - name: replay
              ephemeral:
                volumeClaimTemplate:
                  spec:
                    accessModes: [ReadWriteOnce]
                    resources: {requests: {storage: {{ quote .Values.storage.backup }}}}
                    {{- with .Values.storage.class }}
                    storageClassName: {{ quote . }}
                    {{- end }}
{{- end }}
