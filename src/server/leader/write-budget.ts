/**
 * Limits the writes with which the leader follows gossip, for all namespaces together.
 *
 * When thousands of hosts fail, or after an election, the catalogs of all namespaces have work at the same
 * moment. If each had a limit of its own, ten namespaces would put ten times as much into the log and into one
 * turn of the event loop. Heartbeats would be late, and the election that follows would start the work again.
 */
import type { Clock } from '../../base/clock.ts'
import { TimeSlice } from '../../base/steps.ts'
import { defaultNamespace } from '../../domain/namespace.ts'

/** Members whose writes are in flight together, so that thousands of returning hosts share their commits. */
const inFlightMax = 128

/** Starts the work for at most this many members, and returns a promise for each. */
type StartBatch = (membersMax: number) => readonly Promise<void>[]

export class WriteBudget {
  readonly #clock: Clock
  /** In the order of their turns. A namespace has one batch at a time. */
  readonly #waiting: ((membersMax: number) => void)[] = []
  #free = inFlightMax
  #batchesInFlight = 0
  #lastNamespace = defaultNamespace
  #isScheduled = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Runs a batch when it is the turn of its namespace. Settles when all of its members are done, even if one
   * fails. A namespace that has the budget to itself never waits.
   */
  run(namespace: string, start: StartBatch): Promise<void> {
    const isAlone = namespace === this.#lastNamespace && this.#waiting.length + this.#batchesInFlight === 0
    if (isAlone) return this.#runBatch(namespace, start, this.#free)
    return new Promise((resolve) => {
      this.#waiting.push((membersMax) => resolve(this.#runBatch(namespace, start, membersMax)))
      this.#schedule()
    })
  }

  async #runBatch(namespace: string, start: StartBatch, membersMax: number): Promise<void> {
    this.#lastNamespace = namespace
    const batch = start(membersMax)
    this.#free -= batch.length
    this.#batchesInFlight++
    const results = await Promise.allSettled(batch)
    this.#free += batch.length
    this.#batchesInFlight--
    this.#schedule()
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0 || this.#free === 0) return
    this.#isScheduled = true
    this.#clock.soon(this.#admit)
  }

  /**
   * The waiting namespaces divide what is free, so that none has to wait for a second commit. They also leave a part for
   * those in flight. Otherwise dev would take its 127 places again after each commit, and prod only ever get back its one.
   */
  readonly #admit = (): void => {
    const slice = new TimeSlice(this.#clock)
    while (this.#waiting.length > 0 && this.#free > 0) {
      const equalPart = inFlightMax / (this.#waiting.length + this.#batchesInFlight)
      const membersMax = Math.ceil(Math.min(equalPart, this.#free / this.#waiting.length))
      this.#waiting.shift()?.(membersMax)
      if (slice.isUsedUp) break
    }
    this.#isScheduled = false
    this.#schedule()
  }
}
