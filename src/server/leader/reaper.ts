/**
 * Removes tombstones of deleted entries after a retention period. The leader's clock decides when, and the log makes every server do it
 * at the same point.
 */
import type { Clock } from '../../base/clock.ts'
import type { ServerRegistry } from '../registry.ts'
import type { LeaderTask } from './task-loop.ts'

interface ReaperParts {
  readonly registry: ServerRegistry
  readonly clock: Clock
}

/** Consul's `tombstone_ttl` and its granularity. */
const keepMs = 15 * 60_000
const lookEveryMs = 30_000
/**
 * Maximum number of tombstones of each kind. They take about 200 bytes each, and every list of keys scans those with
 * its prefix.
 */
const retainedMax = 65_536
/** Removed with one log entry, which takes every server a few milliseconds. */
const reapedAtOnce = 1_024

/** A new leader restarts the retention period of every tombstone. */
export function reapTombstones({ registry, clock }: ReaperParts): LeaderTask {
  const { state } = registry
  /** Indexes at earlier times, oldest first. */
  const marks: { readonly atMs: number; readonly index: number }[] = []
  return {
    purpose: 'reap tombstones',
    async run(leading) {
      const nowMs = clock.nowMs()
      marks.push({ atMs: nowMs, index: state.applied })
      let due = 0
      while (marks[0] && marks[0].atMs + keepMs <= nowMs) due = marks.shift()?.index ?? due
      const upTo = Math.max(due, state.surplusTombstones(retainedMax))
      while (!leading.cancelled && state.hasTombstones(upTo))
        await registry.write({ type: 'reap-tombstones', upTo, atMost: reapedAtOnce })
      return lookEveryMs
    },
  }
}
