/** The metrics of the xDS server and its proxies. */
import type { MetricTable } from '../../../domain/metrics.ts'

export const xdsMetrics = {
  'xds.server.streams': { kind: 'gauge', help: 'Open xDS streams of Envoy and gRPC' },
  'xds.server.responses': { kind: 'counter', help: 'Updates sent on xDS streams' },
  'xds.server.rejections': { kind: 'counter', help: 'Updates that a proxy rejected; the log has the reason' },
  'mesh.proxies.following': {
    kind: 'gauge',
    help: 'Proxies and gRPC applications that are in sync with this agent',
  },
  'mesh.proxies.waiting': {
    kind: 'gauge',
    help: 'Proxies and gRPC applications that are connected but have no configuration yet',
  },
  'mesh.proxies.outdated': {
    kind: 'gauge',
    help: 'Proxies and gRPC applications that are connected but have an outdated configuration',
  },
  'mesh.proxies.refused': {
    kind: 'gauge',
    help: 'Proxies and gRPC applications whose token was deleted or lost its permissions',
  },
  'mesh.proxies.deregistered': {
    kind: 'gauge',
    help: 'Proxies that are still running after being deregistered',
  },
  'mesh.proxies.disconnected': { kind: 'gauge', help: 'Proxies that are registered but no longer connected' },
} as const satisfies MetricTable

declare module '../../../domain/metrics.ts' {
  interface MetricTables {
    readonly xds: typeof xdsMetrics
  }
}
