/** Every open overview polls the failing calls, and an incident opens many. Those with the same permissions share one graph. */
import type { Clock } from '../../base/clock.ts'
import type { Built } from './graph/graph.ts'

const instancesPerPollMs = 10
const graphsMax = 16

/** Scales the polling interval with the graph's size: the UI polls a graph of 200,000 instances only every 20 s. */
export const pollMsOf = ({ instances }: Built): number => Math.ceil(instances / instancesPerPollMs)

export class SharedGraphs {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #byRights = new Map<string, { readonly built: Built; readonly untilMs: number }>()

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  async get(rights: string, build: () => Promise<Built>): Promise<Built> {
    for (const [key, { untilMs }] of this.#byRights)
      if (untilMs <= this.#clock.nowMs()) this.#byRights.delete(key)
    const known = this.#byRights.get(rights)
    if (known) return known.built
    const built = await build()
    if (this.#byRights.size < graphsMax)
      this.#byRights.set(rights, { built, untilMs: this.#clock.nowMs() + pollMsOf(built) })
    return built
  }
}
