/** Holds agent reports for a few seconds, until the server that requested them fetches them. */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Stop } from '../../base/stop.ts'
import type { Report } from './protocol.ts'

const retentionMs = 10_000
const rowsMax = 100_000
/** Limits one round, so that a request for the readers of all services leaves room for other requests. */
const rowsOfRoundMax = rowsMax / 2
const roundsMax = 1_024

interface Round {
  /** Keyed by node, so that a repeated report counts once. */
  readonly reports: Map<string, Report>
  readonly cancelTimer: Stop
  rows: number
}

export class Inbox {
  readonly #clock: Clock
  readonly #rounds = new Map<string, Round>()
  #rows = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Throws `link.busy`. */
  add(id: string, report: Report): void {
    const known = this.#rounds.get(id)
    if (report.rows.length === 0 || known?.reports.has(report.node)) return
    const { length } = report.rows
    const fits = this.#rows + length <= rowsMax && (known?.rows ?? 0) + length <= rowsOfRoundMax
    if (!fits || (!known && this.#rounds.size >= roundsMax))
      throw failure('link.busy', { reason: `${this.#rows} reported consumers are already waiting` })
    const round = known ?? {
      reports: new Map(),
      rows: 0,
      cancelTimer: this.#clock.after(retentionMs, () => this.#drop(id)),
    }
    round.reports.set(report.node, report)
    this.#rounds.set(id, round)
    round.rows += length
    this.#rows += length
  }

  reportsOf(id: string): readonly Report[] {
    return [...(this.#rounds.get(id)?.reports.values() ?? [])]
  }

  clear(): void {
    for (const id of this.#rounds.keys()) this.#drop(id)
  }

  #drop(id: string): void {
    this.#rows -= this.#rounds.get(id)?.rows ?? 0
    this.#rounds.get(id)?.cancelTimer()
    this.#rounds.delete(id)
  }
}
