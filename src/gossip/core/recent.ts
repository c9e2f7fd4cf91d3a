import { LamportClock } from './lamport.ts'

const slots = 512
/** Limit for messages with the same time. No real pool has as many. */
const perSlotMax = 256

interface Slot<T> {
  readonly lTime: number
  readonly received: T[]
}

/** The messages with the latest Lamport times, so that each takes effect only once. */
export class Recent<T> {
  readonly clock = new LamportClock()
  readonly #same: (a: T, b: T) => boolean
  readonly #ring: (Slot<T> | undefined)[] = []
  #firstLTime = 0

  constructor(same: (a: T, b: T) => boolean) {
    this.#same = same
  }

  /** Returns false if the message is known, too old to be remembered, or from before the time to ignore. */
  isNew(lTime: number, what: T): boolean {
    this.clock.witness(lTime)
    if (lTime < this.#firstLTime || lTime < this.clock.time - slots) return false
    const at = lTime % slots
    const slot = this.#ring[at]
    if (slot?.lTime !== lTime) {
      this.#ring[at] = { lTime, received: [what] }
      return true
    }
    if (slot.received.length >= perSlotMax || slot.received.some((known) => this.#same(known, what)))
      return false
    slot.received.push(what)
    return true
  }

  ignoreBefore(lTime: number): void {
    this.#firstLTime = Math.max(this.#firstLTime, lTime)
  }

  clear(): void {
    this.#ring.length = 0
  }

  slots(): Slot<T>[] {
    return this.#ring.filter((slot) => slot !== undefined)
  }
}
