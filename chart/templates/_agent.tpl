{{/* Most of these take (list $ ROLE). A role is `servers`, `outside` or `clients`, and has its values under that name. */}}

{{/* The role that stands behind the Services and runs the sync. */}}
{{- define "proconsul.mainRole" }}{{ if .Values.outside.servers }}outside{{ else }}servers{{ end }}{{ end }}

{{- define "proconsul.labels" -}}
app.kubernetes.io/name: proconsul
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "proconsul.tlsSecret" }}
{{- get (first .).Values.secrets (eq (last .) "servers" | ternary "serverTls" "clientTls") }}
{{- end }}

{{/* Takes (list CHART OWN). Each own field replaces that of the chart, and null removes it. */}}
{{- define "proconsul.override" }}
{{- $all := first . }}
{{- range $name, $value := last . }}
  {{- if kindIs "invalid" $value }}{{ $_ := unset $all $name }}{{ else }}{{ $_ := set $all $name $value }}{{ end }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{/* Takes the values of a Service. */}}
{{- define "proconsul.serviceAnnotations" }}
{{- include "proconsul.override" (list (dict "consul.hashicorp.com/service-sync" "false") .annotations) }}
{{- end }}

{{- define "proconsul.serviceType" -}}
type: {{ .type | default "ClusterIP" }}
{{- with .loadBalancerSourceRanges }}
loadBalancerSourceRanges: {{ toJson . }}
{{- end }}
{{- end }}

{{/*
Takes (list OWN CHART PATH). Null, as for an `acl:` whose lines are commented out, or a list would replace the chart's block, and so
switch access control off. This drops the first and refuses the second.
*/}}
{{- define "proconsul.keepBlocks" }}
{{- $own := first . }}{{ $chart := index . 1 }}{{ $path := last . }}
{{- range $name, $value := $own }}
  {{- $block := get $chart $name }}{{ $isBlock := kindIs "map" $block }}{{ $at := printf "%s.%s" $path $name }}
  {{- if kindIs "invalid" $value }}{{ $_ := unset $own $name }}
  {{- else if kindIs "map" $value }}{{ include "proconsul.keepBlocks" (list $value (ternary $block dict $isBlock) $at) }}
  {{- else if $isBlock }}{{ fail (printf "%s would replace the settings that the chart has there: write it as a map, such as { name: value }" $at) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Kubernetes fills in each $(NAME) from the variables of the container, so no secret appears in a manifest. It halves $$. */}}
{{- define "proconsul.config" }}
{{- $top := first . }}{{ $role := last . }}{{ $values := $top.Values }}{{ $secrets := $values.secrets }}
{{- $name := $top.Release.Name }}
{{- $join := $values.outside.servers }}
{{- if not $join }}
  {{- range until (int $values.servers.replicas) }}
    {{- $join = append $join (printf "%s-%d.%s-servers" $name . $name) }}
  {{- end }}
{{- end }}
{{- $config := dict "datacenter" $values.datacenter "node_name" "$(AGENT_NAME)" "retry_join" $join }}
{{- $_ := merge $config (dict "bind_addr" "$(POD_IP)" "client_addr" "127.0.0.1 $(POD_IP)") }}

{{- if eq $role "servers" }}
  {{- $_ := merge $config (dict "server" true "bootstrap_expect" $values.servers.replicas) }}
  {{- $_ := set $config "cluster_services" (dict "enabled" true "allowed_cidrs" $values.podNetworks) }}
{{- else }}
  {{- /* Pods and nodes that are gone do not come back. */}}
  {{- $_ := set $config "advertise_reconnect_timeout" "15m" }}
{{- end }}
{{- if eq $role "outside" }}
  {{- /* Such a service would belong to one of these agents, and the others would refuse its heartbeats. */}}
  {{- $_ := set $config "http_config" (dict "block_endpoints" (list "/v1/agent/service/register" "/v1/agent/check/register")) }}
{{- end }}
{{- if ne $role "clients" }}
  {{- $_ := set $config "ui_config" (dict "enabled" true) }}
  {{- if $values.sync.node }}{{ $_ := set $config "kubernetes" (deepCopy $values.sync) }}{{ end }}
{{- end }}

