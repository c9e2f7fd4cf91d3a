/** Keeps a set of entries up to date through one stream, which it reopens whenever necessary. */
import { exponentialBackoff } from '../../../base/backoff.ts'
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { isUnconfirmed } from '../../../base/error-code.ts'
import type { Random } from '../../../base/random.ts'
import { ReplyError } from '../../../base/reply-error.ts'
import type { Stop } from '../../../base/stop.ts'
import type { ApiHandler, ApiReply } from '../../../ports/request.ts'
import {
  agreedIntervalMs,
  confirmMs,
  LineReader,
  streamRequest,
  type Change,
  type Confirmation,
  type Head,
  type Message,
  type StreamRequest,
  type Subject,
} from '../protocol.ts'
import type { Contact, Entry, Origin } from './entry.ts'
import type { Offer } from './offer.ts'

/** Readers wait this long for a stream that is being opened, before they take what the cache has. */
const startMs = 1_000
/**
 * After startup, the agent must first join. Entries from disk wait this long for that, counted from their first reader. The wait ends
 * before that reader gives up and queries a server.
 */
const joinMs = 1_900
/** A stream that is silent for this long counts as lost. */
const silentMsMax = 10_000
/** A confirmation that seems to have taken longer than this to arrive is late. */
const lateMs = 250
/** How long all confirmations must be late before the stream is opened again. On a slow link, that does not help. */
const lateSpellMs = exponentialBackoff({ min: 10_000, max: 600_000, jitter: 0.5 })
/** The retry delay doubles from the minimum to the maximum, with jitter so that hosts do not all reconnect together. */
const retryDelayMs = exponentialBackoff({ min: 100, max: 5_000, jitter: 0.8 })
/** After this time and up to half as long again, a stream that still carries removed entries is opened without them. */
const renewMs = 120_000
/** After a server without a leader, this many attempts accept only a server that has one. */
const leaderAttempts = 3

export interface StreamParts {
  /** Sends a request to a server. */
  readonly ask: ApiHandler
  readonly clock: Clock
  readonly random: Random
  readonly offer: Pick<Offer, 'ms'>
}

/** The cache of one token, as its streams see it. */
export interface StreamOwner {
  /** Undefined until a request has presented the secret of a token that was read from disk. */
  readonly secret: string | undefined
  /** A state in which the token had its current permissions. Undefined while ACLs are disabled. */
  rightsOrigin?: Origin | undefined
  onHead(stream: Stream, head: Head): void
  onChange(entry: Entry, addedBytes: number): void
  onFailure(reason: string): void
  /** No further attempt will help: the token does not exist. */
  onRefusal(): void
}

/** One request, from its start to the end of its reply. */
interface Attempt {
  readonly cancellation: Cancellation
  readonly entries: ReadonlyMap<Subject, Entry>
  readonly beganAtMs: number
  readonly renewAtMs: number
  readonly offerMs: number | undefined
  /** The interval that the server would like, as its last confirmation has it. */
  wantedMs?: number | undefined
  /** The server follows an entry that has left the stream. */
  hasRemoved?: true
  receivedAtMs: number
  /** By this agent's clock, the earliest time at which the server can have made the last confirmation. */
  sentAtMs: number
  /** Set while confirmations are late. */
  lateUntilMs?: number | undefined
  head: Head
  /** Undefined until the first confirmation. */
  contact: Contact | undefined
}

export class Stream {
  readonly entries = new Set<Entry>()
  /** No server has confirmed the stream since an attempt failed. */
  isDown = false
  readonly #parts: StreamParts
  readonly #owner: StreamOwner
  readonly #isWanted: (entry: Entry) => boolean
  #attempt: Attempt | undefined
  /** The attempt lacks some of the entries. */
  #isIncomplete = false
  #isScheduled = false
  #cancelRetry: Stop | undefined
  #failures = 0
  #leaderAttempts = 0
  /** The streams in a row whose confirmations were late. */
  #lateStreams = 0
  /** Undefined until an entry from disk has had a reader, or a server has responded. */
  #joinUntilMs: number | undefined

  /** The stream leaves out the entries that are not wanted when it opens. */
  constructor(parts: StreamParts, owner: StreamOwner, isWanted: (entry: Entry) => boolean = () => true) {
    this.#isWanted = isWanted
    this.#parts = parts
    this.#owner = owner
  }

