/**
 * Removes tombstones of deleted entries after a while. The leader's clock decides when, and the log makes every
 * server do it at the same point.
 */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { ServerRegistry } from '../registry.ts'

interface ReaperParts {
  readonly registry: ServerRegistry
  readonly clock: Clock
  readonly log: Logger
}

/** Consul's `tombstone_ttl` and its granularity. */
const keepMs = 15 * 60_000
const lookEveryMs = 30_000
/**
 * Maximum number of tombstones of each kind. They take about 200 bytes each, and every list of keys scans those with
 * its prefix.
 */
const keptMax = 65_536
/** Removed with one log entry, which takes every server a few milliseconds. */
const reapedAtOnce = 1_024

/** Runs while this server leads. A new leader restarts the time of every tombstone. */
export function reapTombstones({ registry, clock, log }: ReaperParts): () => void {
  /** Indexes at earlier times, oldest first. */
  const marks: { readonly atMs: number; readonly index: number }[] = []
  let cancelTimer = (): void => {}
  let reaping = false

  const reap = async (upTo: number): Promise<void> => {
    if (reaping) return
    reaping = true
    try {
      while (reaping && registry.state.hasTombstones(upTo)) {
        await registry.write({ type: 'reap-tombstones', upTo, atMost: reapedAtOnce })
      }
    } catch (error) {
      log.debug('could not reap tombstones; retrying later', { error: String(error) })
    }
    reaping = false
  }

  const look = (): void => {
    const nowMs = clock.nowMs()
    marks.push({ atMs: nowMs, index: registry.state.applied })
    let due = 0
    while (marks[0] && marks[0].atMs + keepMs <= nowMs) due = marks.shift()?.index ?? due
    void reap(Math.max(due, registry.state.surplusTombstones(keptMax)))
    cancelTimer = clock.after(lookEveryMs, look)
  }

  look()
  return () => {
    reaping = false
    cancelTimer()
  }
}
