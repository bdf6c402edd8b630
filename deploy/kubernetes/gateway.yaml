# Gateways are stateless: scale them with the load.
apiVersion: v1
kind: Service
metadata:
  name: paycore-gateway
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
spec:
  selector: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
  ports:
    - {name: grpc, port: 7100, targetPort: grpc, appProtocol: https}
    - {name: http, port: 7200, targetPort: http, appProtocol: https}
---
# Apart from the APIs, so that exposing them does not expose the metrics.
apiVersion: v1
kind: Service
metadata:
  name: paycore-gateway-admin
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
  ports:
    - {name: admin, port: 7400, targetPort: admin}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paycore-gateway
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: paycore-gateway
  namespace: paycore
  labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: paycore, app.kubernetes.io/component: gateway}
      containers:
        - name: gateway
          image: paycore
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
          env:
            - {name: PAYCORE__LOG__FORMAT, value: json}
            # A thread for each requested core, of which it accepts up to 64. It would otherwise take every core of the worker.
            - {name: PAYCORE__GATEWAY__THREADS, valueFrom: {resourceFieldRef: {resource: requests.cpu}}}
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
          resources:
            requests: {cpu: "1", memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cluster, mountPath: /etc/paycore, readOnly: true}
            - {name: tls, mountPath: /run/paycore/tls, readOnly: true}
            - {name: keys, mountPath: /run/paycore/keys, readOnly: true}
            - {name: callbacks, mountPath: /run/paycore/callbacks, readOnly: true}
            - {name: passwords, mountPath: /run/paycore/passwords, readOnly: true}
            - {name: banks, mountPath: /run/paycore/banks, readOnly: true}
      volumes:
        - name: cluster
          configMap: {name: paycore-cluster}
        # ca.pem, and the one certificate of all gateways: gateway-1.pem and gateway-1.key.
        - name: tls
          secret: {secretName: paycore-gateway-tls, defaultMode: 0440}
        # keys.toml, as `paycore keys new` makes it. Gateways reload it when it changes.
        - name: keys
          secret: {secretName: paycore-keys, defaultMode: 0440}
        - name: callbacks
          secret: {secretName: paycore-callbacks, defaultMode: 0440}
        - name: passwords
          secret: {secretName: paycore-passwords, defaultMode: 0440}
        - name: banks
          secret: {secretName: paycore-banks, defaultMode: 0440, optional: true}
