/** The stream to one host. It has no queue: it only knows which version of each subject the host has. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Rights } from '../../../api/rights.ts'
import { RegistryError } from '../../../base/failure.ts'
import type { Meter } from '../../../domain/metrics.ts'
import type { Stop } from '../../../base/stop.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { SendNow } from '../../../ports/request.ts'
import {
  agreedIntervalMs,
  confirmMs,
  encodeMessage,
  type Head,
  type StreamRequest,
  type Subject,
} from '../protocol.ts'
import { refusalOf } from './feed.ts'
import type { Feeds, Subscription } from './feeds.ts'
import type { Hosts } from './hosts.ts'
import type { Pacer } from './pacer.ts'
import { quietMsFor } from './schedule.ts'
import { sourceOf } from './sources.ts'

/** Shorter lines are copied into one chunk. Longer ones are shared between all hosts. */
const joinedBytesMax = 16_384
/**
 * A stream that has been quiet for this share of its interval joins the next message of its connection. That is under half
 * the time between two confirmations, so of any two streams, one is always ready to join the other.
 */
const joinsAfter = 0.4

export interface StreamParts {
  readonly context: RegistryContext
  readonly feeds: Feeds
  readonly pacer: Pacer
  readonly hosts: Hosts<HostStream>
  readonly sentBytes: Meter
}

interface Opening {
  readonly rights: Rights
  readonly epoch: string
  /** Identifies the host. Undefined if the request has not come over a link. */
  readonly connection: object | undefined
  readonly offerMs: number | undefined
  /** When the request arrived. */
  readonly askedAtMs: number
}

interface Followed {
  readonly subscription: Subscription
  /** What the host has, or will have when it has read what was sent. */
  version: string
}

/** What a confirmation vouches for. */
interface Moment {
  readonly position: number
  readonly contact: ReturnType<Registry['contact']>
  readonly datedMs: number
}

interface Prepared extends Pick<Moment, 'datedMs'> {
  readonly line: Buffer
  readonly promisedMs: number
}

export class HostStream {
  readonly head: Head
  readonly openedAtMs: number
  /** The longest interval between confirmations that the host accepts. */
  readonly offerMs: number
  /** Undefined unless the reader is the connection itself. */
  sendNow: SendNow | undefined
  readonly #parts: StreamParts
  readonly #rights: Rights
  /** The streams on the same connection, in all namespaces. */
  readonly #neighbours: Iterable<HostStream>
  readonly #leaveHost: Stop
  readonly #followed: Followed[] = []
  readonly #changed = new Set<Followed>()
  #lines: Buffer[]
  #sentAtMs: number
  #checkedAtMs: number
  /** The time of the last confirmation. A whole number, so that rounding errors do not add up at the host. */
  #datedMs: number
  /** The host expects the next confirmation within this time after the last. */
  #promisedMs = confirmMs
  #isEnded = false
  #error: unknown
  /** Set while the stream waits for something to send. */
  #resume: (() => void) | undefined

  constructor(parts: StreamParts, { rights, epoch, connection, askedAtMs, offerMs = confirmMs }: Opening) {
    this.#datedMs = Math.ceil(askedAtMs)
    this.#parts = parts
    this.offerMs = offerMs
    this.#rights = rights
    const { authorizer } = rights
    const readsAll =
      authorizer &&
      (['node', 'service'] as const).filter((each) => authorizer.allowsAllBelow(each, 'read', ''))
    this.head = { epoch, rights: authorizer?.id, readsAll, expiresAtMs: rights.expiresAtMs }
    this.#lines = [encodeMessage({ head: this.head })]
    this.openedAtMs = this.#sentAtMs = this.#checkedAtMs = parts.context.clock.nowMs()
    const { neighbours, remove } = parts.hosts.add(this, connection ?? this)
    this.#neighbours = neighbours
    this.#leaveHost = remove
  }

