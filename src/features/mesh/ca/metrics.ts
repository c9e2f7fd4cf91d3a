/** The metrics of the CA and of leaf certificates. */
import type { MetricTable } from '../../../domain/metrics.ts'

export const caMetrics = {
  'mesh.active-root-ca.expiry': {
    kind: 'gauge',
    help: "Seconds until the mesh's active root certificate expires; on servers",
  },
  'mesh.active-signing-ca.expiry': {
    kind: 'gauge',
    help: "Seconds until this datacenter's signing certificate (root or intermediate) expires",
  },
  'mesh.ca.signed': { kind: 'counter', help: 'Leaf certificates signed by the leader' },
  'mesh.ca.rate_limited': {
    kind: 'counter',
    help: 'Leaf certificate requests that the leader rejected because of `CSRMaxPerSecond`',
  },
  'mesh.leaf.expiry': {
    kind: 'gauge',
    help: 'Seconds until the first leaf certificate on this agent expires; negative afterwards',
  },
  'mesh.leaf.failures': {
    kind: 'counter',
    help: 'Failed attempts by this agent to obtain or renew a leaf certificate',
  },
  'leaf-certs.entries_count': { kind: 'gauge', help: 'Leaf certificates that this agent caches and renews' },
} as const satisfies MetricTable

declare module '../../../domain/metrics.ts' {
  interface MetricTables {
    readonly ca: typeof caMetrics
  }
}
