/** Lets callers wait until the rest of the pool has followed a short answer. */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import type { Stop } from '../../base/stop.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { WholePool } from '../ports.ts'

/** Covers three members that do not answer, and then a server. Another member waits twice as long for our answer. */
const waitMsMax = 5_000

export class WholePoolWatch implements WholePool {
  readonly #clock: Clock
  readonly #isKnown: () => boolean
  readonly #listeners = new Listeners()
  #wasKnown = true

  constructor(clock: Clock, isKnown: () => boolean) {
    this.#clock = clock
    this.#isKnown = isKnown
  }

  isKnown(): boolean {
    return this.#isKnown()
  }

  onKnown(listener: () => void): Stop {
    return this.#listeners.add(listener)
  }

  async wait(): Promise<void> {
    if (this.isKnown()) return
    const known = Promise.withResolvers<void>()
    await withTimeout(this.#clock, waitMsMax, known.promise).finally(this.onKnown(known.resolve))
    if (!this.isKnown()) throw failure('gossip.pool-incomplete', { waitedMs: waitMsMax })
  }

  /** Call after each input of the core. */
  update(): void {
    const wasKnown = this.#wasKnown
    this.#wasKnown = this.isKnown()
    if (this.#wasKnown && !wasKnown) this.#listeners.notify()
  }
}
