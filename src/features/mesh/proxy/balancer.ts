/** Chooses the instances that a connection tries. Pure: the caller passes the time. */
import type { Endpoint, TargetState } from '../watch/proxy-state.ts'

export interface Choice {
  readonly target: TargetState
  readonly endpoint: Endpoint
}

const attemptsPerTargetMax = 3
const avoidedMs = 10_000

interface Score {
  /** Smooth weighted round robin: grows by the weight at every choice, and drops when this endpoint is chosen. */
  credit: number
  avoidedUntilMs: number
}

export class Balancer {
  /** An endpoint that changes is a new object, and starts over. */
  readonly #scores = new WeakMap<Endpoint, Score>()
  readonly #random: () => number

  constructor(random: () => number) {
    this.#random = random
  }

  /** Yields healthy instances, target by target. Instances that failed recently come last, after the failover targets. */
  *choices(targets: readonly TargetState[], nowMs: number): Iterable<Choice> {
    const tried = new Set<Endpoint>()
    for (const takesAvoided of [false, true]) {
      for (const target of targets) {
        for (let attempt = 0; attempt < attemptsPerTargetMax; attempt++) {
          const isUsable = (each: Endpoint): boolean =>
            each.isHealthy &&
            !tried.has(each) &&
            (takesAvoided || this.#scoreOf(each).avoidedUntilMs <= nowMs)
          const endpoint = this.#choose(target.endpoints.filter(isUsable))
          if (!endpoint) break
          tried.add(endpoint)
          yield { target, endpoint }
        }
      }
    }
  }

  failed(endpoint: Endpoint, nowMs: number): void {
    this.#scoreOf(endpoint).avoidedUntilMs = nowMs + avoidedMs
  }

  succeeded(endpoint: Endpoint): void {
    this.#scoreOf(endpoint).avoidedUntilMs = 0
  }

  #choose(endpoints: readonly Endpoint[]): Endpoint | undefined {
    let best: Endpoint | undefined
    let total = 0
    for (const endpoint of endpoints) {
      total += endpoint.weight
      const credit = (this.#scoreOf(endpoint).credit += endpoint.weight)
      if (!best || credit > this.#scoreOf(best).credit) best = endpoint
    }
    if (best) this.#scoreOf(best).credit -= total
    return best
  }

  #scoreOf(endpoint: Endpoint): Score {
    let score = this.#scores.get(endpoint)
    // Ties are broken randomly, so that proxies do not all start with the same instance.
    if (!score) this.#scores.set(endpoint, (score = { credit: this.#random(), avoidedUntilMs: 0 }))
    return score
  }
}
