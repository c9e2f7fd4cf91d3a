import type { Clock } from '../../../base/clock.ts'
import { takeTurns } from '../../../base/take-turns.ts'

const periodMs = 100
/** Sending this many messages takes about half of the period. */
const perPeriod = 500
/** How many streams may send in one turn of the event loop, which Raft's heartbeats use too. */
const perTurn = 64

/** Sends one message, and returns how many streams have a part in it. */
type Send = () => number

/**
 * Limits the rate at which the streams of a server send. A stream that has to wait sends all changes from that time in one message, so more
 * changes make messages longer rather than more frequent.
 *
 * Namespaces take turns. That alone is not enough: a storm in dev uses up each period at its start, and a
 * change in prod would then wait for the next one. So a namespace may always send its equal share of a period,
 * and the overdraft is taken from the next period.
 */
export class Pacer {
  readonly #clock: Clock
  readonly #namespaceCount: () => number
  /** The waiting streams of each namespace in FIFO order. The namespaces are in the order of their turns. */
  readonly #due = new Map<string, Set<Send>>()
  readonly #sentInPeriod = new Map<string, number>()
  #isScheduled = false
  #awaitsPeriod = false
  /** Negative after an overdraft. */
  #left = 0
  #share = perPeriod
  #periodEndMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, namespaceCount: () => number) {
    this.#clock = clock
    this.#namespaceCount = namespaceCount
  }

  add(namespace: string, send: Send): void {
    this.#due.getOrInsertComputed(namespace, () => new Set()).add(send)
    this.#schedule()
  }

  remove(namespace: string, send: Send): void {
    const due = this.#due.get(namespace)
    if (due?.delete(send) && due.size === 0) this.#due.delete(namespace)
  }

  #maySend(namespace: string): boolean {
    return this.#left > 0 || (this.#sentInPeriod.get(namespace) ?? 0) < this.#share
  }

  #schedule(): void {
    if (this.#isScheduled || this.#due.size === 0) return
    const mustWait = !this.#due.keys().some((namespace) => this.#maySend(namespace))
    if (mustWait && this.#awaitsPeriod) return
    const waitMs = mustWait ? this.#periodEndMs - this.#clock.nowMs() : 0
    if (waitMs > 0) {
      this.#awaitsPeriod = true
      this.#clock.after(waitMs, this.#onPeriodEnd)
    } else {
      this.#isScheduled = true
      this.#clock.soon(this.#onTurn)
    }
  }

  readonly #onPeriodEnd = (): void => {
    this.#awaitsPeriod = false
    if (!this.#isScheduled) this.#release()
  }

  readonly #onTurn = (): void => {
    this.#isScheduled = false
    this.#release()
  }

  #release(): void {
    this.#renewPeriod()
    let streams = 0
    takeTurns(this.#due, (due, namespace) => {
      if (streams >= perTurn || !this.#maySend(namespace)) return false
      const send = due.values().next().value as Send
      this.remove(namespace, send)
      this.#sentInPeriod.set(namespace, (this.#sentInPeriod.get(namespace) ?? 0) + 1)
      this.#left--
      streams += send()
      return true
    })
    this.#schedule()
  }

  #renewPeriod(): void {
    const nowMs = this.#clock.nowMs()
    if (nowMs < this.#periodEndMs) return
    this.#periodEndMs = nowMs + periodMs
    this.#left = perPeriod + Math.min(0, this.#left)
    this.#share = Math.floor(perPeriod / this.#namespaceCount())
    this.#sentInPeriod.clear()
  }
}