{{- if $secrets.gossipKey }}{{ $_ := set $config "encrypt" "$(GOSSIP_KEY)" }}{{ end }}
{{- if or $secrets.firstToken $secrets.agentToken }}
  {{- $tokens := dict "agent" "$(AGENT_TOKEN)" "dns" "$(AGENT_TOKEN)" }}
  {{- if and $secrets.firstToken (eq $role "servers") }}{{ $_ := set $tokens "initial_management" "$(FIRST_TOKEN)" }}{{ end }}
  {{- $_ := set $config "acl" (dict "enabled" true "default_policy" "deny" "tokens" $tokens) }}
  {{- with $config.kubernetes }}{{ $_ := set . "token" "$(AGENT_TOKEN)" }}{{ end }}
{{- end }}
{{- if include "proconsul.tlsSecret" . }}
  {{- $files := dict "ca_file" "/consul/tls/ca.crt" "cert_file" "/consul/tls/tls.crt" "key_file" "/consul/tls/tls.key" }}
  {{- $_ := set $config "tls" (dict "defaults" $files "internal_rpc" (dict "verify_incoming" true "verify_server_hostname" true)) }}
  {{- $_ := merge $config (dict "ports" (dict "https" 8501) "auto_reload_config" true) }}
  {{- if not $values.plainHttp }}{{ $_ := set $config "addresses" (dict "http" "127.0.0.1") }}{{ end }}
{{- end }}
{{- $own := deepCopy ((get $values $role).config | default dict) }}
{{- include "proconsul.keepBlocks" (list $own $config (printf "%s.config" $role)) }}
{{- mergeOverwrite $config $own | toPrettyJson | replace "$$" "$$$$" }}
{{- end }}

{{/* Not empty if the servers have ACLs, but the chart sees neither a key nor a demand for certificates. Then any pod could join as a server, and get all data. */}}
{{- define "proconsul.admitsStrangers" }}
{{- $config := include "proconsul.config" (list . "servers") | fromJson }}{{ $tls := $config.tls | default dict }}
{{- $hasCertificate := or $config.cert_file ($tls.defaults).cert_file ($tls.internal_rpc).cert_file }}
{{- $verifies := dig "internal_rpc" "verify_incoming" (or $config.verify_incoming_rpc (dig "defaults" "verify_incoming" $config.verify_incoming $tls)) $tls }}
{{- if and ($config.acl).enabled (not $config.encrypt) (not .Values.secrets.serverTls) (not (and $hasCertificate $verifies)) }}yes{{ end }}
{{- end }}

