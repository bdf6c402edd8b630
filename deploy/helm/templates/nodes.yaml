apiVersion: v1
kind: Service
metadata:
  name: paycore-node
  labels: {{ include "paycore.labels" "node" }}
spec:
  # Nodes find one another by name before any of them is ready: a majority must meet first.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "paycore.labels" "node" }}
  ports:
    - {name: grpc, port: 7100, targetPort: grpc, appProtocol: https}
    - {name: admin, port: 7400, targetPort: admin}
{{- /*
Kubernetes before 1.32 does not apply fsGroup to a ReadWriteOncePod volume, so the node could not write to it. The node locks its
directory itself. But without a cluster to look at, as in `helm template`, a node may already exist with that mode where it works.
*/}}
{{- $seesCluster := lookup "apps/v1" "StatefulSet" .Release.Namespace "" | empty | not }}
{{- $isOld := semverCompare "< 1.32.0-0" .Capabilities.KubeVersion.Version }}
{{- $accessMode := .Values.storage.accessMode | default (ternary "ReadWriteOnce" "ReadWriteOncePod" (or $seesCluster $isOld)) }}
{{- $ids := list }}
{{- range .Values.nodes }}
{{- $id := int .id }}
{{- if has $id $ids }}{{ fail (printf "nodes: the id %d is listed twice; give each node its own" $id) }}{{ end }}
{{- $ids = append $ids $id }}
---
# Each node is a StatefulSet of its own, so that it mounts only its own key and can be
# replaced under a new id: an id belongs to one volume for life.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paycore-node-{{ $id }}
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node, paycore/node: "{{ $id }}"}
spec:
  serviceName: paycore-node
  replicas: 1
  # Applying a change must not restart all nodes at once. Delete the pods one at a time.
  updateStrategy: {type: OnDelete}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node, paycore/node: "{{ $id }}"}
  template:
    metadata:
      labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: node, paycore/node: "{{ $id }}"}
    spec:
      {{- include "paycore.pod" (list $ "node" .zone) | nindent 6 }}
      # SIGTERM hands the leadership over, flushes, and ends within 30 seconds.
      terminationGracePeriodSeconds: 40
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "paycore.labels" "node" }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "paycore.labels" "node" }}
      containers:
        - name: node
          image: {{ quote $.Values.images.nodes }}
          env:
            - {name: PAYCORE__LOG__FORMAT, value: json}
            {{- include "paycore.threads" (list "PAYCORE__NODE__THREADS" $.Values.resources.node) | nindent 12 }}
          ports:
            - {name: grpc, containerPort: 7100}
            - {name: admin, containerPort: 7400}
          {{- if $.Values.idle }}
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          envFrom: [{secretRef: {name: paycore-backup, optional: true}}]
          {{- else }}
          envFrom: [{secretRef: {name: paycore-archive, optional: true}}]
          args:
            - node
            - --topology
            - /etc/paycore/cluster.toml
            - --id
            - "{{ $id }}"
            - --data
            - /var/lib/paycore/node
            - --listen
            - 0.0.0.0:7100
            - --admin
            - 0.0.0.0:7400
            {{- if .join }}
            - --join
            {{- end }}
          # The admin port answers while the node reads its disk, which can take minutes.
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 2
            failureThreshold: 60
            timeoutSeconds: 3
          # Checks the serving thread only. A restart does not help a node that has lost its peers.
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            failureThreshold: 6
            timeoutSeconds: 3
          {{- end }}
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            failureThreshold: 2
            timeoutSeconds: 3
          lifecycle:
            preStop:
              # Gives endpoints time to update before SIGTERM hands leadership over.
              sleep: {seconds: 2}
          resources: {{ toJson $.Values.resources.node }}
          {{- include "paycore.restrictedContainer" . | nindent 10 }}
          volumeMounts:
            - {name: cluster, mountPath: /etc/paycore, readOnly: true}
            - {name: tls, mountPath: /run/paycore/tls, readOnly: true}
            - {name: callbacks, mountPath: /run/paycore/callbacks, readOnly: true}
            - {name: banks, mountPath: /run/paycore/banks, readOnly: true}
            {{- if $.Values.idle }}
            - {name: identity, mountPath: /run/paycore/backup, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- end }}
            - {name: data, mountPath: /var/lib/paycore}
      volumes:
        {{- include "paycore.clusterVolumes" (list $ (printf "node-%d" $id)) | nindent 8 }}
        - name: callbacks
          secret: {secretName: paycore-callbacks, defaultMode: 0440}
        - name: banks
          secret: {secretName: paycore-banks, defaultMode: 0440, optional: true}
        {{- if $.Values.idle }}
        - name: identity
          secret: {secretName: paycore-backup-identity, defaultMode: 0440, optional: true}
        # Only while idle: `kubectl drain` and autoscalers refuse a pod with an emptyDir, and a running node needs none.
        - name: tmp
          emptyDir: {}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {{ include "paycore.labels" "node" }}
      {{- $storage := merge (dict) (.storage | default dict) (dict "size" $.Values.storage.node "class" $.Values.storage.class "accessMode" $accessMode) }}
      spec: {{ include "paycore.claim" (list $ (printf "paycore-node-%d" $id) $storage) }}
{{- end }}