  /** Whether a server will probably confirm the entries in a moment. */
  get isStarting(): boolean {
    const attempt = this.#attempt
    if (this.#isJoining) return true
    if (this.isDown) return false
    if (this.#isScheduled) return true
    return (
      attempt !== undefined && !attempt.contact && this.#parts.clock.nowMs() - attempt.beganAtMs < startMs
    )
  }

  /** Until the agent has joined, attempts fail immediately, which reveals nothing about the servers. */
  get #isJoining(): boolean {
    return this.#parts.clock.nowMs() < (this.#joinUntilMs ?? -Infinity)
  }

  /** A reader wants an entry from disk. */
  awaitJoin(): void {
    if (this.#joinUntilMs !== undefined) return
    const { clock } = this.#parts
    this.#joinUntilMs = clock.nowMs() + joinMs
    clock.after(joinMs + 1, () => this.entries.forEach((entry) => entry.wake()))
    if (this.isDown) this.reopen()
  }

  follows(entry: Entry): boolean {
    return this.#attempt?.entries.get(entry.subject) === entry
  }

  /** Opens the stream with its current entries. Calls are coalesced until a server has responded. */
  reopen(): void {
    this.#isIncomplete = true
    if (this.#isScheduled || (this.#attempt && !this.#attempt.contact)) return
    this.#isScheduled = true
    this.#parts.clock.soon(() => void this.#open())
  }

  /** The server keeps sending the entry's changes until the stream is reopened. */
  remove(entry: Entry): void {
    if (this.#attempt && this.follows(entry)) this.#attempt.hasRemoved = true
    if (this.entries.delete(entry) && this.entries.size === 0) this.stop()
  }

  /** Call this once a second. */
  tick(nowMs: number): void {
    const attempt = this.#attempt
    if (!attempt) return
    if (nowMs - attempt.receivedAtMs > silentMsMax) this.#fail(`the server was silent for ${silentMsMax} ms`)
    else if ((nowMs > attempt.renewAtMs && attempt.hasRemoved) || this.#hasOtherOffer(attempt)) this.reopen()
  }

  /** Only if that changes the interval, so the streams of a server with few hosts stay as they are. */
  #hasOtherOffer({ wantedMs, offerMs }: Attempt): boolean {
    if (wantedMs === undefined) return false
    return agreedIntervalMs(wantedMs, this.#parts.offer.ms) !== agreedIntervalMs(wantedMs, offerMs)
  }

  stop(): void {
    this.#close()
    this.isDown = false
    this.#failures = 0
  }

  #close(): void {
    const attempt = this.#attempt
    this.#attempt = undefined
    this.#cancelRetry?.()
    attempt?.cancellation.cancel()
  }

  /** Closes the old stream first, so that the versions in the request stay those of the entries. */
  async #open(): Promise<void> {
    const { ask, clock, random, offer } = this.#parts
    const { secret, rightsOrigin } = this.#owner
    this.#isScheduled = this.#isIncomplete = false
    this.#close()
    const entries = [...this.entries].filter(this.#isWanted)
    if (secret === undefined || entries.length === 0) return
    const { ms: offerMs } = offer
    const asked = requestFor(entries, rightsOrigin, this.#leaderAttempts-- > 0)
    const request = streamRequest({ ...asked, offerMs }, secret)
    const nowMs = clock.nowMs()
    const attempt: Attempt = (this.#attempt = {
      cancellation: request.cancellation,
      entries: new Map(entries.map((entry) => [entry.subject, entry])),
      beganAtMs: nowMs,
      renewAtMs: nowMs + renewMs * (1 + random.next() / 2),
      offerMs,
      receivedAtMs: nowMs,
      sentAtMs: nowMs,
      head: { epoch: '' },
      contact: undefined,
    })
    try {
      await this.#read(attempt, await ask(request))
    } catch (error) {
      if (this.#attempt === attempt) this.#fail(error instanceof Error ? error.message : String(error))
    }
  }

  async #read(attempt: Attempt, reply: ApiReply): Promise<void> {
    if (this.#attempt !== attempt) return
    if (isRevocation(reply)) return this.#owner.onRefusal()
    if (!reply.stream) throw new Error(reply.body.toString())
    const lines = new LineReader<Message>()
    for await (const chunk of reply.stream) {
      attempt.receivedAtMs = this.#parts.clock.nowMs()
      for (const message of lines.read(chunk)) if (this.#attempt === attempt) this.#receive(attempt, message)
    }
    if (this.#attempt !== attempt) return
    if (!attempt.contact) throw new Error('the server ended the stream before it confirmed it')
    // The server ends a stream when the permissions change, or when it has lost touch with the leader.
    const { knownLeader, heardAtMs, currentAtMs } = attempt.contact
    this.#leaderAttempts = knownLeader && heardAtMs - currentAtMs < startMs ? 0 : leaderAttempts
    this.reopen()
  }

  /** Ignores the messages of newer releases. */
  #receive(attempt: Attempt, message: Message): void {
    if ('change' in message) this.#change(attempt, message.change)
    else if ('confirm' in message) this.#confirm(attempt, message.confirm)
    else if ('head' in message) {
      attempt.head = message.head
      this.#owner.onHead(this, message.head)
    }
  }

  #change({ entries, head }: Attempt, change: Change): void {
    const entry = entries.get(change.subject)
    if (!entry || !this.entries.has(entry)) return
    const { bytes } = entry
    entry.apply(change, head)
    this.#owner.onChange(entry, entry.bytes - bytes)
    entry.wake()
  }

  #confirm(attempt: Attempt, confirmation: Confirmation): void {
    const { applied, position, knownLeader, lastContactMs } = confirmation
    attempt.wantedMs = confirmation.intervalMs
    const intervalMs = agreedIntervalMs(attempt.wantedMs, attempt.offerMs)
    const heardAtMs = this.#parts.clock.nowMs()
    const sentAtMs = this.#date(attempt, confirmation, heardAtMs)
    const latest = { heardAtMs, currentAtMs: sentAtMs - lastContactMs, knownLeader, position, intervalMs }
    if (attempt.contact) {
      const currentAtMs = Math.max(latest.currentAtMs, attempt.contact.currentAtMs)
      Object.assign(attempt.contact, latest, { currentAtMs })
      // A blocking query whose time is up may be waiting for this.
      if (intervalMs > confirmMs) for (const entry of this.entries) if (entry.waiting > 0) entry.wake()
      return
    }
    const entries = [...attempt.entries.values()].filter((entry) => this.entries.has(entry) && entry.origin)
    // A server that has just started does not know its age, but has nothing older than the entries had.
    const oldestMs = Math.min(...entries.map(({ contact }) => contact?.currentAtMs ?? -Infinity))
    attempt.contact = { ...latest, currentAtMs: Math.min(heardAtMs, Math.max(latest.currentAtMs, oldestMs)) }
    this.isDown = false
    this.#joinUntilMs = Number.NEGATIVE_INFINITY
    this.#failures = this.#leaderAttempts = 0
    const { epoch, rights } = attempt.head
    // The permissions may be newer than all rows.
    const rightsOrigin = rights === undefined ? undefined : { epoch, rights, applied }
    this.#owner.rightsOrigin = rightsOrigin
    for (const entry of entries) {
      entry.contact = attempt.contact
      entry.loadedAtMs = Math.min(entry.loadedAtMs, heardAtMs)
      entry.origin = rightsOrigin ?? { epoch, rights, applied: Math.min(applied, entry.origin?.applied ?? 0) }
    }
    for (const entry of entries) entry.wake()
    if (this.#isIncomplete) this.reopen()
  }

  /**
   * A confirmation may have waited in a queue, so its arrival does not tell its age. But the server got the request
   * after the agent made it, and each confirmation says how much later it was made than the one before.
   */
  #date(attempt: Attempt, { quietMs }: Confirmation, heardAtMs: number): number {
    attempt.sentAtMs = Math.min(heardAtMs, attempt.sentAtMs + quietMs)
    if (heardAtMs - attempt.sentAtMs > lateMs) this.#noteLate(attempt, heardAtMs)
    else {
      attempt.lateUntilMs = undefined
      this.#lateStreams = 0
    }
    return attempt.sentAtMs
  }

  /** A request that was slow to arrive, or clocks that drift apart, make all ages too high until the next request. */
  #noteLate(attempt: Attempt, nowMs: number): void {
    attempt.lateUntilMs ??= nowMs + lateSpellMs(++this.#lateStreams, this.#parts.random)
    if (nowMs > attempt.lateUntilMs) this.reopen()
  }

  #fail(reason: string): void {
    const { clock, random } = this.#parts
    this.#close()
    const delayMs = retryDelayMs(this.#isJoining ? 1 : ++this.#failures, random)
    this.#cancelRetry = clock.after(delayMs, () => this.reopen())
    const wasDown = this.isDown
    this.isDown = true
    this.#owner.onFailure(reason)
    for (const entry of this.entries) if (!wasDown) entry.wake()
  }
}

/** Entries from different epochs have no index in common, so only the leader can confirm a server for them. */
function requestFor(
  entries: readonly Entry[],
  rightsOrigin: Origin | undefined,
  needsLeader: boolean,
): StreamRequest {
  const origins = [...entries.map(({ origin }) => origin), rightsOrigin].filter(
    (origin) => origin !== undefined,
  )
  const epoch = origins[0]?.epoch
  return {
    subjects: entries.map(({ subject, content }) => [subject, content?.version ?? '']),
    known:
      epoch === undefined
        ? undefined
        : { epoch, applied: Math.max(...origins.map(({ applied }) => applied)) },
    needsLeader: needsLeader || origins.some((origin) => origin.epoch !== epoch) || undefined,
  }
}

/** A server without a leader may simply be too stale to know the token. */
export const isRevocation = (reply: ApiReply): boolean => isUnknownToken(reply) && !isUnconfirmed(reply)

export const isUnknownToken = (reply: ApiReply): boolean =>
  reply.status === 403 && new ReplyError(reply).isUnknownToken
