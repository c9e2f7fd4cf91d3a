import { invariant } from '../../base/invariant.ts'

/** Messages that have to reach all members. Each is sent a limited number of times. */
export interface Broadcast {
  /** A whole message with its type byte. */
  readonly bytes: Buffer
  /** A newer broadcast with the same subject replaces this one. */
  readonly subject?: string
  /** Called once, when the message was sent often enough, replaced or dropped. */
  readonly finished?: () => void
}

interface Queued extends Broadcast {
  readonly order: number
  sent: number
  gone: boolean
}

export interface Space {
  bytesLeft: number
  /** Bytes that each message takes besides its own length. */
  readonly overheadBytes: number
}

export class BroadcastQueue {
  #queued: Queued[] = []
  readonly #bySubject = new Map<string, Queued>()
  readonly #lengthMax: () => number
  readonly #sendsMax: () => number
  #order = 0
  #length = 0
  /** Called after each new message. */
  added: (() => void) | undefined

  constructor(limits: { readonly lengthMax: () => number; readonly sendsMax: () => number }) {
    this.#lengthMax = limits.lengthMax
    this.#sendsMax = limits.sendsMax
  }

  get length(): number {
    return this.#length
  }

  add(broadcast: Broadcast): void {
    const queued: Queued = { ...broadcast, order: this.#order++, sent: 0, gone: false }
    const { subject } = queued
    if (subject !== undefined) {
      const older = this.#bySubject.get(subject)
      if (older) this.#finish(older)
      this.#bySubject.set(subject, queued)
    }
    this.#queued.push(queued)
    this.#length += 1
    if (this.#queued.length > this.#lengthMax()) this.#shed()
    this.added?.()
  }

  /** Returns as many messages as fit, in this order: sent least often, longest, newest. */
  take(space: Space): Buffer[] {
    const taken: Buffer[] = []
    if (this.#queued.length === 0) return taken
    this.#sort()
    const sendsMax = this.#sendsMax()
    for (const queued of this.#queued) {
      const cost = queued.bytes.length + space.overheadBytes
      // A `finished` callback may add messages, which take effect immediately.
      if (queued.gone || cost > space.bytesLeft) continue
      space.bytesLeft -= cost
      taken.push(queued.bytes)
      queued.sent += 1
      if (queued.sent >= sendsMax) this.#finish(queued)
    }
    return taken
  }

  /** Drops a quarter of the queue. The messages sent most often have spread furthest, so they go first. */
  #shed(): void {
    this.#sort()
    if (this.#length <= this.#lengthMax()) return
    const kept = Math.floor(this.#lengthMax() * 0.75)
    for (const queued of this.#queued.slice(kept)) this.#finish(queued)
    this.#sort()
  }

  #finish(queued: Queued): void {
    // The callback of another message may have finished this one already.
    if (queued.gone) return
    queued.gone = true
    this.#length -= 1
    if (queued.subject !== undefined && this.#bySubject.get(queued.subject) === queued) {
      this.#bySubject.delete(queued.subject)
    }
    queued.finished?.()
  }

  #sort(): void {
    this.#queued = this.#queued
      .filter((queued) => !queued.gone)
      .sort((a, b) => a.sent - b.sent || b.bytes.length - a.bytes.length || b.order - a.order)
    invariant(this.#queued.length === this.#length, 'the length of a queue counts its broadcasts')
  }
}
