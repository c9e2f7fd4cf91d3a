{{/*
Takes (list $ PROTOCOL). The ports of a Service for the `namespace_listeners` of the agents behind it.
Other pods cannot reach a listener on loopback.
*/}}
{{- define "proconsul.listenerPorts" }}
{{- $top := first . }}{{ $protocol := last . }}{{ $ports := list }}
{{- $listeners := ((get $top.Values (include "proconsul.mainRole" $top)).config).namespace_listeners | default list }}
{{- range kindIs "map" $listeners | ternary (list $listeners) $listeners }}
  {{- $address := get . $protocol | toString }}
  {{- if not (regexMatch `^(127\.|\[::1\])` $address) }}{{ $ports = append $ports (regexFind `\d+$` $address) }}{{ end }}
{{- end }}
{{- range $ports | compact | uniq }}
    - { name: {{ $protocol }}-{{ . }}, port: {{ . }} }
  {{- if eq $protocol "dns" }}
    - { name: dns-udp-{{ . }}, port: {{ . }}, protocol: UDP }
  {{- end }}
{{- end }}
{{- end }}
