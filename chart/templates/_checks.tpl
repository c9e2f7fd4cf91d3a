{{/*
Helm passes `global` to every chart, so the schema must accept it. Yet somebody who brings the values of consul-k8s must not get an
open cluster.
*/}}
{{- define "proconsul.checkGlobal" }}
{{- $tls := "set secrets.serverTls, and secrets.clientTls for client agents" }}
{{- $acl := "set secrets.firstToken, or secrets.agentToken for servers outside" }}
{{- $remedies := dict
  "tls.enabled" $tls
  "tls.enableAutoEncrypt" $tls
  "tls.caCert.secretName" $tls
  "acls.manageSystemACLs" $acl
  "acls.bootstrapToken.secretName" $acl
  "bootstrapACLs" $acl
  "acls.createReplicationToken" "create that token with proconsul acl token create"
  "acls.replicationToken.secretName" "put acl.tokens.replication into the Secret secrets.serverConfig"
  "gossipEncryption.autoGenerate" "set secrets.gossipKey"
  "gossipEncryption.secretName" "set secrets.gossipKey"
  "secretsBackend.vault.enabled" "copy the secrets into Secrets of Kubernetes, and name them below secrets"
  "federation.enabled" "join the datacenters with servers.config"
  "adminPartitions.enabled" "Proconsul has no partitions, so install a cluster for each"
  "enableConsulNamespaces" "create namespaces with proconsul namespace create, and set default_namespace in the config of the agents"
  "enablePodSecurityPolicies" "label the namespace for Pod Security instead"
  "datacenter" "set datacenter"
  "domain" "set domain in the config of each role"
}}
{{- $same := dict "datacenter" .Values.datacenter "domain" "consul" }}{{ $found := list }}
{{- range $path, $remedy := $remedies }}
  {{- $value := $.Values.global }}
  {{- range splitList "." $path }}
    {{- if kindIs "map" $value }}{{ $value = get $value . }}{{ else }}{{ $value = "" }}{{ end }}
  {{- end }}
  {{- if and $value (ne (toString $value) (get $same $path)) }}
    {{- $found = append $found (printf "global.%s has no effect in this chart: %s" $path $remedy) }}
  {{- end }}
{{- end }}
{{- if and $found (not .Values.ignoreGlobal) }}
  {{- fail (printf "%s. Then remove these values, or set ignoreGlobal if another chart needs them" (join ". " $found)) }}
{{- end }}
{{- end }}

{{/* In bytes, because Kubernetes stores 1.5Gi as 1536Mi. Empty for a unit that the schema does not allow. */}}
{{- define "proconsul.bytes" }}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- with get $units (regexFind "[A-Za-z]*$" .) }}{{ mulf . (regexFind "^[0-9.]+" $) | int64 }}{{ end }}
{{- end }}

{{/* Kubernetes refuses this change too, but without a remedy, and after Helm has changed other objects. */}}
{{- define "proconsul.checkStorage" }}
{{- $name := .Release.Name }}{{ $namespace := .Release.Namespace }}{{ $wanted := .Values.servers.storage }}
{{- with lookup "apps/v1" "StatefulSet" $namespace $name }}
  {{- $size := dig "spec" "resources" "requests" "storage" "" (first (.spec.volumeClaimTemplates | default (list dict))) | toString }}
  {{- $bytes := include "proconsul.bytes" $size }}
  {{- if and $bytes (ne $bytes (include "proconsul.bytes" $wanted)) }}
    {{- fail (printf "servers.storage is %s, but the StatefulSet has %s and cannot change that: enlarge each claim data-%s-N, run `kubectl delete statefulset -n %s %s --cascade=orphan`, which keeps the pods, and upgrade again" $wanted $size $name $namespace $name) }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Servers whose pods are removed stay voters, and the same upgrade restarts one of the others. If the rest is no majority, the API
fails although Helm reports success. From three to one, the last pod never becomes ready again, which ends DNS too.
Pods that are not ready may never have run, as with too few nodes, and then a smaller size is the remedy.
*/}}
{{- define "proconsul.checkReplicas" }}
{{- $name := .Release.Name }}{{ $namespace := .Release.Namespace }}{{ $wanted := int .Values.servers.replicas }}
{{- with lookup "apps/v1" "StatefulSet" $namespace $name }}
  {{- $current := int .spec.replicas }}{{ $quorum := add1 (div $current 2) }}
  {{- $ready := int (dig "status" "readyReplicas" 0 .) }}
  {{- if and (lt $wanted (min $current $ready)) (lt (sub $wanted 1) $quorum) }}
    {{- $remedy := printf "run `kubectl scale statefulset -n %s %s --replicas=%d`, remove the stopped servers with `proconsul force-leave`, and upgrade again" $namespace $name (max $wanted $quorum) }}
    {{- if eq $wanted 1 }}{{ $remedy = printf "keep %d, or save a snapshot and restore it into a new installation with one server" $current }}{{ end }}
    {{- fail (printf "servers.replicas is %d, but the StatefulSet has %d servers, and this upgrade would lose their quorum of %d: %s" $wanted $current $quorum $remedy) }}
  {{- end }}
{{- end }}
{{- end }}
