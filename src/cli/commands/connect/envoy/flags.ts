import type { FlagTable, FlagValues } from '../../../../config/flags.ts'
import type { reachFlags } from '../../../agent-api.ts'

const text = (value: string, help: string) => ({ kind: 'text', value, help }) as const
const flag = (help: string) => ({ kind: 'boolean', help }) as const

export const envoyFlags = {
  'sidecar-for': text('ID', 'Run the sidecar of the service with this ID; also CONNECT_SIDECAR_FOR'),
  'proxy-id': text('ID', 'Run the proxy or gateway with this ID; also CONNECT_PROXY_ID'),
  'node-name': text('NAME', "Node of the proxy, which must be the agent's node; needs -proxy-id"),
  bootstrap: flag('Print the bootstrap configuration, which contains the token, and do not start Envoy'),
  'envoy-binary': text('FILE', 'The program to run (default: envoy in PATH)'),
  'ignore-envoy-compatibility': flag('Skip the Envoy version check'),
  'admin-bind': text(
    'ADDRESS',
    "Address of Envoy's admin port, which controls the proxy (default localhost:19000)",
  ),
  'admin-access-log-path': text('FILE', 'Access log of the admin port, unless proxy-defaults has AccessLogs'),
  'grpc-addr': text(
    'ADDRESS',
    "The agent's gRPC address, optionally with https:// or unix://; also CONSUL_GRPC_ADDR (default: query the agent)",
  ),
  'grpc-ca-file': text(
    'FILE',
    'PEM file with CA certificates for the gRPC port; also CONSUL_GRPC_CACERT (default: -ca-file)',
  ),
  'grpc-ca-path': text(
    'FOLDER',
    'Directory of CA certificates for the gRPC port; also CONSUL_GRPC_CAPATH (default: -ca-path)',
  ),
  'no-central-config': flag('Ignore the envoy_* keys of Proxy.Config, and AccessLogs for the admin port'),
  'envoy-ready-bind-address': text('IP', 'Address on which Envoy serves /ready'),
  'envoy-ready-bind-port': { kind: 'number', value: 'PORT', help: 'Port on which Envoy serves /ready' },
  'omit-deprecated-tags': flag('Omit deprecated metric tags, such as consul.service'),
  'prometheus-scrape-path': text(
    'PATH',
    'Path of the metrics on envoy_prometheus_bind_addr (default /metrics)',
  ),
  'prometheus-backend-port': text('PORT', 'Fetch those metrics from this port instead of the admin port'),
  'prometheus-cert-file': text('FILE', 'Certificate for serving those metrics with TLS'),
  'prometheus-key-file': text('FILE', 'Key of that certificate'),
  'prometheus-ca-file': text('FILE', 'CA file for verifying client certificates on that port'),
  'prometheus-ca-path': text('FOLDER', 'CA directory for verifying client certificates on that port'),
  gateway: text('KIND', 'Run a gateway: ingress, api, terminating or mesh'),
  register: flag('Register the gateway first'),
  service: text('NAME', 'Name of the gateway (default: its kind, such as ingress-gateway)'),
  address: text('ADDRESS', 'Address of the gateway; an ingress gateway serves /ready there (default :8443)'),
  'wan-address': text('ADDRESS', 'Address of the gateway for other datacenters'),
  'bind-address': {
    kind: 'list',
    value: 'NAME=ADDRESS',
    help: 'Listen here instead of on -address; can be repeated',
  },
  'deregister-after-critical': text(
    'DURATION',
    'Deregister a gateway whose check fails for this long (default 6h)',
  ),
  'enable-config-gen-logging': flag('Print the proxy and the addresses that were chosen'),
  'envoy-version': text('VERSION', 'Has no effect, as in Consul'),
  'mesh-gateway': flag('Legacy alias for -gateway=mesh'),
  'expose-servers': flag('Not supported: servers cannot talk through mesh gateways'),
} as const satisfies FlagTable

export type EnvoyFlags = FlagValues<typeof envoyFlags & typeof reachFlags>
