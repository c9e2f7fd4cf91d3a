/**
 * An agent cannot tell a rebuild of its cluster from a stranger that appears while its servers are down. After
 * a wrong move, its applications read and write the stranger's data without any error. So every move is reported.
 */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { shortId } from '../tags.ts'

const reportedMs = 3_600_000

export class LastMove {
  readonly #clock: Clock
  #message = ''
  #untilMs = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
  }

  note(from: string, to: string): void {
    this.#untilMs = this.#clock.nowMs() + reportedMs
    this.#message =
      `this agent has moved from cluster ${shortId(from)} to cluster ${shortId(to)}; ` +
      'unless you intended that, see "Which cluster a client agent uses" in docs/reference/recovery.md'
  }

  conditions(): readonly Condition[] {
    return this.#clock.nowMs() < this.#untilMs ? [{ code: 'cluster-changed', message: this.#message }] : []
  }
}
