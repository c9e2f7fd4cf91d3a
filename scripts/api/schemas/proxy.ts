/** The settings of a proxy in its registration. */
import * as records from '../../../src/records/proxy.ts'
import { exchanged, unsupported } from '../from-record.ts'
import { text } from '../schema.ts'

export const meshGateway = exchanged(
  'MeshGateway',
  'How calls reach other datacenters.',
  records.meshGateway,
  {
    Mode: '`none`: directly. `remote`: through the gateway there. `local`: through the gateways on both sides. Empty inherits the mode.',
  },
)

exchanged(
  'TransparentProxy',
  'Settings of a [transparent sidecar](../mesh/transparent.md).',
  records.transparentProxy,
  {
    OutboundListenerPort: "The port to which the firewall redirects the application's calls. Default: 15001.",
    DialedDirectly: unsupported,
  },
)

exchanged('Expose', 'Paths that a proxy serves without mutual TLS.', records.expose, {
  Checks: "Exposes the paths of the service's HTTP and gRPC checks.",
  Paths: 'Further paths.',
  ListenerPort: 'The port on which the proxy offers the path.',
  Path: 'Such as `/metrics`.',
  LocalPathPort: "The application's port for the path.",
  Protocol: '`http`, the default, or `http2`.',
  ParsedFromCheck: 'The agent added the path for a check.',
})

exchanged('AccessLogs', "Envoy's log of requests.", records.accessLogs, {
  Enabled: 'Turns the log on.',
  DisableListenerLogs: 'Omits connections that a listener rejects.',
  Type: '`stdout`, the default, `stderr` or `file`.',
  Path: 'The file.',
  JSONFormat: "A line as JSON, with Envoy's placeholders.",
  TextFormat: 'A line as text, instead of `JSONFormat`.',
})

exchanged(
  'Upstream',
  'A service that a proxy offers to its application at a local address.',
  records.upstream,
  {
    DestinationType: '`service`, the default, or `prepared_query`.',
    DestinationNamespace: 'Empty or `default`.',
    DestinationPartition: 'Empty or `default`.',
    DestinationPeer: unsupported,
    DestinationName: text('The name of the service or query.'),
    Datacenter: "Default: the proxy's own.",
    LocalBindAddress: 'Default: `127.0.0.1`.',
    LocalBindPort: 'The port that the application calls.',
    LocalBindSocketPath: 'A Unix socket, instead of the port.',
    LocalBindSocketMode: "The socket's permissions, such as `0600`.",
    Config: 'Settings for this upstream, such as `connect_timeout_ms`.',
    MeshGateway: 'The mode for this upstream.',
    CentrallyConfigured: 'Only Consul agents set it.',
  },
)

/** For the fields that registrations and config entries have in common. */
export const proxyNotes = {
  EnvoyExtensions: unsupported,
  TransparentProxy: 'Settings for the transparent mode.',
  Mode: 'Empty or `direct`.',
  MutualTLSMode: 'Empty or `strict`.',
  Config:
    'Settings of the proxy, such as `protocol`; see [Envoy](../mesh.md#envoy) and [the built-in proxy](../mesh.md#choose-a-proxy).',
  MeshGateway: 'How calls reach other datacenters.',
  Expose: 'Paths without mutual TLS.',
  AccessLogs: 'The log of requests.',
}

export const proxy = exchanged(
  'ServiceProxy',
  'The settings of a [sidecar](../mesh.md#sidecars) or gateway.',
  records.serviceProxy,
  {
    ...proxyNotes,
    Mode: 'Empty or `direct`, or for a sidecar [`transparent`](../mesh/transparent.md).',
    DestinationServiceName: 'The service that the proxy stands for.',
    DestinationServiceID: 'Its instance on the same agent.',
    LocalServiceAddress: 'Where the application listens. Default: `127.0.0.1`.',
    LocalServicePort: "The application's port.",
    LocalServiceSocketPath: 'Its Unix socket, instead of the port.',
    Upstreams: 'What the application calls.',
  },
)

export const connect = exchanged(
  'ServiceConnect',
  "A service's own part in the mesh.",
  records.serviceConnect,
  { Native: 'The application speaks mutual TLS itself.' },
)
