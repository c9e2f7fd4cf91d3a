/** The metrics of the cache, on client agents and on servers. */
import type { MetricTable } from '../../domain/metrics.ts'

export const cacheMetrics = {
  'cache.hits': { kind: 'counter', help: 'HTTP reads that a client agent served from its cache' },
  'cache.misses': { kind: 'counter', help: 'HTTP reads that allow the cache, but were sent to a server' },
  'cache.entries_count': { kind: 'gauge', help: 'Services, nodes, keys and lists in the cache' },
  'cache.bytes': { kind: 'gauge', help: 'Size of the records in the cache, as JSON' },
  'cache.evicted': { kind: 'gauge', help: 'Entries evicted from the full cache since startup' },
  'cache.age': {
    acrossNamespaces: 'max',
    kind: 'gauge',
    help: 'Time since the oldest cache entry was last known to be current',
  },
  'cache.queries_blocking': { kind: 'gauge', help: 'Blocking queries waiting on the cache' },
  'cache.streams': { kind: 'gauge', help: 'Open streams from client agent caches to this server' },
  'cache.subscriptions': {
    kind: 'gauge',
    help: 'Cache entries that the streams to this server keep up to date',
  },
  'cache.feeds': {
    kind: 'gauge',
    help: 'Distinct cache entries that this server streams; each change is encoded once per entry',
  },
  'cache.confirm_interval': {
    acrossNamespaces: 'max',
    kind: 'gauge',
    help: 'Longest time in ms between two confirmations of an idle cache; above 1,000 with over 2,000 hosts on this server',
  },
  'cache.sent_bytes': { kind: 'counter', help: 'Bytes that this server sent to caches' },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly cache: typeof cacheMetrics
  }
}