  /** Resolves when every subject can be sent. Call `close` if it rejects. */
  async subscribe(subjects: StreamRequest['subjects']): Promise<void> {
    for (const [subject, version] of new Map(subjects)) this.#follow(subject, version)
    await Promise.all(this.#followed.flatMap(({ subscription }) => subscription.ready ?? []))
  }

  /** `wantedMs`: the interval that the server would like now. It may be shorter than the promise, but never applies beyond it. */
  tick(nowMs: number, wantedMs: number): void {
    if (nowMs - this.#sentAtMs >= quietMsFor(Math.min(wantedMs, this.#promisedMs))) return this.wake()
    // A revoked token must not wait for a longer interval.
    if (!this.#resume || nowMs - Math.max(this.#sentAtMs, this.#checkedAtMs) < quietMsFor(confirmMs)) return
    this.#checkedAtMs = nowMs
    if (!this.#hasSameRightsNow()) this.wake()
  }

  /** Sends the changes so far, and a confirmation. */
  wake(): void {
    const { pacer, context } = this.#parts
    if (this.#resume) pacer.add(context.registry.namespace, this.#send)
  }

  /** Ends the stream in its turn. The host then opens another. */
  end(): void {
    this.#isEnded = true
    this.wake()
  }

  close(): void {
    this.#isEnded = true
    for (const { subscription } of this.#followed.splice(0)) subscription.cancel()
    this.#leaveHost()
    this.#leavePacer()
    this.#resumeNow()
  }

  /** The reader sets the pace: while it does not read, changes only mark their subjects. */
  async *read(): AsyncGenerator<Buffer> {
    while (!this.#isEnded && (await this.#hasSameRights())) {
      yield* this.#chunks(await this.#nextBatch())
      if (this.#isEnded) break
      await new Promise<void>((resolve) => {
        this.#resume = resolve
        if (this.#changed.size > 0) this.wake()
      })
    }
    if (this.#error !== undefined) throw this.#error
  }

  /**
   * A host has a stream for each of its namespaces and tokens, and each must be confirmed. Those messages
   * are most of an idle server's work, and cost the same however little they carry. The link puts all that is
   * sent in one turn into one message, so the host's other streams are confirmed early, with this one.
   */
  readonly #send = (): number => {
    const nowMs = this.#parts.context.clock.nowMs()
    let streams = 1
    this.#sendBatch()
    for (const other of this.#neighbours) {
      if (other === this || !other.#resume || nowMs - other.#sentAtMs < joinsAfter * other.#promisedMs)
        continue
      other.#leavePacer()
      other.#sendBatch()
      streams++
    }
    return streams
  }

  #sendBatch(): void {
    if (!this.#confirmOnShortPath()) this.#resumeNow()
  }

  /** A lone confirmation leaves the reader waiting, which saves the promises of all layers between here and the link. */
  #confirmOnShortPath(): boolean {
    const isLone = this.#resume !== undefined && !this.#isEnded && this.#changed.size === 0
    if (!isLone || !this.sendNow || !this.#hasSameRightsNow()) return false
    const confirmation = this.#confirmation(this.#moment())
    if (!this.sendNow(confirmation.line)) return false
    this.#parts.sentBytes.add(confirmation.line.length)
    this.#noteSent(confirmation)
    return true
  }

  #noteSent({ promisedMs, datedMs }: Prepared): void {
    this.#datedMs = datedMs
    this.#promisedMs = promisedMs
    this.#sentAtMs = this.#parts.context.clock.nowMs()
  }

  #leavePacer(): void {
    const { pacer, context } = this.#parts
    pacer.remove(context.registry.namespace, this.#send)
  }

  #resumeNow(): void {
    this.#resume?.()
    this.#resume = undefined
  }

  #follow(subject: Subject, version: string): void {
    const { context, feeds } = this.#parts
    const source = sourceOf(context, subject, this.#rights)
    if (typeof source === 'string') {
      const refusal = refusalOf(subject, source)
      if (refusal.version !== version) this.#lines.push(...refusal.lines)
      return
    }
    const subscription = feeds.subscribe(subject, source, this.#rights.authorizer, (error) => {
      this.#error ??= error
      this.#changed.add(followed)
      if (error === undefined) this.wake()
      else this.end()
    })
    const followed = { subscription, version }
    this.#followed.push(followed)
    this.#changed.add(followed)
  }

  /** Also false if the token is no longer valid. The host's next request learns why. */
  async #hasSameRights(): Promise<boolean> {
    try {
      await this.#rights.renew()
    } catch (error) {
      if (error instanceof RegistryError) return false
      throw error
    }
    return !this.#isEnded && this.#rights.authorizer?.id === this.head.rights
  }

  /** False in any doubt. The reader then takes the time to find out. */
  #hasSameRightsNow(): boolean {
    try {
      const pendingLookup = this.#rights.renew()
      pendingLookup?.catch(() => {})
      return !pendingLookup && this.#rights.authorizer?.id === this.head.rights
    } catch {
      return false
    }
  }

  #moment(): Moment {
    const { context, feeds } = this.#parts
    const datedMs = Math.max(this.#datedMs, Math.floor(context.clock.nowMs()))
    return { position: feeds.position, contact: context.registry.contact(), datedMs }
  }

  #confirmation({ position, contact, datedMs }: Moment): Prepared {
    const { context, hosts } = this.#parts
    const { wantedMs } = hosts
    const quietMs = datedMs - this.#datedMs
    const intervalMs = wantedMs > confirmMs ? wantedMs : undefined
    const confirm = { applied: context.registry.state.applied, position, ...contact, intervalMs, quietMs }
    return { line: encodeMessage({ confirm }), promisedMs: agreedIntervalMs(wantedMs, this.offerMs), datedMs }
  }

  async #nextBatch(): Promise<readonly Buffer[]> {
    const moment = this.#moment()
    const lines = this.#lines
    const changed = [...this.#changed]
    this.#lines = []
    this.#changed.clear()
    for (const followed of changed) {
      const { feed } = followed.subscription
      if (feed.version === followed.version) continue
      const update = await feed.since(followed.version)
      followed.version = update.version
      lines.push(...update.lines)
    }
    const confirmation = this.#confirmation(moment)
    this.#noteSent(confirmation)
    lines.push(confirmation.line)
    return lines
  }

  #chunks(lines: readonly Buffer[]): readonly Buffer[] {
    const bytes = lines.reduce((sum, line) => sum + line.length, 0)
    this.#parts.sentBytes.add(bytes)
    return bytes <= joinedBytesMax && lines.length > 1 ? [Buffer.concat(lines, bytes)] : lines
  }
}
