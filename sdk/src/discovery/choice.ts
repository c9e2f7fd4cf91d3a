/** Spreads requests over the instances of a service. */
import type { Instance } from './instance.ts'
import { trafficWeights, type Weighed } from './traffic.ts'

/** Instances that refused a connection are skipped for this long, unless there is no other. */
const restMs = 5_000

export type Place = Pick<Instance, 'host' | 'zone'> & Weighed

/**
 * Each instance gets its share by weight, in an even order (smooth weighted round robin). Instances in the client's zone are preferred as
 * long as there are any.
 */
export class Choice<One extends Place = Instance> {
  readonly #nowMs: () => number
  #instances: readonly One[] = []
  #zone = ''
  readonly #credits = new Map<string, number>()
  readonly #restsUntil = new Map<string, number>()

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs
  }

  get instances(): readonly One[] {
    return this.#instances
  }

  update(instances: readonly One[], zone: string): void {
    this.#instances = instances
    this.#zone = zone
    const hosts = new Set(instances.map(({ host }) => host))
    for (const map of [this.#credits, this.#restsUntil])
      for (const host of map.keys()) if (!hosts.has(host)) map.delete(host)
  }

  has(host: string): boolean {
    return this.#instances.some((instance) => instance.host === host)
  }

  /** Undefined if there is none besides those in `tried`. */
  next(tried: ReadonlySet<string> = new Set()): One | undefined {
    const left = this.#instances.filter(({ host }) => !tried.has(host))
    const awake = left.filter(({ host }) => (this.#restsUntil.get(host) ?? 0) <= this.#nowMs())
    const able = awake.length > 0 ? awake : left
    // Weight 0 means no requests, unless no instance in any zone can take them.
    const weightOf = trafficWeights(able)
    const willing = able.filter((instance) => weightOf(instance) > 0)
    const near = willing.filter(({ zone }) => this.#zone !== '' && zone === this.#zone)
    return this.#fairest(near.length > 0 ? near : willing, weightOf)
  }

  #fairest(among: readonly One[], weightOf: (instance: One) => number): One | undefined {
    let best: One | undefined
    let total = 0
    for (const instance of among) {
      const weight = weightOf(instance)
      total += weight
      const credit = (this.#credits.get(instance.host) ?? 0) + weight
      this.#credits.set(instance.host, credit)
      if (!best || credit > (this.#credits.get(best.host) ?? 0)) best = instance
    }
    if (best) this.#credits.set(best.host, (this.#credits.get(best.host) ?? 0) - total)
    return best
  }

  /** Backs off from a host that could not be reached. */
  rest(host: string): void {
    this.#restsUntil.set(host, this.#nowMs() + restMs)
  }
}