{{/* The template of a pod. */}}
{{- define "proconsul.pod" }}
{{- $top := first . }}{{ $role := last . }}{{ $values := $top.Values }}{{ $secrets := $values.secrets }}
{{- $own := get $values $role }}{{ $isServer := eq $role "servers" }}{{ $isOnHost := eq $role "clients" }}
{{- $tls := include "proconsul.tlsSecret" . }}{{ $files := and $isServer $secrets.serverConfig }}
{{- $ofPod := dict "seccompProfile" (dict "type" "RuntimeDefault") }}{{ $capabilities := dict "drop" (list "ALL") }}
{{- if $isOnHost }}
  {{- /* On a node, the container starts as root, takes over its folder, and then becomes the user of the other pods. */}}
  {{- $_ := set $capabilities "add" (list "CHOWN" "DAC_READ_SEARCH" "SETUID" "SETGID" "KILL") }}
{{- else }}
  {{- $_ := merge $ofPod (dict "runAsNonRoot" true "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000 "fsGroupChangePolicy" "OnRootMismatch") }}
{{- end }}
{{- $ofContainer := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" $capabilities }}
{{- $labels := include "proconsul.labels" . | fromYaml }}
{{- range $name, $value := $own.podLabels }}
  {{- if hasKey $labels $name }}{{ fail (printf "%s.podLabels has %s, by which the chart selects its pods: remove it" $role $name) }}{{ end }}
  {{- $_ := set $labels $name $value }}
{{- end -}}
metadata:
  labels: {{ toJson $labels }}
  annotations: {{ toJson $own.podAnnotations }}
spec:
  {{- if $isOnHost }}
  hostNetwork: true
  dnsPolicy: ClusterFirstWithHostNet
  automountServiceAccountToken: false
  {{- else }}
  serviceAccountName: {{ $top.Release.Name }}
  automountServiceAccountToken: {{ or $values.sync.node $values.logins ($values.serviceAccount).mountToken | empty | not }}
  {{- end }}
  securityContext: {{ include "proconsul.override" (list $ofPod $own.podSecurityContext) }}
  enableServiceLinks: false
  terminationGracePeriodSeconds: 50
  imagePullSecrets: [{{ range $values.image.pullSecrets }}{ name: {{ quote . }} }, {{ end }}]
  nodeSelector: {{ toJson $own.nodeSelector }}
  tolerations: {{ toJson $own.tolerations }}
  {{- with include "proconsul.affinity" . | fromJson }}
  affinity: {{ toJson . }}
  {{- end }}
  {{- if $own.topologySpreadConstraints }}
  topologySpreadConstraints: {{ include "proconsul.topologySpread" . }}
  {{- end }}
  {{- with $own.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  containers:
    - name: proconsul
      image: {{ $values.image.repository }}:{{ $values.image.tag | default $top.Chart.AppVersion }}
      {{- with $values.image.pullPolicy }}
      imagePullPolicy: {{ . }}
      {{- end }}
      # A Secret that was made from a file ends in a line break, which JSON forbids within a string.
      args: [sh, -c, 'CONSUL_LOCAL_CONFIG=`printf %s "$CONSUL_LOCAL_CONFIG" | tr -d "\r\n"` && exec container-entrypoint agent']
      env:
        - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        - { name: AGENT_NAME, valueFrom: { fieldRef: { fieldPath: {{ $isOnHost | ternary "spec.nodeName" "metadata.name" }} } } }
        {{- with $secrets.gossipKey }}
        - { name: GOSSIP_KEY, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: key } } }
        {{- end }}
        {{- with and $isServer $secrets.firstToken }}
        - { name: FIRST_TOKEN, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: token } } }
        {{- end }}
        {{- with or $secrets.agentToken (and $isServer $secrets.firstToken) }}
        - { name: AGENT_TOKEN, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: token } } }
        {{- end }}
        {{- if and $isServer (include "proconsul.admitsStrangers" $top) }}
        # The key must be in secrets.serverConfig, which only the agent can read. It does not start without one.
        - { name: CONSUL_GOSSIP_ENCRYPTION, value: "yes" }
        {{- end }}
        {{- range $own.extraEnv }}
        - {{ toJson . }}
        {{- end }}
        - name: CONSUL_LOCAL_CONFIG
          value: | {{- include "proconsul.config" . | nindent 12 }}
      ports:
        - { name: http, containerPort: 8500 }
        {{- if $tls }}
        - { name: https, containerPort: 8501 }
        {{- end }}
        {{- if $isServer }}
        - { name: peering, containerPort: 8303 }
        {{- end }}
      # Ready: it has known a leader, and a server has found its own address in its Raft group, so the next one may restart.
      # It stays ready without a leader, to answer DNS and stale reads. No probe needs a token.
      readinessProbe:
        exec:
          command:
            - sh
            - -c
            - |
              ask() { curl -s --noproxy '*' "http://127.0.0.1:8500/v1/status/$1"; }
              [ ! -e /tmp/stopping ] && leader=$(ask leader) || exit 1
              [ ! -e /tmp/was-ready ] || exit 0
              echo "$leader" | grep '^".*:' {{ if $isServer }}&& ask peers | grep -F -e "\"$POD_IP:" -e "[$POD_IP]" {{ end }}&& : >/tmp/was-ready
        periodSeconds: 3
        timeoutSeconds: 5
        failureThreshold: 2
      livenessProbe:
        exec: { command: [curl, -s, --noproxy, "*", "http://127.0.0.1:8500/v1/status/leader"] }
        timeoutSeconds: 5
        failureThreshold: 6
      # A server listens only after it has read its data. The mark outlasts a container that was restarted.
      startupProbe:
        exec: { command: [sh, -c, "rm -f /tmp/stopping; curl -s --noproxy '*' http://127.0.0.1:8500/v1/status/leader"] }
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 300
      lifecycle:
        {{- if $isOnHost }}
        # Restarts without leaving, so that the node's services stay available.
        preStop: { exec: { command: [sh, -c, "kill -USR2 1; sleep 20"] } }
        {{- else }}
        # Answers until no node sends requests here. Nodes move flows of UDP only when the pod fails its readiness probe.
        preStop: { exec: { command: [sh, -c, "touch /tmp/stopping; sleep 15"] } }
        {{- end }}
      resources: {{ toJson $own.resources }}
      securityContext: {{ include "proconsul.override" (list $ofContainer $own.securityContext) }}
      volumeMounts:
        - { name: data, mountPath: /consul/data }
        - { name: tmp, mountPath: /tmp }
        {{- if $tls }}
        - { name: tls, mountPath: /consul/tls }
        {{- end }}
        {{- if $files }}
        - { name: config, mountPath: /consul/config }
        {{- end }}
        {{- range $own.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: { medium: Memory } }
    {{- if $isOnHost }}
    - { name: data, hostPath: { path: /var/lib/proconsul-{{ $top.Release.Namespace }}-{{ $top.Release.Name }}, type: DirectoryOrCreate } }
    {{- else if not $isServer }}
    - { name: data, emptyDir: {} }
    {{- end }}
    {{- with $tls }}
    - { name: tls, secret: { secretName: {{ quote . }} } }
    {{- end }}
    {{- with $files }}
    - { name: config, secret: { secretName: {{ quote . }} } }
    {{- end }}
    {{- range $own.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
