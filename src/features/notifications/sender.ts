/** Delivers one watch's queue, in order but for `overtaking.ts`. A message that the receiver keeps rejecting does not block the next. */
import { exponentialBackoff } from '../../base/backoff.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { Meter } from '../../domain/metrics.ts'
import { pause } from '../../base/pause.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { Tools } from '../../ports/tools.ts'
import { alertEvents } from './alerts.ts'
import { Undelivered, type Deliver } from './deliver.ts'
import { formats, type Format } from './formats.ts'
import type { LeaderRegistry, Ledger } from './ledger.ts'
import { orderKeys, overtakers } from './overtaking.ts'
import { inPortions } from './planner.ts'
import { changeOf, messageKey, noticeOf } from './records.ts'
import type { Failure, Outgoing, Queued } from './records.ts'
import type { HealthWatch } from './settings.ts'
import { titleOf } from './text.ts'
import { alertOf, inferredResolves } from './subject-alerts.ts'

export interface SenderParts extends Pick<Tools, 'clock' | 'log' | 'metrics'> {
  readonly registry: LeaderRegistry
  readonly ledger: Ledger
  readonly deliver: Deliver
}

/** `unavailable` does not imply that anything is wrong with the message. */
type Outcome = 'accepted' | 'refused' | 'unavailable'

const idleMs = 250
const retryMs = { min: 1_000, max: 30_000 }
/** After this many rejections, a message is shortened, and then later messages are tried. */
const refusalsMax = 3

export class Sender {
  /** Why the last attempt failed, and how many have failed in a row. */
  error: { readonly reason: string; readonly attempts: number } | undefined
  /** When the last message was delivered, in wall-clock time. */
  deliveredAtMs: number | undefined
  /** How many messages were skipped, and the last of them. */
  skipped: { readonly count: number; readonly last: string; readonly atMs: number } | undefined
  /** A message about the watch itself, which is sent when the queue is empty. */
  notice: Outgoing | undefined
  readonly #watch: HealthWatch
  readonly #format: Format
  readonly #parts: SenderParts
  readonly #remindersOf: () => readonly Failure[]
  readonly #meters: Readonly<Record<'delivered' | 'failed' | 'skipped', Meter>>
  readonly #cancellation = new Cancellation()
  /** The IDs of the finished messages whose removal from the queue is not committed yet. */
  readonly #done = new Set<string>()
  /** How often the receiver has rejected each queued message, keyed by message ID. */
  readonly #refusals = new Map<string, number>()
  #remindAtMs: number
  #reminderRefusals = 0
  #failedRounds = 0
  #notBeforeMs = 0
  #wasOvertaken = false

