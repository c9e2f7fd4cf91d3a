image:
  # Required: where you have pushed the image, such as registry.example.org/proconsul.
  repository: ""
  # Default: the version of the chart.
  tag: ""
  # Always, IfNotPresent or Never. Default: that of Kubernetes.
  pullPolicy: ""
  pullSecrets: []

datacenter: dc1

# Required with servers in the cluster: the networks of the pods, such as [10.244.0.0/16]. Services that register from these
# belong to the cluster, so every server takes their heartbeats. Servers run checks only in these networks.
podNetworks: []

# Names of Secrets in the namespace of the release. Access control needs `gossipKey` or `serverTls` too.
secrets:
  # `key`: encrypts the traffic between agents.
  gossipKey: ""
  # `token`: enables access control, and becomes the token with all permissions. Only servers get it.
  firstToken: ""
  # `token`: what agents use for their node, DNS and the sync. Without it, servers use the first token.
  agentToken: ""
  # `ca.crt`, `tls.crt` and `tls.key`: a certificate for server.DATACENTER.consul, and one for client agents.
  serverTls: ""
  clientTls: ""
  # Further configuration files for the servers, for settings that are secret.
  serverConfig: ""

# With a certificate, an agent serves HTTPS on port 8501. This keeps HTTP on port 8500 open too.
plainHttp: false

# The Service of the API. Set `secrets` before you give it a type that reaches beyond the cluster.
service:
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []

# The Service for DNS.
dns:
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []
  # A free address among those of Services, such as 10.96.0.53, for the stub domain. Default: Kubernetes picks one.
  clusterIP: ""

# The block `kubernetes` of the agents, with all its settings. Give the cluster a node name to switch it on.
sync:
  node: ""
  register: true
  export_namespace: ""

# Lets the servers review the tokens of pods, for an auth method of the type `kubernetes`.
logins: false

# The account of the servers, or of the agents for servers outside.
serviceAccount:
  annotations: {}
  # Give the pods its token also without `sync` and `logins`, as for Vault's login `kubernetes` or `provider=k8s`.
  mountToken: false

# The chart uses nothing below `global`, and refuses the values of consul-k8s there that ask for security or name the datacenter.
# Set this if they are meant for another chart of the same release.
ignoreGlobal: false

servers:
  replicas: 3
  storage: 10Gi
  storageClass: ""
  # `required`: never two on a node. `preferred`: for clusters with fewer nodes than servers.
  antiAffinity: required
  # `config` has any settings of an agent, and wins over those of the chart. $(NAME) stands for a variable of the container.
  # The Services get the ports of its `namespace_listeners`, such as [{ namespace: dev, http: "$(POD_IP):8510" }].
  config: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 1Gi }
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
  # `outside` and `clients` take all of the following too.
  podLabels: {}
  priorityClassName: ""
  # Its rules are added to those of `antiAffinity`.
  affinity: {}
  # Such as [{ topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule }].
  # One without a `labelSelector` selects these pods.
  topologySpreadConstraints: []
  # Each field replaces that of the chart, for the pod and for its container. Null removes it, as OpenShift needs for the IDs.
  # podSecurityContext: { runAsUser: 2000 }
  # securityContext: { readOnlyRootFilesystem: false }
  # As `env`, `volumes` and `volumeMounts` of Kubernetes.
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# For servers outside the cluster. A few client agents then answer DNS and run the sync, in place of the servers above.
outside:
  # Their addresses, as for `retry_join`.
  servers: []
  replicas: 2
  config: {}
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}

# A client agent on every node, at the node's address. These need the Pod Security level `privileged`.
clients:
  enabled: false
  config: {}
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
