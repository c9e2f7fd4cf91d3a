/** The leader removes the expired records of a table. */
import type { Clock } from '../../base/clock.ts'
import type { Registry } from '../../ports/registry.ts'
import type { Stamped } from '../../state/records.ts'
import { changeTable } from '../../state/schema/change-table.ts'
import type { Table } from '../../state/schema/table.ts'
import { Lifetimes, type Period, type WallClock } from './lifetimes.ts'
import type { LeaderTask } from './task-loop.ts'

/** The wall clock may jump, so a long wait is not trusted. */
const lookEveryMs = 60_000
const changesMax = 500

/** Runs no timer while the table is empty. */
export function expireRows<Row extends Stamped & Period>(
  table: Table<Row, never, never>,
  registry: Pick<Registry, 'state' | 'write'> & WallClock,
  clock: Clock,
): LeaderTask {
  const lifetimes = new Lifetimes(registry, clock)
  const all = registry.state.table(table).all()
  return {
    purpose: `remove expired ${table.name}s`,
    topics: all.topics,
    pauseMs: 500,
    async run() {
      const ended = all.run().value.filter((row) => !row.expiresAt || lifetimes.leftMs(row) <= 0)
      // With `cas`, a record that was renewed in the meantime is not deleted.
      const changes = ended
        .slice(0, changesMax)
        .map((row) => ({ delete: table.key(row), cas: row.modifyIndex }))
      if (changes.length > 0) await registry.write(changeTable(table, changes))
      const waitsMs = all.run().value.map((row) => (row.expiresAt ? lifetimes.leftMs(row) : 0))
      return waitsMs.length === 0 ? Infinity : waitsMs.reduce((a, b) => Math.min(a, b), lookEveryMs)
    },
  }
}
