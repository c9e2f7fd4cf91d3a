/** What the leader knows about the connection of one peering, across its streams. Only this class changes it. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Repeat } from '../../../server/leader/task-loop.ts'
import { hasLasted, toleratedMs, type StreamView } from '../core/status.ts'
import { PeerError, taken } from '../protocol/peer-error.ts'
import type { Peering } from '../state/peerings.ts'
import type { LinkLog } from './link-log.ts'
import type { LinkRecord } from './store.ts'

export interface StreamStatus {
  /** Undefined until the peer has accepted the stream. */
  readonly view: StreamView | undefined
  /** Undefined while the stream is not applied, and so knows only a part of them. */
  readonly problems: readonly string[] | undefined
  /** Why instances are missing, by case-folded service. */
  readonly importProblems: ReadonlyMap<string, string>
  /** As the peer spells them. Undefined until its list has arrived. */
  readonly importedNames: readonly string[] | undefined
  /** A service that the peer has listed, but not sent on this stream. */
  readonly missing: string | undefined
}

export interface Stream extends StreamStatus {
  /** Of the other side. */
  readonly address: string
  /** Resolves with the reason why the stream has ended. */
  run(repeat: Repeat): Promise<PeerError>
  /** Whether the other side still shows life. Takes up to 2 s. */
  isAnswering(): Promise<boolean>
  /** Calls `Link.release` before it returns. */
  end(error: PeerError): void
  /** Tells the peer that the peering is deleted, and ends. */
  terminate(): void
}

const earlierAddressesMax = 16

export type Traffic = 'heartbeat' | 'receive' | 'send'

/** The addresses of two dialers with the same secret. */
export interface Contest {
  readonly holder: string
  readonly refused: string
}

interface LinkParts {
  readonly record: LinkRecord
  readonly log: LinkLog
  readonly repeat: Repeat
  readonly clock: Pick<Clock, 'nowMs'>
  readonly wallNowMs: () => number
  /** Runs when a stream is accepted, and when it ends. */
  readonly onChange: () => void
}

export class Link {
  /** Ends when the leadership does, or when the peering is deleted or gets another peer. */
  readonly life = new Cancellation()
  readonly record: LinkRecord
  readonly #parts: LinkParts
  readonly #lastTrafficMs = new Map<Traffic, number>()
  #stream: Stream | undefined
  /** The last caller that was refused in favour of the current stream. */
  #refusal: { readonly address: string; readonly atMs: number } | undefined
  #shortStreams = 0
  #isTerminated = false
  #pairedNamespace: string | undefined
  #earlierAddresses: readonly string[] = []
  #lastError: string | undefined
  #lastProblems: readonly string[] = []
  /** Since when each shared name has had no usable instance, by the monotonic clock. */
  #emptySinceMs: ReadonlyMap<string, number> = new Map()

  constructor(parts: LinkParts) {
    this.#parts = parts
    this.record = parts.record
  }

  get stream(): StreamStatus | undefined {
    return this.#stream
  }

  /** How many accepted streams in a row have ended before they had lasted. */
  get shortStreams(): number {
    return this.#shortStreams
  }

  /** The peer has said that it has deleted its half. */
  get isTerminated(): boolean {
    return this.#isTerminated
  }

  /** See `Peering`. Undefined until a stream has proven the secret. */
  get pairedNamespace(): string | undefined {
    return this.#pairedNamespace
  }

  /** Those that the peer has dropped from its list, the newest first. */
  get earlierAddresses(): readonly string[] {
    return this.#earlierAddresses
  }

  /** Why there is no stream, with the remedy. */
  get lastError(): string | undefined {
    return this.#lastError
  }

  /** A broken stream has repaired nothing, so its problems stand until the next one has been applied. */
  get problems(): readonly string[] {
    return this.#stream?.problems ?? this.#lastProblems
  }

