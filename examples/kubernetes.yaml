# Three servers, without Helm. Below, put in the network of your pods, and the name of the image in a registry that the
# cluster reaches; then
#   kubectl apply -f kubernetes.yaml
# Pods reach the API at http://proconsul:8500, and may register there. The chart adds encryption, tokens and the sync.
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
    # What pods register belongs to the cluster, so every server takes their heartbeats.
    cluster_services {
      enabled       = true
      allowed_cidrs = ["10.244.0.0/16"]   # the network of your pods
    }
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
    - { name: peering, port: 8303 }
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
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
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
          image: registry.example.org/proconsul:0.13.0
          args: [agent, -bind=$(POD_IP)]
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
          ports:
            - { name: http, containerPort: 8500 }
            - { name: server, containerPort: 8300 }
            - { name: gossip, containerPort: 8301 }
            - { name: gossip-udp, containerPort: 8301, protocol: UDP }
            - { name: peering, containerPort: 8303 }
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
                  test -e /tmp/had-leader && test ! -e /tmp/stopping
            periodSeconds: 3
            failureThreshold: 2
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { path: /v1/status/leader, port: http }
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Answers until no node sends requests here. Nodes move flows of UDP only when the pod fails its readiness probe.
          lifecycle:
            preStop: { exec: { command: [sh, -c, "touch /tmp/stopping; sleep 15"] } }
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
