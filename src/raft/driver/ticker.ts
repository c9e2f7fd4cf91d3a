import type { Clock } from '../../base/clock.ts'

/** Heartbeats keep postponing a follower's timer. It still fires this often, for work that no message triggers. */
const sleepTicksMax = 40

/** The driver's timer. It fires once per tick while something is pending, and otherwise when the next thing is due. */
export class Ticker {
  readonly #clock: Clock
  readonly #tickMs: number
  readonly #onTick: () => void
  #cancel = (): void => {}
  #atMs = 0
  #firedAtMs = 0
  #isSleeping = false
  /** Something has been pending since the timer last fired. This saves a busy server from starting a timer for each request. */
  #wasBusy = true
  /** What is pending came alone, and within this tick. If it is done in time, the server sleeps on without a tick. */
  #isLone = false
  #wokeAtMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor(clock: Clock, tickMs: number, onTick: () => void) {
    this.#clock = clock
    this.#tickMs = tickMs
    this.#onTick = onTick
    this.#armForTick()
  }

  /** While this is true, the last tick may be long ago. */
  get isSleeping(): boolean {
    return this.#isSleeping
  }

  /** Nothing is pending, and nothing is due before `dueMs`. */
  sleepUntil(dueMs: number): void {
    if (this.#wasBusy) return
    const atMs = Math.min(dueMs, this.#firedAtMs + sleepTicksMax * this.#tickMs)
    const isNearEnough = this.#isSleeping && atMs >= this.#atMs && atMs < this.#atMs + this.#tickMs
    this.#isSleeping = true
    if (!isNearEnough) this.#moveTo(atMs)
  }

  /** Something is pending. `dueMs` is a deadline that must not wait for the next tick. */
  stayAwake(dueMs = Number.POSITIVE_INFINITY): void {
    const atMs = this.#isSleeping ? Math.min(dueMs, this.#wake()) : dueMs
    this.#wasBusy = !this.#isLone
    if (atMs < this.#atMs) this.#moveTo(atMs)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel()
  }

  /** Returns the time of the first tick. */
  #wake(): number {
    const nowMs = this.#clock.nowMs()
    this.#isSleeping = false
    this.#isLone = nowMs - this.#wokeAtMs >= this.#tickMs
    this.#wokeAtMs = nowMs
    return nowMs + this.#tickMs
  }

  #moveTo(atMs: number): void {
    if (this.#isStopped) return
    this.#cancel()
    this.#atMs = atMs
    this.#cancel = this.#clock.after(Math.max(1, Math.ceil(atMs - this.#clock.nowMs())), this.#fire)
  }

  #armForTick(): void {
    this.#firedAtMs = this.#clock.nowMs()
    this.#atMs = this.#firedAtMs + this.#tickMs
    this.#cancel = this.#clock.after(this.#tickMs, this.#fire)
  }

  readonly #fire = (): void => {
    this.#wasBusy = this.#isLone = false
    this.#armForTick()
    this.#onTick()
  }
}
