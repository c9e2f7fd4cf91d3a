# Three servers. Push the image to a registry that the cluster reaches, and put its name below; then
#   kubectl apply -f kubernetes.yaml
# Pods reach the API at http://proconsul:8500.
apiVersion: v1
kind: ConfigMap
metadata:
  name: proconsul
  labels: { app: proconsul }
data:
  server.hcl: |
    server           = true
    bootstrap_expect = 3
    client_addr      = "0.0.0.0"
    retry_join       = ["proconsul-0.proconsul-servers", "proconsul-1.proconsul-servers", "proconsul-2.proconsul-servers"]
    ui_config { enabled = true }
---
# Gives each server a name. They find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: proconsul-servers
  labels: { app: proconsul }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: proconsul }
  ports:
    - { name: server, port: 8300 }
    - { name: gossip, port: 8301 }
    - { name: gossip-udp, port: 8301, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: proconsul
  labels: { app: proconsul }
spec:
  selector: { app: proconsul }
  ports:
    - { name: http, port: 8500 }
    - { name: dns, port: 53, targetPort: 8600 }
    - { name: dns-udp, port: 53, targetPort: 8600, protocol: UDP }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: proconsul
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: proconsul }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: proconsul
  labels: { app: proconsul }
spec:
  serviceName: proconsul-servers
  replicas: 3
  # They need each other to become ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: proconsul }
  template:
    metadata:
      labels: { app: proconsul }
    spec:
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: proconsul }
      containers:
        - name: proconsul
          image: registry.example.org/proconsul:0.5.0
          args: [agent, -bind=$(POD_IP)]
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
          ports:
            - { name: http, containerPort: 8500 }
            - { name: server, containerPort: 8300 }
            - { name: gossip, containerPort: 8301 }
            - { name: gossip-udp, containerPort: 8301, protocol: UDP }
            - { name: dns, containerPort: 8600 }
            - { name: dns-udp, containerPort: 8600, protocol: UDP }
          # Ready: it has known a leader since it started. It stays ready without one, to answer DNS and stale reads.
          # Alive: its API answers at all. Neither probe needs a token.
          readinessProbe:
            exec:
              command:
                - sh
                - -c
                - |
                  leader=$(curl -fs http://127.0.0.1:8500/v1/status/leader) || exit 1
                  case $leader in *:*) : > /tmp/had-leader ;; esac
                  test -e /tmp/had-leader
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { path: /v1/status/leader, port: http }
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /consul/data }
            - { name: config, mountPath: /consul/config }
      volumes:
        - name: config
          configMap: { name: proconsul }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
