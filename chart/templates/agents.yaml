{{- $name := .Release.Name }}{{ $secrets := .Values.secrets }}
{{- $main := list . (include "proconsul.mainRole" .) }}
{{- $hasServers := not .Values.outside.servers }}{{ $hasClients := or .Values.outside.servers .Values.clients.enabled }}

{{- include "proconsul.checkGlobal" . }}
{{- if not .Values.image.repository }}
  {{- fail "image.repository is missing: push the image to a registry that the cluster reaches, and name it, such as registry.example.org/proconsul" }}
{{- else if and $hasServers (not .Values.podNetworks) }}
  {{- fail "podNetworks is missing: list the networks of the pods, as in --set 'podNetworks={10.244.0.0/16}'" }}
{{- else if and $hasClients $secrets.firstToken (not $secrets.agentToken) }}
  {{- fail "secrets.agentToken is missing: client agents do not get the first token, so create one for them" }}
{{- else if and $hasClients $secrets.serverTls (not $secrets.clientTls) }}
  {{- fail "secrets.clientTls is missing: servers with a certificate accept only client agents that have one" }}
{{- else if and $hasServers $secrets.clientTls (not $secrets.serverTls) }}
  {{- fail "secrets.serverTls is missing: client agents with a certificate accept only servers that have one" }}
{{- else if and .Values.sync.export_namespace (not .Values.sync.node) }}
  {{- fail "sync.node is missing: name the cluster, such as k8s-prod" }}
{{- else if and .Values.logins (not $hasServers) }}
  {{- fail "logins needs servers in the cluster: for servers outside, use an auth method of the type jwt" }}
{{- else if and .Values.logins (not (or $secrets.firstToken $secrets.agentToken $secrets.serverConfig .Values.servers.config.acl)) }}
  {{- fail "logins needs access control: set secrets.firstToken" }}
{{- else if and $hasServers (not $secrets.serverConfig) (include "proconsul.admitsStrangers" .) }}
  {{- fail (print
    "secrets.gossipKey is missing: with ACLs but neither a gossip key nor secrets.serverTls, any pod can join as a server, and gets all data and tokens. "
    "A cert_file of your own prevents that only with verify_incoming. "
    "Run `kubectl create secret generic gossip --from-literal=key=\"$(proconsul keygen)\"`, and set secrets.gossipKey=gossip. "
    "A running cluster needs three upgrades, each complete on all agents: "
    "(1) add the key, with encrypt_verify_incoming and encrypt_verify_outgoing false in servers.config and clients.config; "
    "(2) remove encrypt_verify_outgoing; (3) remove encrypt_verify_incoming") }}
{{- end }}
{{- $byte := "(25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])" }}
{{- $network := printf "^(%s([.]%s){3}/(3[0-2]|[12]?[0-9])|.*:.*/(12[0-8]|1[01][0-9]|[0-9]?[0-9]))$" $byte $byte }}
{{- range .Values.podNetworks }}
  {{- if not (regexMatch $network .) }}{{ fail (printf "podNetworks has %s, which is no network: use one such as 10.244.0.0/16" .) }}{{ end }}
{{- end }}

{{- if $hasServers }}
{{- include "proconsul.checkStorage" . }}
{{- include "proconsul.checkReplicas" . }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "proconsul.labels" $main | nindent 4 }}
spec:
  serviceName: {{ $name }}-servers
  replicas: {{ .Values.servers.replicas }}
  # They need each other to become ready. Updates still replace one at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "proconsul.labels" $main | nindent 6 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.servers.storage }} } }
        {{- with .Values.servers.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
  template: {{- include "proconsul.pod" $main | nindent 4 }}
{{- else }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "proconsul.labels" $main | nindent 4 }}
spec:
  replicas: {{ .Values.outside.replicas }}
  strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  selector:
    matchLabels: {{- include "proconsul.labels" $main | nindent 6 }}
  template: {{- include "proconsul.pod" $main | nindent 4 }}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "proconsul.labels" $main | nindent 6 }}

{{- if .Values.clients.enabled }}
{{- $clients := list . "clients" }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}-client
  labels: {{- include "proconsul.labels" $clients | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "proconsul.labels" $clients | nindent 6 }}
  template: {{- include "proconsul.pod" $clients | nindent 4 }}
{{- end }}
