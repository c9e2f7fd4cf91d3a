/** The leader removes expired silences. */
import type { Clock } from '../../../base/clock.ts'
import type { Registry } from '../../../ports/registry.ts'
import { Lifetimes, type WallClock } from '../../../server/leader/lifetimes.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { changeTable } from '../../../state/schema/change-table.ts'
import { silenceKey, silenceTable } from './table.ts'

/** The wall clock may jump, so a long wait is not trusted. */
const lookEveryMs = 60_000
const changesMax = 500

/** Runs no timer while there is no silence. */
export function expireSilences(
  registry: Pick<Registry, 'state' | 'write'> & WallClock,
  clock: Clock,
): LeaderTask {
  const lifetimes = new Lifetimes(registry, clock)
  const all = registry.state.table(silenceTable).all()
  return {
    purpose: 'remove expired silences',
    topics: all.topics,
    pauseMs: 500,
    async run() {
      const ended = all.run().value.filter((row) => !row.expiresAt || lifetimes.leftMs(row) <= 0)
      // With `cas`, a silence that was renewed in the meantime is not deleted.
      const changes = ended
        .slice(0, changesMax)
        .map((row) => ({ delete: silenceKey(row), cas: row.modifyIndex }))
      if (changes.length > 0) await registry.write(changeTable(silenceTable, changes))
      const waitsMs = all.run().value.map((row) => (row.expiresAt ? lifetimes.leftMs(row) : 0))
      return waitsMs.length === 0 ? Infinity : waitsMs.reduce((a, b) => Math.min(a, b), lookEveryMs)
    },
  }
}
