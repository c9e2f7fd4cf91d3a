/** Runs the watches while this server leads. */
import { isDeepStrictEqual } from 'node:util'
import { Cancellation } from '../../base/cancellation.ts'
import type { Condition } from '../../domain/condition.ts'
import { runSteps } from '../../base/steps.ts'
import { statesOf } from '../../ports/namespaces.ts'
import type { StateReader } from '../../state/index.ts'
import type { Repeat } from '../../server/leader/task-loop.ts'
import { historyLimit, historyTimelines, limitKey } from '../history/tables.ts'
import type { Unhealthy } from './coverage.ts'
import { deliver, receiverOf } from './deliver.ts'
import { unhealthyTimelinesOf, type UnhealthyTimelines } from './failures.ts'
import { ledgerOf, reinstatementOf, removalOf, type Ledger } from './ledger.ts'
import { Losses } from './losses.ts'
import { noticeOf } from './records.ts'
import { RunningWatch, type WatchParts } from './running-watch.ts'
import type { HealthWatch } from './settings.ts'

export type NotifierParts = Omit<WatchParts, 'ledger' | 'deliver'> & Partial<Pick<WatchParts, 'deliver'>>

export interface WatchStatus {
  readonly Name: string
  readonly Format: string
  readonly Receiver: string
  readonly Announced: number
  readonly Queued: number
  readonly LastDelivery: string | null
  readonly FailedAttempts: number
  readonly Error: string
  readonly Blocked: string
  readonly Filter: string
  readonly Warnings: readonly string[]
  readonly Skipped: number
  readonly LastSkipped: string
}

export interface Trial extends Pick<WatchStatus, 'Name' | 'Receiver'> {
  readonly Accepted: boolean
  readonly Answer: string
}

const passMs = 1_000
/** A new cluster needs a moment to start its history. */
const startMs = 10_000
/** How long a skipped message remains a condition. */
const skippedMs = 3_600_000
/** Another server may still have a watch that this one lacks, so its records stay for this long. */
export const orphanMs = 3_600_000

export class Notifier {
  readonly #parts: NotifierParts
  readonly #cancellation = new Cancellation()
  readonly #running = new Map<string, RunningWatch>()
  readonly #startedMs: number
  #watches: readonly HealthWatch[] = []
  #ledger: Ledger
  #failing = new WeakMap<StateReader, { readonly index: number; readonly unhealthy: UnhealthyTimelines }>()
  #removeOrphansAtMs = Infinity
  /** When the last restore happened, in wall-clock time. */
  #restoredMs = 0

  constructor(watches: readonly HealthWatch[], parts: NotifierParts, repeat: Repeat) {
    this.#parts = parts
    this.#ledger = ledgerOf(parts.registry.state)
    this.#startedMs = parts.clock.nowMs()
    this.configure(watches)
    const run = (): Promise<number> => this.#pass().then(() => passMs)
    this.#cancellation.onCancel(repeat({ purpose: 'queue notifications', run }))
  }

