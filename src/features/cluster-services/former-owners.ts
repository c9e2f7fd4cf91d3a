/** Runs on the leader: expires the former owners of IDs once they stop sending requests. */
import type { Clock } from '../../base/clock.ts'
import type { Registry } from '../../ports/registry.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import { formerKey, formerTable, type FormerRow, type Subject } from './tables.ts'

const silenceMs = 15 * 60_000
const lookEveryMs = 10_000
/** Above this limit, the longest-idle former owners are evicted early. */
const formersMax = 100_000
/** The maximum number of keys in one log entry. */
const keysMax = 256

export class FormerOwners {
  readonly #registry: Pick<Registry, 'state' | 'write'>
  readonly #clock: Clock
  /** Keyed by record, so the timer restarts when a host loses an ID again. */
  readonly #heardAtMs = new WeakMap<FormerRow, number>()

  constructor(registry: Pick<Registry, 'state' | 'write'>, clock: Clock) {
    this.#registry = registry
    this.#clock = clock
  }

  task(): LeaderTask {
    return { purpose: 'forget former owners of IDs', run: () => this.#forgetSilent().then(() => lookEveryMs) }
  }

  /** Records that the application on this host still uses the ID. */
  noteRequest(subject: Subject, host: string): void {
    const row = this.#registry.state
      .table(formerTable)
      .rows()
      .get(formerKey({ ...subject, host }))
    if (row) this.#heardAtMs.set(row, this.#clock.nowMs())
  }

  async #forgetSilent(): Promise<void> {
    const nowMs = this.#clock.nowMs()
    const rows = this.#registry.state.table(formerTable).rows().all()
    for (const row of rows) if (!this.#heardAtMs.has(row)) this.#heardAtMs.set(row, nowMs)
    const heardAtMs = (row: FormerRow): number => this.#heardAtMs.get(row) ?? nowMs
    const excess = rows.length - formersMax
    const due = (excess > 0 ? rows.toSorted((a, b) => heardAtMs(a) - heardAtMs(b)) : rows).filter(
      (row, at) => at < excess || nowMs - heardAtMs(row) >= silenceMs,
    )
    for (let at = 0; at < due.length; at += keysMax) {
      const forgotten = due.slice(at, at + keysMax).map(formerKey)
      await this.#registry.write({
        type: 'tidy-cluster-services',
        services: [],
        checks: [],
        nodes: [],
        forgotten,
      })
    }
  }
}
