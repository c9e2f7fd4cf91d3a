import { silentLogger, type Logger } from '../../src/base/logger.ts'
import { silentMetrics, type Metrics } from '../../src/domain/metrics.ts'
import { Replication } from '../../src/follow/replication.ts'
import type { LocalRegistry } from './local-registry.ts'
import type { ManualClock } from './manual-clock.ts'

interface Secondary {
  readonly registry: LocalRegistry
  readonly clock: ManualClock
  readonly log?: Logger
}

/** Copies from the datacenter `west`, with the token that `secret` returns. */
export function replicationOf({ registry, clock, log = silentLogger }: Secondary, secret: () => string) {
  const gauges = new Map<string, () => number | undefined>()
  const metrics: Metrics = { ...silentMetrics, gauge: (name, read) => void gauges.set(name, read) }
  const tools = { clock, log, metrics }
  const replication = new Replication({ registry, tokens: { get: secret }, tools }, 'west')
  return { replication, gauge: (name: string) => gauges.get(`leader.replication.${name}`)?.() }
}
