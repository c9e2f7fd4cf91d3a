import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import { pause } from '../../base/pause.ts'

/** Lets a loop sleep until there is work. A call of `wake` while the loop is busy ends its next sleep immediately. */
export class Wakeup {
  readonly #clock: Clock
  #woken = new Cancellation()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  readonly wake = (): void => this.#woken.cancel()

  async sleep(limitMs: number, cancellation: Cancellation): Promise<void> {
    const forget = cancellation.onCancel(this.wake)
    await pause(this.#clock, limitMs, this.#woken)
    forget()
    // Yield first, so that events that arrive together are handled in one pass.
    await new Promise<void>((resume) => this.#clock.soon(resume))
    this.#woken = new Cancellation()
  }
}
