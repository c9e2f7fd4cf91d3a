{{/* These take (list $ ROLE), and give fields of a pod's `spec`. */}}

{{/* The role's own rules, and one that keeps its pods on different nodes. */}}
{{- define "proconsul.affinity" }}
{{- $role := last . }}{{ $own := get (first .).Values $role }}
{{- $affinity := deepCopy ($own.affinity | default dict) }}
{{- if ne $role "clients" }}
  {{- $selector := dict "matchLabels" (include "proconsul.labels" . | fromYaml) }}
  {{- $rule := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
  {{- $key := printf "%sDuringSchedulingIgnoredDuringExecution" ($own.antiAffinity | default "preferred") }}
  {{- if hasPrefix "preferred" $key }}{{ $rule = dict "weight" 100 "podAffinityTerm" $rule }}{{ end }}
  {{- $rules := $affinity.podAntiAffinity | default dict }}
  {{- $_ := set $affinity "podAntiAffinity" (set $rules $key (append (get $rules $key | default list) $rule)) }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{- define "proconsul.topologySpread" }}
{{- $selector := dict "matchLabels" (include "proconsul.labels" . | fromYaml) }}{{ $all := list }}
{{- range (get (first .).Values (last .)).topologySpreadConstraints }}
  {{- $all = append $all (set (deepCopy .) "labelSelector" (.labelSelector | default $selector)) }}
{{- end }}
{{- toJson $all }}
{{- end }}
