/** Decides which conditions this agent reports to the leader, and when. An agent without conditions sends nothing. */
import type { Clock } from '../../base/clock.ts'
import { conditionTable } from '../../domain/condition-table.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Reporter } from '../../ports/conditions.ts'
import type { ApiHandler } from '../../ports/request.ts'
import { reportEveryMs, reportRequest } from '../../ports/condition-report.ts'
import { conditionKey, mergeConditions } from './merge-conditions.ts'

interface Parts {
  readonly self: Reporter
  /** Sends a request to the leader, without a token. */
  readonly ask: ApiHandler
  readonly clock: Pick<Clock, 'nowMs'>
}

const graceMs = 30_000

export class ConditionReporter {
  readonly #parts: Parts
  /** By `conditionKey`. With one timer for a code, a moment's trouble in prod would page while dev has the same. */
  readonly #sinceMs = new Map<string, number>()
  /** The keys of the last report, which may have arrived even if it failed. */
  #sent: readonly string[] = []
  /** The keys of the last report that a leader has accepted. */
  #accepted: readonly string[] = []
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
    const keys = new Set(current.map(conditionKey))
    for (const key of this.#sinceMs.keys()) if (!keys.has(key)) this.#sinceMs.delete(key)
    for (const key of keys) if (!this.#sinceMs.has(key)) this.#sinceMs.set(key, nowMs)
    const persistent = current.filter((each) => nowMs >= this.#countsFromMs(each) + graceMs)
    const hasChanged = persistent.map(conditionKey).join() !== this.#sent.join()
    const isDue = current.length > 0 && nowMs >= this.#sentAtMs + reportEveryMs
    if ((hasChanged || isDue) && !this.#isInFlight) void this.#send(persistent)
  }

  /**
   * A condition that an outage may have caused counts only if it outlasts the outage. An election does not withdraw earlier
   * reports.
   */
  #countsFromMs(condition: Condition): number {
    const key = conditionKey(condition)
    const sinceMs = this.#sinceMs.get(key) ?? Infinity
    const mayFollow = conditionTable[condition.code].followsOutage && !this.#accepted.includes(key)
    return mayFollow ? Math.max(sinceMs, this.#reconnectedAtMs) : sinceMs
  }

  /** If the final, empty report is lost, the previous one expires. */
  async #send(conditions: readonly Condition[]): Promise<void> {
    const { self, ask, clock } = this.#parts
    this.#sent = conditions.map(conditionKey)
    this.#sentAtMs = clock.nowMs()
    this.#isInFlight = true
    const { status } = await ask(reportRequest(self, mergeConditions(conditions)))
    this.#isInFlight = false
    this.#reconnectedAtMs = status === 200 ? Math.min(this.#reconnectedAtMs, clock.nowMs()) : Infinity
    this.#accepted = status === 200 ? this.#sent : this.#accepted.filter((key) => this.#sent.includes(key))
  }
}
