{{- $main := list . (include "proconsul.mainRole" .) }}{{ $tls := include "proconsul.tlsSecret" $main }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  annotations: {{ include "proconsul.serviceAnnotations" (.Values.service | default dict) }}
spec:
  {{- include "proconsul.serviceType" (.Values.service | default dict) | nindent 2 }}
  selector: {{- include "proconsul.labels" $main | nindent 4 }}
  ports:
    {{- if or (not $tls) .Values.plainHttp }}
    - { name: http, port: 8500 }
    {{- end }}
    {{- if $tls }}
    - { name: https, port: 8501 }
    {{- end }}
    {{- include "proconsul.listenerPorts" (list . "http") }}
    {{- include "proconsul.listenerPorts" (list . "https") }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-dns
  annotations: {{ include "proconsul.serviceAnnotations" .Values.dns }}
spec:
  {{- include "proconsul.serviceType" .Values.dns | nindent 2 }}
  {{- with .Values.dns.clusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  selector: {{- include "proconsul.labels" $main | nindent 4 }}
  ports:
    - { name: dns, port: 53, targetPort: 8600, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: 8600, protocol: TCP }
    {{- include "proconsul.listenerPorts" (list . "dns") }}

{{- if not .Values.outside.servers }}
---
# Gives each server a name. They find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-servers
  annotations: { consul.hashicorp.com/service-sync: "false" }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "proconsul.labels" $main | nindent 4 }}
  ports:
    - { name: server, port: 8300 }
    - { name: gossip, port: 8301 }
    - { name: peering, port: 8303 }
{{- end }}
