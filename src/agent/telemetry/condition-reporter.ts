/** Decides which conditions this agent reports to the leader, and when. An agent without conditions sends nothing. */
import type { Clock } from '../../base/clock.ts'
import { conditionTable } from '../../base/condition-table.ts'
import type { Condition, ConditionCode } from '../../base/condition.ts'
import type { Reporter } from '../../ports/conditions.ts'
import type { ApiHandler } from '../../ports/request.ts'
import { reportEveryMs, reportRequest } from '../../ports/condition-report.ts'

interface Parts {
  readonly self: Reporter
  /** Sends a request to the leader, without a token. */
  readonly ask: ApiHandler
  readonly clock: Pick<Clock, 'nowMs'>
}

const graceMs = 30_000

export class ConditionReporter {
  readonly #parts: Parts
  readonly #sinceMs = new Map<ConditionCode, number>()
  /** The codes of the last report, which may have arrived even if it failed. */
  #sent: readonly ConditionCode[] = []
  /** The codes of the last report that a leader has accepted. */
  #accepted: readonly ConditionCode[] = []
  #sentAtMs = -Infinity
  /** When a leader accepted a report after one had failed. Infinity while reports are failing. */
  #reconnectedAtMs = -Infinity
  #isInFlight = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Call this after each poll. The first reports are empty, and probe whether the servers have an outage. */
  update(current: readonly Condition[]): void {
    if (current.length + this.#sinceMs.size + this.#sent.length === 0) return
    const nowMs = this.#parts.clock.nowMs()
    const codes = new Set(current.map(({ code }) => code))
    for (const code of this.#sinceMs.keys()) if (!codes.has(code)) this.#sinceMs.delete(code)
    for (const code of codes) if (!this.#sinceMs.has(code)) this.#sinceMs.set(code, nowMs)
    const persistent = current.filter(({ code }) => nowMs >= this.#countsFromMs(code) + graceMs)
    const hasChanged = persistent.map(({ code }) => code).join() !== this.#sent.join()
    const isDue = current.length > 0 && nowMs >= this.#sentAtMs + reportEveryMs
    if ((hasChanged || isDue) && !this.#isInFlight) void this.#send(persistent)
  }

  /**
   * A condition that an outage may have caused counts only if it outlasts the outage. An election does not withdraw earlier
   * reports.
   */
  #countsFromMs(code: ConditionCode): number {
    const sinceMs = this.#sinceMs.get(code) ?? Infinity
    const mayFollow = conditionTable[code].followsOutage && !this.#accepted.includes(code)
    return mayFollow ? Math.max(sinceMs, this.#reconnectedAtMs) : sinceMs
  }

  /** If the final, empty report is lost, the previous one expires. */
  async #send(conditions: readonly Condition[]): Promise<void> {
    const { self, ask, clock } = this.#parts
    this.#sent = conditions.map(({ code }) => code)
    this.#sentAtMs = clock.nowMs()
    this.#isInFlight = true
    const { status } = await ask(reportRequest(self, conditions))
    this.#isInFlight = false
    this.#reconnectedAtMs = status === 200 ? Math.min(this.#reconnectedAtMs, clock.nowMs()) : Infinity
    this.#accepted = status === 200 ? this.#sent : this.#accepted.filter((code) => this.#sent.includes(code))
  }
}
