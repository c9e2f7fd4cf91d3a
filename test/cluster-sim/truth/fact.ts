interface Candidate<T> {
  readonly value: T
  /** When its write was acknowledged. */
  confirmedMs: number
  untilMs: number
}

export interface Proposal {
  /** The write is acknowledged. That ends the values which were acknowledged before it began. */
  confirm(): void
  /** The write certainly had no effect. */
  withdraw(): void
}

/** The values that one thing may have had in the cluster, each with the last moment at which it may have been current. */
export class Fact<T> {
  readonly #clock: { readonly nowMs: number }
  #candidates: Candidate<T>[]

  constructor(clock: { readonly nowMs: number }, first: T) {
    this.#clock = clock
    this.#candidates = [{ value: first, confirmedMs: -Infinity, untilMs: Infinity }]
  }

  get now(): T[] {
    return this.since(Infinity)
  }

  since(oldestMs: number): T[] {
    const recent = this.#candidates.filter(({ untilMs }) => untilMs >= oldestMs)
    return [...new Set(recent.map(({ value }) => value))]
  }

  /** When it last may have had such a value. */
  lastHeldMs(accepts: (value: T) => boolean): number {
    return Math.max(...this.#candidates.filter(({ value }) => accepts(value)).map(({ untilMs }) => untilMs))
  }

  /** A write begins that gives one of these values. Without an answer, it may take effect at any later time. */
  propose(...values: readonly T[]): Proposal {
    const earlier = this.#candidates.filter(({ confirmedMs }) => confirmedMs <= this.#clock.nowMs)
    const own = values.map((value) => ({ value, confirmedMs: Infinity, untilMs: Infinity }))
    this.#candidates.push(...own)
    return {
      confirm: () => {
        for (const each of own) each.confirmedMs = this.#clock.nowMs
        for (const each of earlier) each.untilMs = Math.min(each.untilMs, this.#clock.nowMs)
      },
      withdraw: () => void (this.#candidates = this.#candidates.filter((each) => !own.includes(each))),
    }
  }

  /** From now on, it has one of these values. */
  assume(values: readonly T[]): void {
    const { now } = this
    if (now.length !== values.length || values.some((value) => !now.includes(value)))
      this.propose(...values).confirm()
  }
}