  /** A refused dialer tries again every few seconds, so after a minute without that, it is gone. */
  get contest(): Contest | undefined {
    const stream = this.#stream
    const refusal = this.#refusal
    if (!stream || !refusal || this.#parts.clock.nowMs() - refusal.atMs >= toleratedMs) return undefined
    return { holder: stream.address, refused: refusal.address }
  }

  /** By the wall clock. */
  lastMs(traffic: Traffic): number | undefined {
    return this.#lastTrafficMs.get(traffic)
  }

  /**
   * A second caller with the secret is either the successor of a leader that has vanished without closing its stream,
   * or a copy of the dialer's data, which would send an old catalog. So this rejects with the refusal if the current
   * stream answers. Otherwise it resolves with that stream, which the caller may replace.
   */
  async challenge(address: string): Promise<StreamStatus | undefined> {
    const holder = this.#stream
    const isAnswering = await holder?.isAnswering()
    if (!holder || !isAnswering || holder !== this.#stream) return holder
    this.#refusal = { address, atMs: this.#parts.clock.nowMs() }
    throw taken(holder.address)
  }

  /**
   * Resolves with the reason why the stream has ended. A link can close at any `await`, so the caller must not have
   * one between this call and its check of `life.cancelled`.
   */
  run(stream: Stream): Promise<PeerError> {
    invariant(!this.life.cancelled, 'a closed link gets no stream')
    this.#stream?.end(new PeerError('ended', 'a newer stream has replaced this one'))
    invariant(!this.#stream, 'a link has at most one stream')
    this.#stream = stream
    return stream.run(this.#parts.repeat)
  }

  /** The first message of the stream has arrived. */
  noteAccepted({ address }: Stream): void {
    this.#parts.log.started(address)
    this.#parts.onChange()
  }

  noteTraffic(traffic: Traffic): void {
    this.#lastTrafficMs.set(traffic, this.#parts.wallNowMs())
  }

  noteDroppedAddresses(addresses: readonly string[]): void {
    const all = new Set([...addresses, ...this.#earlierAddresses])
    this.#earlierAddresses = [...all].slice(0, earlierAddressesMax)
  }

  noteTerminated(): void {
    this.#isTerminated = true
  }

  release(stream: Stream, error: PeerError): void {
    invariant(stream === this.#stream, 'only the current stream of a link ends')
    const { view } = stream
    if (view) {
      this.#parts.log.ended(stream.address, view.ageMs, error)
      this.#shortStreams = hasLasted(view) ? 0 : this.#shortStreams + 1
    }
    this.#lastProblems = this.problems
    this.#stream = this.#refusal = undefined
    this.#parts.onChange()
  }

  noteFailure(cause: string | undefined): void {
    this.#lastError = cause
  }

  /** Not for each failure: a follower's refusal means nothing if the next server takes the stream. */
  logFailure(): void {
    const isWanted = !this.life.cancelled && !this.#isTerminated
    if (isWanted && !this.#stream && this.#lastError) this.#parts.log.failed(this.#lastError)
  }

  /** The new state is stored. */
  noteState(state: Peering['state']): void {
    this.#parts.log.changed(state)
    this.logState()
  }

  /** Logs the newest state if the limit on lines has held it back, and has room now. */
  logState(): void {
    this.#parts.log.flushState({ isClosed: this.life.cancelled })
  }

  notePair(namespace: string): void {
    invariant(this.#pairedNamespace === undefined, 'a link is paired once')
    this.#pairedNamespace = namespace
  }

  /** Takes all shared names that have no usable instance now, and returns those that have had none for too long. */
  noteEmptyNames(names: readonly string[]): ReadonlySet<string> {
    const nowMs = this.#parts.clock.nowMs()
    const sinceMs = (name: string): number => this.#emptySinceMs.get(name) ?? nowMs
    this.#emptySinceMs = new Map(names.map((name) => [name, sinceMs(name)]))
    return new Set(names.filter((name) => nowMs - sinceMs(name) >= toleratedMs))
  }

  close({ isDeleted }: { readonly isDeleted: boolean }): void {
    this.life.cancel()
    this.logState()
    if (isDeleted) this.#stream?.terminate()
    else this.#stream?.end(new PeerError('not-leader', 'this server no longer holds the stream'))
  }
}
