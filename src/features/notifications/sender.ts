/** Delivers the queue of one watch in order, and repeats each message until the receiver accepts it. */
import { Cancellation } from '../../base/cancellation.ts'
import type { Meter } from '../../base/metrics.ts'
import { pause } from '../../base/pause.ts'
import type { Tools } from '../../ports/tools.ts'
import type { Deliver } from './deliver.ts'
import { formats } from './formats.ts'
import type { LeaderRegistry, Ledger } from './ledger.ts'
import { inPortions } from './planner.ts'
import { changeOf, messageKey, type Message } from './records.ts'
import type { HealthWatch } from './settings.ts'

export interface SenderParts extends Pick<Tools, 'clock' | 'log' | 'metrics'> {
  readonly registry: LeaderRegistry
  readonly ledger: Ledger
  readonly deliver: Deliver
}

const idleMs = 250
const retryMs = { min: 1_000, max: 30_000 }

export class Sender {
  /** Why the last attempt failed, and how many have failed in a row. */
  error: { readonly reason: string; readonly attempts: number } | undefined
  /** By the wall clock. */
  deliveredAtMs: number | undefined
  readonly #watch: HealthWatch
  readonly #parts: SenderParts
  readonly #delivered: Meter
  readonly #failed: Meter
  readonly #cancellation = new Cancellation()
  /** The message that the receiver has accepted, while its removal from the queue is not committed. */
  #acceptedId: string | undefined
  #remindAtMs: number

  constructor(watch: HealthWatch, parts: SenderParts) {
    this.#watch = watch
    this.#parts = parts
    this.#delivered = parts.metrics.meter('notifications.delivered', { watch: watch.name })
    this.#failed = parts.metrics.meter('notifications.failed', { watch: watch.name })
    // A receiver that forgets failures must not wait another interval after each election.
    this.#remindAtMs = parts.clock.nowMs() + (formats[watch.format].repeatMs > 0 ? 0 : watch.repeatMs)
    void this.#run()
  }

  stop(): void {
    this.#cancellation.cancel()
  }

  get #isActive(): boolean {
    return !this.#cancellation.cancelled && this.#parts.ledger.isCurrent()
  }

  async #run(): Promise<void> {
    const { ledger, clock } = this.#parts
    while (this.#isActive) {
      const [next] = ledger.queue.where('watch', this.#watch.name)
      if (next) await this.#sendQueued(next, next.createIndex)
      else if (this.#watch.repeatMs > 0 && clock.nowMs() >= this.#remindAtMs) await this.#remind()
      else await this.#pause(idleMs)
    }
  }

  async #sendQueued(message: Message, index: number): Promise<void> {
    if (this.#acceptedId !== message.id && !(await this.#attempt(message, index))) return this.#backOff()
    this.#acceptedId = message.id
    try {
      await this.#parts.registry.write({ type: 'edit-notifications', dequeue: [messageKey(message)] })
      await this.#pause(formats[this.#watch.format].pauseMs)
    } catch (error) {
      this.#parts.log.debug('could not record a delivery; retrying', { error: String(error) })
      await this.#pause(retryMs.min)
    }
  }

  /** Runs while the queue is empty, so the receiver has seen exactly these failures, and gets each recovery afterwards. */
  async #remind(): Promise<void> {
    const { ledger, registry, clock } = this.#parts
    const { name: watch, format, repeatMs } = this.#watch
    const time = Math.floor(registry.nowMs() / 1_000)
    const portions = inPortions(ledger.announced.where('watch', watch))
    if (portions.length === 0) this.error = undefined
    for (const rows of portions) {
      const changes = rows.map((row) => changeOf(row))
      const message = { watch, sequence: 0, id: registry.newId(), event: 'reminder', time, changes } as const
      if (!(await this.#attempt(message, registry.state.applied))) return this.#backOff()
      await this.#pause(formats[format].pauseMs)
    }
    this.#remindAtMs = clock.nowMs() + repeatMs
  }

  /** Resolves with whether the receiver has accepted the message. */
  async #attempt(message: Message, index: number): Promise<boolean> {
    if (!this.#isActive) return false
    const { registry, deliver, log } = this.#parts
    const { watch, id, event } = message
    const aborting = new AbortController()
    const forget = this.#cancellation.onCancel(() => aborting.abort())
    try {
      const attempt = {
        datacenter: registry.datacenter,
        nowMs: registry.nowMs(),
        index,
        signal: aborting.signal,
      }
      await deliver(this.#watch, message, attempt)
      this.#delivered.add(1)
      const facts = { watch, id, event, checks: message.changes.length }
      log[event === 'reminder' ? 'debug' : 'info']('delivered a notification', facts)
      this.error = undefined
      this.deliveredAtMs = registry.nowMs()
      return true
    } catch (error) {
      if (this.#cancellation.cancelled) return false
      this.error = { reason: (error as Error).message, attempts: (this.error?.attempts ?? 0) + 1 }
      this.#failed.add(1)
      log.warn('could not deliver a notification; retrying', { watch, id, ...this.error })
      return false
    } finally {
      forget()
    }
  }

  #backOff(): Promise<void> {
    return this.#pause(Math.min(retryMs.max, retryMs.min * 2 ** ((this.error?.attempts ?? 1) - 1)))
  }

  #pause(delayMs: number): Promise<void> {
    return pause(this.#parts.clock, delayMs, this.#cancellation)
  }
}
