/** The cache of a client agent: a view for each token, within common limits. */
import { hash } from 'node:crypto'
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import { isKeyKind, kindOf, subjectsMax, type Subject } from '../protocol.ts'
import { Entry } from './entry.ts'
import { inOrderOfEviction, isIdle, rank, rankOf } from './eviction.ts'
import { View, type ViewOwner, type ViewParts } from './view.ts'

export const viewsMax = 256
/** The number of keys is unbounded, so this limit leaves room for services. */
const keysMax = subjectsMax / 4
/** The maximum number of tracked subjects that were requested but are not in the cache. */
const rememberedMax = 8_192
/** Longer names are forwarded. */
const subjectLengthMax = 1_024
/** The query of a reply may list all upstreams of a proxy. */
const replyLengthMax = 8_192
/** For this long, reads that a server rejected or that did not fit into the cache are forwarded without another attempt to cache them. */
const forwardMs = 60_000
/** Short, because a token may be new, or come from a restore. */
const unknownTokenMs = 2_000
/** An application often sends two queries together, such as for A and AAAA records. They count as one use. */
const occasionMs = 1_000
const tickMs = 1_000
/** DNS caches its answers. Waking it this often shows which entries it still uses. */
const ticksPerWake = 10

export interface CacheParts extends ViewParts {
  readonly log: Logger
  readonly bytesMax: () => number
}

/** An entry with the view that it belongs to. */
export interface EntryRef {
  readonly view: View
  readonly entry: Entry
}

export class Cache implements ViewOwner {
  /** The size of all rows as JSON. */
  bytes = 0
  evictions = 0
  /** Why the last attempt to reach a server failed. */
  lastFailure = ''
  failedAtMs = Number.NEGATIVE_INFINITY
  /** Notified when something that belongs on disk has changed. */
  readonly changed = new Listeners()
  /** Notified when a token has lost its entries. */
  readonly revoked = new Listeners()
  readonly #parts: CacheParts
  readonly #byHash = new Map<string, View>()
  readonly #bySecret = new Map<string, View>()
  readonly #byTopic = new Map<string, Entry>()
  /** The uncached subjects, oldest first, each with the time from which it may enter the cache. */
  readonly #remembered = new Map<string, number>()
  #keys = 0
  #fullUntilMs = Number.NEGATIVE_INFINITY
  #isStopped = false
  #cancelTimer: Stop | undefined
  #ticks = 0

  constructor(parts: CacheParts) {
    this.#parts = parts
  }

  get size(): number {
    return this.#byTopic.size
  }

