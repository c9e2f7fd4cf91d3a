/** The part of the cache that belongs to one token: its entries, its streams, and what is known of its permissions. */
import type { Stop } from '../../../base/stop.ts'
import { confirmMs, type Head, type Subject } from '../protocol.ts'
import type { Contact, Entry, Origin } from './entry.ts'
import { Stream, type StreamOwner, type StreamParts } from './stream.ts'

/** An entry counts as confirmed until its next confirmation is overdue by this much. */
const overdueMsMax = 2 * confirmMs
/** New entries join the main stream after this time, or when there are this many. */
const recentMs = 3_000
const recentMax = 64
/** A negative result is cached for this long, because one DNS query may need it several times. */
const sweepMs = 100
/** The limit on missing names that are followed because they are requested repeatedly, not counting those with blocking queries. */
const missingMax = 256

/**
 * - `usable`: it has content that the token may read, however old.
 * - `loading`: a server will probably send or confirm it in a moment.
 * - `unknown`: it has no content or the permissions are too old, and no server responds.
 * - `refused`: only a server can serve it.
 */
export type ViewStatus = 'usable' | 'loading' | 'unknown' | 'refused'

export interface ViewParts extends StreamParts {
  readonly wallNowMs: () => number
  readonly acl: { readonly cacheMs: number; readonly downPolicy: string }
}

/** The whole cache, as its views see it. */
export interface ViewOwner {
  /** Something that belongs on disk has changed. */
  onChange(addedBytes: number, entry?: Entry): void
  onFailure(reason: string): void
  onRefusal(view: View): void
  /** The entry is about a name that does not exist, and was requested once. */
  onAnswered(view: View, entry: Entry): void
}

export class View implements StreamOwner {
  /** The hash of the token's secret. */
  readonly hash: string
  readonly entries = new Map<Subject, Entry>()
  secret: string | undefined
  head: Head | undefined
  rightsOrigin: Origin | undefined
  /** Until then, requests with this token are forwarded, because a server did not know it. */
  refusedUntilMs = Number.NEGATIVE_INFINITY
  readonly #parts: ViewParts
  readonly #owner: ViewOwner
  /** New entries have their own small stream, so that each new entry does not make the server check all the others. */
  readonly #main: Stream
  readonly #recent: Stream
  #cancelSweep: Stop | undefined

  constructor(hash: string, parts: ViewParts, owner: ViewOwner) {
    this.hash = hash
    this.#parts = parts
    this.#owner = owner
    this.#main = new Stream(parts, this)
    // A missing name is only sent to a server once, however often new names reopen the stream.
    this.#recent = new Stream(parts, this, (entry) => !entry.contact || isRetained(entry))
  }

  /** Starts following the entries from disk. */
  unlock(secret: string): void {
    this.secret = secret
    if (this.entries.size > 0) this.#main.reopen()
  }