  /** `remindersOf` returns the announced failures that a reminder lists. */
  constructor(watch: HealthWatch, parts: SenderParts, remindersOf: () => readonly Failure[]) {
    this.#watch = watch
    this.#format = formats[watch.format]
    this.#parts = parts
    this.#remindersOf = remindersOf
    const labels = { watch: watch.name }
    this.#meters = {
      delivered: parts.metrics.meter('notifications.delivered', labels),
      failed: parts.metrics.meter('notifications.failed', labels),
      skipped: parts.metrics.meter('notifications.skipped', labels),
    }
    // A receiver that expires alerts must not wait another full interval after each election.
    this.#remindAtMs = parts.clock.nowMs() + (this.#format.repeatMs > 0 ? 0 : watch.repeatMs)
    void this.#run()
  }

  stop(): void {
    this.#cancellation.cancel()
  }

  get #isActive(): boolean {
    return !this.#cancellation.cancelled && this.#parts.ledger.isCurrent()
  }

  get #queue(): readonly Queued[] {
    return this.#parts.ledger.queue.where('watch', this.#watch.name)
  }

  get #isReminderDue(): boolean {
    return this.#watch.repeatMs > 0 && this.#parts.clock.nowMs() >= this.#remindAtMs
  }

  async #run(): Promise<void> {
    // The owner of `remindersOf` is still being constructed.
    await Promise.resolve()
    while (this.#isActive) {
      const queue = this.#queue
      const done = queue.filter(({ id }) => this.#done.has(id))
      if (done.length > 0) await this.#dequeue(done)
      else if (queue[0]) await this.#sendNext(queue[0])
      else if (this.notice) await this.#sendNotice(this.notice)
      else if (this.#isReminderDue) await this.#remind(0)
      else await this.#pause(idleMs)
    }
  }

  async #dequeue(messages: readonly Queued[]): Promise<void> {
    try {
      await this.#parts.registry.write({ type: 'edit-notifications', dequeue: messages.map(messageKey) })
      for (const { id } of messages) for (const known of [this.#done, this.#refusals]) known.delete(id)
    } catch (error) {
      this.#parts.log.debug('could not record a delivery; retrying', { error: String(error) })
      await this.#pause(retryMs.min)
    }
  }

  async #sendNotice(notice: Outgoing): Promise<void> {
    if ((await this.#attemptBoth(notice, true)) === 'unavailable') return this.#backOff()
    if (this.notice === notice) this.notice = undefined
  }

  /** At least every second attempt is for the oldest message. A rejected overtaker waits for its regular turn. */
  async #sendNext(first: Queued): Promise<void> {
    const candidates = this.#wasOvertaken ? [] : overtakers(this.#queue)
    const early = candidates.find((each) => this.#countOf(each) === 0)
    this.#wasOvertaken = early !== undefined
    if (!early) return this.#sendFirst(first)
    const outcome = await this.#offer(early, false)
    if (outcome === 'accepted') this.#done.add(early.id)
    else await this.#backOff()
  }

  async #sendFirst(first: Queued): Promise<void> {
    if (this.#isNeedless(first)) return void this.#done.add(first.id)
    const isStuck = this.#countOf(first) + 1 >= refusalsMax
    const outcome = await this.#offer(first, isStuck)
    if (outcome === 'accepted') return void this.#done.add(first.id)
    if (outcome === 'unavailable' || !isStuck) return this.#backOff()
    const [later, ...others] = this.#queue
      .filter((each) => each.id !== first.id && !this.#isNeedless(each))
      .toSorted((a, b) => this.#countOf(a) - this.#countOf(b))
    const probed = later && (await this.#offer(later, true))
    if (later && probed === 'accepted') return this.#settleBefore(later)
    // Without reminders, Alertmanager would resolve everything. An accepted reminder counts as a later message.
    const end = (this.#queue.at(-1)?.sequence ?? 0) + 1
    if (this.#isReminderDue && (await this.#remind(end)))
      return this.#settleBefore({ id: '', sequence: end, changes: [] })
    // A new message must not wait out a long backoff behind each rejected message.
    const hasUntried = probed === 'refused' && others.some((each) => this.#countOf(each) === 0)
    return hasUntried ? this.#pause(retryMs.min) : this.#backOff()
  }

  /** The receiver may just have been repaired, so each earlier message gets a last attempt before it is skipped. */
  async #settleBefore(accepted: Pick<Queued, 'id' | 'sequence' | 'changes'>): Promise<void> {
    const keys = new Set(accepted.changes.flatMap(orderKeys))
    let isOutdated = false
    for (const earlier of this.#queue.filter(({ sequence }) => sequence < accepted.sequence)) {
      if (this.#isNeedless(earlier)) this.#done.add(earlier.id)
      else {
        const outcome = await this.#offer(earlier, true)
        if (outcome === 'unavailable' || (outcome === 'refused' && !(await this.#skip(earlier))))
          return this.#backOff()
        this.#done.add(earlier.id)
        isOutdated ||=
          outcome === 'accepted' && earlier.changes.flatMap(orderKeys).some((key) => keys.has(key))
      }
    }
    // Otherwise the accepted message is resent, so that the receiver's last message about each service and node is the newest.
    if (!isOutdated && accepted.id !== '') this.#done.add(accepted.id)
  }

  /** Resolves with false if the message must stay queued, because the receiver cannot be notified of the skip. */
  async #skip(message: Queued): Promise<boolean> {
    const { registry, clock, log } = this.#parts
    const { watch, id, time } = message
    const reason = this.error?.reason ?? ''
    const what = `"${titleOf(message, registry.datacenter)}" of ${timeOfSeconds(time)}`
    const text = `The watch ${watch} has skipped ${what}. The web UI shows what fails now.`
    const notice = noticeOf('skipped', { watch, id: `${id}-skipped`, nowMs: registry.nowMs(), text })
    if ((await this.#attemptBoth(notice, true)) === 'unavailable') return false
    this.skipped = { count: (this.skipped?.count ?? 0) + 1, last: `${what}: ${reason}`, atMs: clock.nowMs() }
    this.#meters.skipped.add(1)
    log.error('skipped a notification that the receiver rejects', { watch, id, message: what, reason })
    return true
  }

  /** The requests needed to deliver a message. A stateful receiver needs none if its alerts are unchanged. */
  #requestsOf(message: Outgoing | Queued): readonly Outgoing[] {
    if (!this.#format.isBySubject) return [message]
    if (!('createIndex' in message)) return alertEvents(message, [])
    const { announced } = this.#parts.ledger
    return alertEvents(
      message,
      message.alerts?.resolves ?? inferredResolves(message, announced.where('watch', message.watch)),
    )
  }

  #isNeedless(message: Queued): boolean {
    return this.#requestsOf(message).length === 0
  }

  #countOf({ id }: Queued): number {
    return this.#refusals.get(id) ?? 0
  }

  async #offer(message: Queued, mayShorten: boolean): Promise<Outcome> {
    const outcome = await this.#attemptBoth(message, mayShorten)
    if (outcome === 'refused') this.#refusals.set(message.id, this.#countOf(message) + 1)
    return outcome
  }

  /**
   * Resolves with whether the receiver has accepted a reminder. It yields to queued messages from the sequence `end` on, so
   * the receiver gets each recovery after the last reminder of its failure.
   */
  async #remind(end: number): Promise<boolean> {
    const { registry, clock } = this.#parts
    const { name: watch, repeatMs } = this.#watch
    const time = Math.floor(registry.nowMs() / 1_000)
    const all = this.#remindersOf().map((row) => changeOf(row))
    const isStuck = end > 0 || this.#reminderRefusals + 1 >= refusalsMax
    let isAccepted = false
    if (all.length === 0 && end === 0) this.error = undefined
    const groups = this.#format.isBySubject ? [...Map.groupBy(all, alertOf).values()] : [all]
    for (const changes of groups.flatMap(inPortions)) {
      if (this.#queue.some(({ sequence }) => sequence >= end)) return isAccepted
      const message = { watch, sequence: 0, id: registry.newId(), event: 'reminder', time, changes } as const
      const outcome = await this.#attemptBoth(message, isStuck)
      isAccepted ||= outcome === 'accepted'
      if (outcome === 'refused') this.#reminderRefusals++
      if (outcome === 'unavailable' || (outcome === 'refused' && !isStuck))
        return this.#backOff().then(() => false)
    }
    this.#reminderRefusals = 0
    this.#remindAtMs = clock.nowMs() + repeatMs
    return isAccepted
  }

  async #attemptBoth(message: Outgoing | Queued, mayShorten: boolean): Promise<Outcome> {
    const index = 'createIndex' in message ? message.createIndex : this.#parts.registry.state.applied
    for (const request of this.#requestsOf(message)) {
      let outcome = await this.#attempt(request, index, false)
      if (outcome === 'refused' && mayShorten) outcome = await this.#attempt(request, index, true)
      if (outcome !== 'accepted') return outcome
    }
    return 'accepted'
  }

  /** First waits for the pause that the receiver requires. */
  async #attempt(message: Outgoing, index: number, isShort: boolean): Promise<Outcome> {
    const { registry, deliver, log, clock } = this.#parts
    if (this.#notBeforeMs > clock.nowMs()) await this.#pause(this.#notBeforeMs - clock.nowMs())
    if (!this.#isActive) return 'unavailable'
    const { watch, id, event } = message
    try {
      const attempt = { datacenter: registry.datacenter, nowMs: registry.nowMs(), index, isShort }
      await deliver(this.#watch, message, { ...attempt, signal: this.#cancellation.signal })
      this.#meters.delivered.add(1)
      const facts = { watch, id, event, checks: message.changes.length, ...(isShort && { shortened: true }) }
      log[event === 'reminder' && message.sequence === 0 ? 'debug' : 'info'](
        'delivered a notification',
        facts,
      )
      this.error = undefined
      this.#failedRounds = 0
      this.deliveredAtMs = registry.nowMs()
      return 'accepted'
    } catch (error) {
      if (this.#cancellation.cancelled) return 'unavailable'
      this.error = { reason: (error as Error).message, attempts: (this.error?.attempts ?? 0) + 1 }
      this.#meters.failed.add(1)
      log.warn('could not deliver a notification; retrying', { watch, id, ...this.error })
      if (!(error instanceof Undelivered)) return 'unavailable'
      this.#notBeforeMs = clock.nowMs() + error.retryAfterMs
      return error.isRefusal ? 'refused' : 'unavailable'
    } finally {
      this.#notBeforeMs = Math.max(this.#notBeforeMs, clock.nowMs() + this.#format.pauseMs)
    }
  }

  #backOff(): Promise<void> {
    return this.#pause(exponentialBackoff(retryMs)(++this.#failedRounds))
  }

  #pause(delayMs: number): Promise<void> {
    return pause(this.#parts.clock, delayMs, this.#cancellation)
  }
}
