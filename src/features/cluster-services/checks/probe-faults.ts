/** Alerts operators when this server cannot trust its own probes, because failed instances then stay in use for longer. */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import type { Meter, Metrics } from '../../../domain/metrics.ts'

/** `discarded` happens at every election, so it is only counted. */
export type ProbeFault = 'discarded' | 'keeps pausing' | 'too many open'

const shownMs = 5 * 60_000

const messages = {
  'keeps pausing':
    'this server keeps losing contact with the leader for more than a second, so it detects cluster service failures late, and may ' +
    'report false ones; check it and the leader for swapping, CPU limits and packet loss',
  'too many open':
    'this server skips probes of cluster services, because too many are waiting for their targets; shorten their Timeout, or add servers',
} as const

export class ProbeFaults {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #discarded: Meter
  readonly #lastMs = new Map<keyof typeof messages, number>()

  constructor(clock: Pick<Clock, 'nowMs'>, metrics: Metrics) {
    this.#clock = clock
    this.#discarded = metrics.meter('cluster_services.discarded_probes')
  }

  note(probeFault: ProbeFault): void {
    if (probeFault !== 'keeps pausing') this.#discarded.add(1)
    if (probeFault !== 'discarded') this.#lastMs.set(probeFault, this.#clock.nowMs())
  }

  conditions(): readonly Condition[] {
    const recent = [...this.#lastMs].filter(([, atMs]) => this.#clock.nowMs() - atMs < shownMs)
    const message = recent.map(([probeFault]) => messages[probeFault]).join('. Also, ')
    return message === '' ? [] : [{ code: 'probes-delayed', message }]
  }
}