  add(entry: Entry): void {
    // While servers are unreachable, the main stream only returns after its random delay.
    const stream = entry.contact || entry.isPinned ? this.#main : this.#recent
    if (stream === this.#recent) this.#cancelSweep ??= this.#parts.clock.after(sweepMs, this.#sweep)
    const { origin } = entry
    if (origin?.rights !== undefined && origin.applied > (this.rightsOrigin?.applied ?? 0))
      this.rightsOrigin = origin
    this.entries.set(entry.subject, entry)
    stream.entries.add(entry)
    if (this.secret !== undefined) stream.reopen()
  }

  remove(entry: Entry): void {
    this.entries.delete(entry.subject)
    this.#streamOf(entry).remove(entry)
    if (this.entries.size > 0) return
    this.#cancelSweep?.()
    this.#cancelSweep = undefined
  }

  noteReader(entry: Entry): void {
    if (entry.contact?.position === -1) this.#main.awaitJoin()
  }

  statusOf(entry: Entry): ViewStatus {
    if (entry.isDropped || entry.content?.marks.refused) return 'refused'
    const stream = this.#streamOf(entry)
    if (!this.isLoaded(entry)) return stream.isDown ? 'unknown' : 'loading'
    if (this.#isExpired()) return 'refused'
    if (this.isConfirmed(entry)) return 'usable'
    if (stream.isStarting) return 'loading'
    return this.permits((entry.contact as Contact).heardAtMs) ? 'usable' : 'unknown'
  }

  /** Whether a server has confirmed the entry with the permissions that the token had when the agent last heard of it. */
  isLoaded({ contact, origin }: Entry): boolean {
    return contact !== undefined && origin?.rights === this.head?.rights
  }

  /** Whether a server sends the changes of this entry now. */
  isConfirmed(entry: Entry): boolean {
    const { contact } = entry
    if (!contact || contact.position === -1 || this.isDown(entry)) return false
    return this.#parts.clock.nowMs() - contact.heardAtMs < contact.intervalMs + overdueMsMax
  }

  isDown(entry: Entry): boolean {
    return this.#streamOf(entry).isDown
  }

  /** Whether no server is confirming the entry or is about to. A frozen server takes seconds to count as down. */
  isCutOff(entry: Entry): boolean {
    return !this.isConfirmed(entry) && !this.#streamOf(entry).isStarting
  }

  /** Whether a server has checked the token within the last `acl.token_ttl`. */
  areRightsFresh(checkedAtMs: number): boolean {
    const { clock, acl } = this.#parts
    return this.head?.rights === undefined || clock.nowMs() - checkedAtMs <= acl.cacheMs
  }

  /** Whether the token may read, without servers, what it was allowed to read at that time. */
  permits(checkedAtMs: number): boolean {
    if (!this.head || this.#isExpired()) return false
    return this.#parts.acl.downPolicy !== 'deny' || this.areRightsFresh(checkedAtMs)
  }

  /** Call this once a second. */
  tick(nowMs: number): void {
    this.#main.tick(nowMs)
    this.#recent.tick(nowMs)
  }

  onHead(stream: Stream, head: Head): void {
    const before = this.head
    this.head = head
    if (!before || head.rights === before.rights) return
    this.#owner.onChange(0)
    const other = stream === this.#main ? this.#recent : this.#main
    other.reopen()
    for (const entry of this.entries.values()) entry.wake()
  }

  onChange(entry: Entry, addedBytes: number): void {
    this.#owner.onChange(addedBytes, entry)
  }

  onFailure(reason: string): void {
    this.#owner.onFailure(reason)
  }

  onRefusal(): void {
    this.#owner.onRefusal(this)
  }

  #isExpired(): boolean {
    const expiresAtMs = this.head?.expiresAtMs
    return expiresAtMs !== undefined && this.#parts.wallNowMs() >= expiresAtMs
  }

  #streamOf(entry: Entry): Stream {
    return this.#recent.entries.has(entry) ? this.#recent : this.#main
  }

  /** Removes the missing names that were requested once, and moves the other new entries to the main stream. */
  readonly #sweep = (): void => {
    const { clock } = this.#parts
    const nowMs = clock.nowMs()
    const kept: Entry[] = []
    let missing = [...this.#main.entries].filter(isMissing).length
    for (const entry of this.#recent.entries) {
      if (isRetained(entry) && isMissing(entry) && ++missing > missingMax) entry.isRepeated = false
      if (isRetained(entry)) kept.push(entry)
      else if (nowMs - entry.loadedAtMs >= sweepMs && entry.waiting === 0) this.#owner.onAnswered(this, entry)
    }
    if (kept.length >= recentMax || nowMs - (kept[0]?.createdAtMs ?? nowMs) > recentMs) this.#merge(kept)
    else if (!this.#recent.isDown && !kept.every((entry) => this.#recent.follows(entry)))
      this.#recent.reopen()
    this.#cancelSweep = this.#recent.entries.size > 0 ? clock.after(sweepMs, this.#sweep) : undefined
  }

  #merge(kept: readonly Entry[]): void {
    // Nothing confirms them now, whatever became of the main stream.
    if (this.#recent.isDown) this.#main.isDown = true
    for (const entry of kept) {
      this.#recent.remove(entry)
      this.#main.entries.add(entry)
    }
    this.#main.reopen()
  }
}

const isMissing = ({ hasExisted, isWatched }: Entry): boolean => !hasExisted && !isWatched

function isRetained({ contact, hasExisted, isRepeated, isPinned, kind }: Entry): boolean {
  return contact !== undefined && (hasExisted || isRepeated || isPinned || kind === 'rights')
}
