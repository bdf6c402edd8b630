# Gateways are stateless: scale them with the load.
apiVersion: v1
kind: Service
metadata:
  name: paycore-gateway
  labels: {{ include "paycore.labels" "gateway" }}
spec:
  selector: {{ include "paycore.labels" "gateway" }}
  ports:
    - {name: grpc, port: 7100, targetPort: grpc, appProtocol: https}
    - {name: http, port: 7200, targetPort: http, appProtocol: https}
---
# Apart from the APIs, so that exposing them does not expose the metrics.
apiVersion: v1
kind: Service
metadata:
  name: paycore-gateway-admin
  labels: {{ include "paycore.labels" "gateway" }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "paycore.labels" "gateway" }}
  ports:
    - {name: admin, port: 7400, targetPort: admin}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paycore-gateway
  labels: {{ include "paycore.labels" "gateway" }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ include "paycore.labels" "gateway" }}
{{- $nodeZones := list }}
{{- range .Values.nodes }}{{ $nodeZones = append $nodeZones .zone }}{{ end }}
{{- /* A pod cannot see its worker's zone, so each zone has a Deployment of its own. */}}
{{- range $zone := .Values.gateways.zones | default (list "") }}
{{- if and $zone (not (has $zone $nodeZones)) }}
{{- fail (printf "gateways.zones: no node has the zone %s; list only zones of `nodes`" $zone) }}
{{- end }}
{{- $labels := include "paycore.labels" "gateway" }}
{{- with $zone }}{{ $labels = printf "%s, paycore/zone: %q}" (trimSuffix "}" $labels) . }}{{ end }}
{{- with $ }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: paycore-gateway{{ with $zone }}-{{ lower . | replace "_" "-" }}{{ end }}
  labels: {{ include "paycore.labels" "gateway" }}
spec:
  replicas: {{ ternary 0 .Values.gateways.replicas .Values.idle }}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      {{- include "paycore.pod" (list $ "gateway" $zone) | nindent 6 }}
      terminationGracePeriodSeconds: 40
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "paycore.labels" "gateway" }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "paycore.labels" "gateway" }}
      containers:
        - name: gateway
          image: {{ quote $.Values.images.gateways }}
          args:
            - gateway
            - --topology
            - /etc/paycore/cluster.toml
            - --listen
            - 0.0.0.0:7100
            - --http
            - 0.0.0.0:7200
            - --keys
            - /run/paycore/keys/keys.toml
            - --admin
            - 0.0.0.0:7400
            {{- with $zone }}
            - --zone
            - {{ quote . }}
            {{- end }}
            {{- range .Values.gateways.flags }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: PAYCORE__LOG__FORMAT, value: json}
            {{- include "paycore.threads" (list "PAYCORE__GATEWAY__THREADS" .Values.resources.gateway) | nindent 12 }}
          ports:
            - {name: grpc, containerPort: 7100}
            - {name: http, containerPort: 7200}
            - {name: admin, containerPort: 7400}
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 1
            failureThreshold: 30
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            failureThreshold: 3
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            failureThreshold: 2
            timeoutSeconds: 3
          lifecycle:
            preStop:
              # The Service stops sending new connections before the gateway refuses them.
              sleep: {seconds: 5}
          resources: {{ toJson $.Values.resources.gateway }}
          {{- include "paycore.restrictedContainer" . | nindent 10 }}
          volumeMounts:
            - {name: cluster, mountPath: /etc/paycore, readOnly: true}
            - {name: tls, mountPath: /run/paycore/tls, readOnly: true}
            - {name: keys, mountPath: /run/paycore/keys, readOnly: true}
            - {name: callbacks, mountPath: /run/paycore/callbacks, readOnly: true}
            - {name: passwords, mountPath: /run/paycore/passwords, readOnly: true}
            - {name: banks, mountPath: /run/paycore/banks, readOnly: true}
      volumes:
        {{- include "paycore.clusterVolumes" (list $ "gateway-1") | nindent 8 }}
        # keys.toml, as `paycore keys new` makes it. Gateways reload it when it changes.
        - name: keys
          secret: {secretName: paycore-keys, defaultMode: 0440}
        - name: callbacks
          secret: {secretName: paycore-callbacks, defaultMode: 0440}
        - name: passwords
          secret: {secretName: paycore-passwords, defaultMode: 0440}
        - name: banks
          secret: {secretName: paycore-banks, defaultMode: 0440, optional: true}
{{- end }}
{{- end }}