  *held(): Generator<EntryRef> {
    for (const view of this.#byHash.values()) for (const entry of view.entries.values()) yield { view, entry }
  }

  /**
   * Returns the entry for a reader, and starts following a new subject. Undefined if the reader must query a server. With `again`, a
   * subject only enters the cache on its second request. `pinned` does not count as a read.
   */
  use(secret: string, subject: Subject, when: 'now' | 'again' | 'pinned' = 'now'): EntryRef | undefined {
    const nowMs = this.#parts.clock.nowMs()
    if (this.#isStopped || this.#parts.bytesMax() === 0) return undefined
    const view = this.#bySecret.get(secret) ?? this.#viewFor(secret)
    if (!view || nowMs < view.refusedUntilMs) return undefined
    const entry = view.entries.get(subject) ?? this.#admit(view, subject, when)
    if (!entry) return undefined
    if (when === 'pinned') entry.isPinned = true
    else if (nowMs - entry.loadedAtMs >= occasionMs) entry.isRepeated = true
    if (when !== 'pinned') view.noteReader(entry)
    entry.usedAtMs = nowMs
    return { view, entry }
  }

  has(secret: string, subject: Subject): boolean {
    return this.#bySecret.get(secret)?.entries.has(subject) ?? false
  }

  /** Adds an entry from disk. Its view stays locked until a request presents the secret. */
  restore(tokenHash: string, head: View['head'], entry: Entry): void {
    const view = this.#byHash.get(tokenHash) ?? this.#addView(tokenHash)
    if (!view || this.size >= subjectsMax || view.entries.has(entry.subject)) return
    view.head = head
    this.#add(view, entry)
    this.#trim()
  }

  /** Called when the token turns out not to exist. */
  revoke(secret: string): void {
    const view = this.#bySecret.get(secret) ?? this.#byHash.get(hashOf(secret))
    if (view) this.onRefusal(view)
  }

  /** Starts following what the file had for this token. */
  unlock(secret: string): void {
    if (this.#byHash.has(hashOf(secret)) && !this.#bySecret.has(secret)) this.#viewFor(secret)
  }

  /** Undefined if the entry has left the cache. */
  entryAt(topic: string): Entry | undefined {
    return this.#byTopic.get(topic)
  }

  clear(): void {
    for (const view of this.#byHash.values()) this.#removeView(view)
    this.revoked.notify()
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelTimer?.()
    for (const held of this.held()) this.#drop(held)
  }

  onChange(addedBytes: number, entry?: Entry): void {
    this.bytes += addedBytes
    if (!entry || (!isKeyKind(entry.kind) && (entry.hasExisted || entry.isRepeated))) this.changed.notify()
    if (addedBytes > 0) this.#trim()
  }

  onFailure(reason: string): void {
    this.lastFailure = reason
    this.failedAtMs = this.#parts.clock.nowMs()
  }

  onRefusal(view: View): void {
    const { clock } = this.#parts
    const hadRights = view.head !== undefined
    view.refusedUntilMs = clock.nowMs() + unknownTokenMs
    view.head = view.rightsOrigin = undefined
    for (const entry of view.entries.values()) this.#drop({ view, entry })
    if (hadRights) this.revoked.notify()
  }

  onAnswered(view: View, entry: Entry): void {
    this.#remember(view, entry.subject, Number.NEGATIVE_INFINITY)
    this.#drop({ view, entry })
  }

  #viewFor(secret: string): View | undefined {
    const tokenHash = hashOf(secret)
    const view = this.#byHash.get(tokenHash) ?? this.#addView(tokenHash)
    if (!view) return undefined
    this.#bySecret.set(secret, view)
    view.unlock(secret)
    return view
  }

  #addView(tokenHash: string): View | undefined {
    if (this.#byHash.size >= viewsMax && !this.#evictView()) return undefined
    const view = new View(tokenHash, this.#parts, this)
    this.#byHash.set(tokenHash, view)
    this.#cancelTimer ??= this.#parts.clock.after(tickMs, this.#tick)
    return view
  }

  /** Removes a view without entries, or else one that has no entry in use. False if there is none. */
  #evictView(): boolean {
    const nowMs = this.#parts.clock.nowMs()
    const views = [...this.#byHash.values()]
    const isSpare = (entry: Entry): boolean => rankOf(entry, nowMs) < rank.inUse
    const view =
      views.find(({ entries }) => entries.size === 0) ??
      views.find(({ head }) => !head) ??
      views.find(({ entries }) => [...entries.values()].every(isSpare))
    if (view) this.#removeView(view)
    return view !== undefined
  }

  #removeView(view: View): void {
    for (const entry of view.entries.values()) this.#drop({ view, entry })
    this.#byHash.delete(view.hash)
    if (view.secret !== undefined) this.#bySecret.delete(view.secret)
  }

  #admit(view: View, subject: Subject, when: 'now' | 'again' | 'pinned'): Entry | undefined {
    if (subject.length > (kindOf(subject) === 'reply' ? replyLengthMax : subjectLengthMax)) return undefined
    const nowMs = this.#parts.clock.nowMs()
    const fromMs = this.#remembered.get(view.hash + subject)
    if (fromMs === undefined && when === 'again') {
      this.#remember(view, subject, Number.NEGATIVE_INFINITY)
      return undefined
    }
    if (nowMs < (fromMs ?? nowMs) || (isKeyKind(kindOf(subject)) && this.#keys >= keysMax)) return undefined
    if (this.size >= subjectsMax && !this.#makeRoom(nowMs)) return undefined
    const entry = new Entry(subject, nowMs)
    entry.isRepeated = fromMs !== undefined
    entry.isPinned = when === 'pinned'
    this.#add(view, entry)
    return entry
  }

  #add(view: View, entry: Entry): void {
    this.#byTopic.set(entry.topic, entry)
    this.bytes += entry.bytes
    if (isKeyKind(entry.kind)) this.#keys++
    view.add(entry)
  }

  #drop({ view, entry }: EntryRef): void {
    if (entry.isDropped) return
    this.#byTopic.delete(entry.topic)
    this.bytes -= entry.bytes
    if (isKeyKind(entry.kind)) this.#keys--
    entry.isDropped = true
    view.remove(entry)
    this.onChange(0, entry)
    entry.wake()
  }

  /** Evicts several entries of the lowest rank together, so that sorting is rare. False if all are in use. */
  #makeRoom(nowMs: number): boolean {
    if (nowMs < this.#fullUntilMs) return false
    const first = inOrderOfEviction([...this.held()], nowMs).slice(0, subjectsMax / 16)
    const lowest = rankOf((first[0] as EntryRef).entry, nowMs)
    if (lowest >= rank.inUse) this.#fullUntilMs = nowMs + tickMs
    else for (const held of first) if (rankOf(held.entry, nowMs) === lowest) this.#evict(held, nowMs)
    return this.size < subjectsMax
  }

  #trim(): void {
    const { clock, bytesMax } = this.#parts
    if (this.bytes <= bytesMax()) return
    const nowMs = clock.nowMs()
    const all = inOrderOfEviction([...this.held()], nowMs)
    // An entry that can never fit must not evict the others first.
    const oversized = all.filter(({ entry }) => entry.bytes > bytesMax())
    for (const held of [...oversized, ...all.filter(({ entry }) => entry.hasExisted)]) {
      if (this.bytes > bytesMax() && !held.entry.isDropped) this.#evict(held, nowMs)
    }
  }

  #evict(held: EntryRef, nowMs: number): void {
    this.evictions++
    // It would otherwise be fetched for each reader, which costs more than forwarding.
    if (held.entry.hasExisted) this.#remember(held.view, held.entry.subject, nowMs + forwardMs)
    this.#drop(held)
  }

  #remember(view: View, subject: Subject, fromMs: number): void {
    if (this.#remembered.size >= rememberedMax) {
      for (const key of [...this.#remembered.keys()].slice(0, rememberedMax / 2)) this.#remembered.delete(key)
    }
    this.#remembered.set(view.hash + subject, fromMs)
  }

  readonly #tick = (): void => {
    const { clock, bytesMax } = this.#parts
    const nowMs = clock.nowMs()
    const wakesAll = ++this.#ticks % ticksPerWake === 0
    for (const view of this.#byHash.values()) {
      view.tick(nowMs)
      for (const entry of view.entries.values()) {
        if (bytesMax() === 0 || isIdle(view, entry, nowMs)) this.#drop({ view, entry })
        // Its age grows, so it may have become too old for a reader.
        else if (wakesAll || !view.isConfirmed(entry) || !entry.contact?.knownLeader) entry.wake()
      }
      if (view.entries.size === 0 && nowMs >= view.refusedUntilMs) this.#removeView(view)
    }
    this.#trim()
    this.#cancelTimer = this.#byHash.size > 0 ? clock.after(tickMs, this.#tick) : undefined
  }
}

const hashOf = (secret: string): string => hash('sha256', secret, 'base64')