  /** An unchanged watch keeps running. A changed watch restarts with the records stored under its name. */
  configure(watches: readonly HealthWatch[]): void {
    if (this.#removeOrphansAtMs === Infinity || !isDeepStrictEqual(watches, this.#watches))
      this.#removeOrphansAtMs = this.#parts.clock.nowMs() + orphanMs
    this.#watches = watches
    this.#stopUnless((running) => watches.some((watch) => isDeepStrictEqual(watch, running)))
    this.#startMissing()
  }

  stop(): void {
    this.#cancellation.cancel()
    this.#stopUnless(() => false)
  }

  status(): readonly WatchStatus[] {
    return [...this.#running.values()].map(({ watch, sender, blocker, warnings }) => ({
      Name: watch.name,
      Format: watch.format,
      Receiver: receiverOf(watch.handler),
      Announced: this.#ledger.announced.where('watch', watch.name).length,
      Queued: this.#ledger.queue.where('watch', watch.name).length,
      LastDelivery: sender.deliveredAtMs === undefined ? null : new Date(sender.deliveredAtMs).toISOString(),
      FailedAttempts: sender.error?.attempts ?? 0,
      Error: sender.error?.reason ?? '',
      Blocked: this.#blocker() ?? blocker ?? '',
      Filter: watch.filter ?? '',
      Warnings: warnings,
      Skipped: sender.skipped?.count ?? 0,
      LastSkipped: sender.skipped?.last ?? '',
    }))
  }

  /** Sends one test message, bypassing the queue and without retries. An empty name selects all watches. */
  test(name: string): Promise<readonly Trial[]> {
    const { registry, deliver: send = deliver } = this.#parts
    const tried = async (watch: HealthWatch): Promise<Trial> => {
      const nowMs = registry.nowMs()
      const text = `The watch ${watch.name} reaches this receiver. Nothing has failed.`
      const message = noticeOf('test', { watch: watch.name, id: registry.newId(), nowMs, text })
      const attempt = {
        datacenter: registry.datacenter,
        nowMs,
        index: registry.state.applied,
        isShort: false,
      }
      const about = { Name: watch.name, Receiver: receiverOf(watch.handler) }
      try {
        return {
          ...about,
          Accepted: true,
          Answer: await send(watch, message, { ...attempt, signal: this.#cancellation.signal }),
        }
      } catch (error) {
        return { ...about, Accepted: false, Answer: (error as Error).message }
      }
    }
    return Promise.all(this.#watches.filter((watch) => name === '' || watch.name === name).map(tried))
  }

  conditions(): readonly Condition[] {
    const all = this.status()
    const isStarting = this.#parts.clock.nowMs() < this.#startedMs + startMs
    const failing = all
      .filter((each) => each.Error !== '')
      .map(
        ({ Name, Receiver, Error }) =>
          `the watch ${Name} cannot deliver to ${Receiver}, and keeps trying: ${Error}`,
      )
    const blocked = all
      .filter((each) => each.Blocked !== '' && !isStarting)
      .map(({ Name, Blocked }) => `the watch ${Name} is holding back notifications: ${Blocked}`)
    const limited = all.flatMap(({ Name, Warnings }) => Warnings.map((each) => `the watch ${Name}: ${each}`))
    const skipped = [...this.#running.values()].flatMap(({ watch, sender: { skipped } }) =>
      skipped && this.#parts.clock.nowMs() < skipped.atMs + skippedMs
        ? [`the watch ${watch.name} has skipped ${skipped.last}`]
        : [],
    )
    const found: Condition[] = [
      { code: 'notifications-limited', message: limited.join('; ') },
      { code: 'notifications-skipped', message: skipped.join('; ') },
      { code: 'notifications-failing', message: failing.join('; ') },
      { code: 'notifications-blocked', message: blocked.join('; ') },
    ]
    return found.filter(({ message }) => message !== '')
  }

  #stopUnless(isKept: (watch: HealthWatch) => boolean): void {
    for (const [name, running] of this.#running) {
      if (isKept(running.watch)) continue
      running.stop()
      this.#running.delete(name)
    }
  }

  #startMissing(): void {
    if (this.#cancellation.cancelled) return
    const parts = { deliver, ...this.#parts, ledger: this.#ledger }
    for (const watch of this.#watches)
      if (!this.#running.has(watch.name))
        this.#running.set(watch.name, new RunningWatch(watch, parts, this.#restoredMs))
  }

  /** The reason why no watch can see failures, if there is one. */
  #blocker(): string | undefined {
    const { state } = this.#parts.registry
    if (state.table(historyLimit).rows().get(limitKey)?.bytesMax) return undefined
    return 'the cluster keeps no health history; set limits.health_history_size above 0 on the servers'
  }

  async #pass(): Promise<void> {
    if (!this.#ledger.isCurrent()) await this.#reinstate()
    if (this.#parts.clock.nowMs() >= this.#removeOrphansAtMs) await this.#removeOrphans()
    if (this.#running.size === 0 || this.#blocker() !== undefined) return
    for (const running of this.#running.values()) await running.update(await this.#unhealthy())
  }

  /** Reads all timelines of a namespace only after one of them has changed. */
  async #unhealthy(): Promise<Unhealthy> {
    const { registry, namespaces } = this.#parts
    const all = new Map<string, UnhealthyTimelines>()
    for (const [name, state] of statesOf(registry.state, namespaces)) {
      const { index } = state
        .store(historyTimelines)
        .query(() => 0)
        .run()
      let known = this.#failing.get(state)
      if (known?.index !== index) {
        const losses = known?.unhealthy.losses ?? new Losses()
        known = { index, unhealthy: await runSteps(unhealthyTimelinesOf(state, losses, registry.nowMs()), 0) }
        this.#failing.set(state, known)
      }
      all.set(name, known.unhealthy)
    }
    return all
  }

  async #reinstate(): Promise<void> {
    const { registry } = this.#parts
    const restored = ledgerOf(registry.state)
    for (const command of reinstatementOf(this.#ledger, restored)) await registry.write(command)
    if (!restored.isCurrent()) return this.#reinstate()
    this.#ledger = restored
    this.#restoredMs = registry.nowMs()
    this.#failing = new WeakMap()
    this.#stopUnless(() => false)
    this.#startMissing()
  }

  async #removeOrphans(): Promise<void> {
    const isOrphan = ({ watch }: { readonly watch: string }): boolean => !this.#running.has(watch)
    const announced = this.#ledger.announced.all().filter(isOrphan)
    const queue = this.#ledger.queue.all().filter(isOrphan)
    const outages = this.#ledger.outages.all().filter(isOrphan)
    for (const command of removalOf(announced, queue, outages)) await this.#parts.registry.write(command)
    this.#removeOrphansAtMs = this.#parts.clock.nowMs() + orphanMs
    const watches = [...new Set([...announced, ...queue].map(({ watch }) => watch))].join()
    if (watches !== '')
      this.#parts.log.warn('dropped the notifications of watches that this server lacks', {
        watches,
        failures: announced.length,
        messages: queue.length,
      })
  }
}
