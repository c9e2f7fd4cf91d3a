import { invariant } from '../../base/invariant.ts'
import { AppendWindow } from './append-window.ts'
import { Stall } from './stall.ts'
import type { CoreSettings, LogIndex, Term } from './types.ts'

interface Position {
  readonly index: LogIndex
  readonly term: Term
}

interface Append {
  readonly last: LogIndex
  readonly bytes: number
}

/**
 * The leader's view of one peer.
 *
 * `probe`: the leader does not know where the logs agree, and sends one append at a time until one is accepted.
 * `replicate`: entries are sent without waiting, up to a window of unanswered appends.
 * `snapshot`: the peer lacks entries that are no longer in any log, and receives a snapshot instead.
 */
export class Progress {
  /** Highest commit index sent to the peer. */
  sentCommit: LogIndex = 0
  /** Last heartbeat round that it answered. */
  round = 0
  /** When that answer arrived. */
  answeredAtMs = 0
  /** First index of the entries being read from the store for this peer. */
  fetching: LogIndex | undefined
  /** Detects a stalled `match` index. */
  readonly stall = new Stall()
  #mode: 'probe' | 'replicate' | 'snapshot' = 'probe'
  #match: LogIndex = 0
  #next: LogIndex
  /** The entry before `next`, if it was sent or fetched. The log in memory may no longer have its term. */
  #previous: Position | undefined
  /** Unanswered appends, oldest first. */
  readonly #inFlight: Append[] = []
  readonly #inFlightMax: number
  #inFlightBytes = 0
  readonly #window: AppendWindow
  /** The index that the current probe asks about. */
  #probed: LogIndex
  /** Something was unanswered at the last heartbeat, and nothing has been accepted since. */
  #wasWaiting = false
  #isLost = false
  #lastContactAtMs: number
  /** When the first heartbeat since the last contact was sent. */
  #unansweredSinceMs: number | undefined

  constructor(next: LogIndex, lastContactAtMs: number, settings: CoreSettings) {
    this.#next = next
    this.#probed = next - 1
    this.#lastContactAtMs = lastContactAtMs
    this.#inFlightMax = settings.inFlightMax
    this.#window = new AppendWindow(settings)
  }

  get lastContactAtMs(): number {
    return this.#lastContactAtMs
  }

  silentMs(nowMs: number): number {
    return nowMs - (this.#unansweredSinceMs ?? nowMs)
  }

  /** The peer has durably stored its log up to here. */
  get match(): LogIndex {
    return this.#match
  }

  /** Next entry to send. Those between `match` and `next` are in flight. */
  get next(): LogIndex {
    return this.#next
  }

  get needsSnapshot(): boolean {
    return this.#mode === 'snapshot'
  }

  get canSend(): boolean {
    if (this.#mode === 'snapshot') return false
    const appendsMax = this.#mode === 'probe' ? 1 : this.#inFlightMax
    if (this.#isLost || this.fetching !== undefined || this.#inFlight.length >= appendsMax) return false
    return this.#inFlight.length === 0 || this.roomBytes > 0
  }

  /** Remaining room in the window. A single append may be larger. */
  get roomBytes(): number {
    return this.#window.bytesMax - this.#inFlightBytes
  }

  /** Term of the entry before `next`, if it was the last one sent or fetched for this peer. */
  get termBefore(): Term | undefined {
    return this.#previous?.index === this.#next - 1 ? this.#previous.term : undefined
  }

  /** Sets the entry before `next` when it comes from the store. */
  setPrevious(previous: Position): void {
    this.#previous = previous
  }

  sent(last: Position, bytes: number): void {
    invariant(last.index >= this.#next, 'entries are sent in order', { last: last.index, next: this.#next })
    invariant(this.canSend, 'appends stay within the window', { inFlight: this.#inFlight.length })
    this.#inFlight.push({ last: last.index, bytes })
    this.#inFlightBytes += bytes
    this.#previous = last
    this.#next = last.index + 1
  }

  /** Any sign that the peer has the entries it lacked ends the wait for its snapshot. */
  accepted(index: LogIndex): void {
    const isBehind = this.#mode === 'snapshot' && index < this.#next
    this.#match = Math.max(this.#match, index)
    for (let [oldest] = this.#inFlight; oldest && oldest.last <= index; [oldest] = this.#inFlight) {
      this.#inFlight.shift()
      this.#inFlightBytes -= oldest.bytes
    }
    this.#next = Math.max(this.#next, this.#match + 1)
    if (!isBehind) this.#mode = 'replicate'
    this.#wasWaiting = false
  }

  requireSnapshot(): void {
    this.#mode = 'snapshot'
  }

  /** The peer's log is unknown, so probe from this index. */
  restart(next: LogIndex): void {
    this.#probe(next)
  }

  /** The peer does not have the entry at `index`. The logs agree up to `agreed`. */
  refused(index: LogIndex, agreed: LogIndex): void {
    if (this.#mode === 'snapshot') return
    const isProbed = index === this.#probed || index === this.#next - 1
    if (this.#mode === 'probe' && !isProbed) return
    // When probed again, the peer lacks even entries that it had acknowledged. Its log was damaged, or it lost its data directory but
    // kept its ID.
    if (this.#mode === 'probe' && index === this.#match) this.#match = 0
    if (index > this.#match) this.#probe(Math.min(agreed + 1, index))
    // The rejection may be stale. If it is not, the peer repeats it; no append is in flight that would reveal more.
    else if (index === this.#match && this.#inFlight.length === 0) this.#probe(index + 1)
  }

  /** The connection broke, and everything in flight with it. Nothing is sent until the peer answers again. */
  lost(): void {
    if (this.#mode !== 'snapshot') this.#probe(this.#mode === 'probe' ? this.#probed + 1 : this.#match + 1)
    this.sentCommit = 0
    this.#window.connectionLost()
    this.#isLost = true
  }

  recordContact(nowMs: number): void {
    this.#lastContactAtMs = nowMs
    this.#unansweredSinceMs = undefined
    this.#isLost = false
  }

  /** The answer shows how fast the connection is, which limits the appends that follow. */
  heartbeatSent(round: number, nowMs: number): void {
    this.#unansweredSinceMs ??= nowMs
    this.#window.heartbeatSent({ round, sentAtMs: nowMs, bytes: this.#inFlightBytes })
  }

  heartbeatAnswered(round: number, nowMs: number): void {
    this.recordContact(nowMs)
    if (round > this.round) this.answeredAtMs = nowMs
    this.round = Math.max(this.round, round)
    this.#window.heartbeatAnswered(round, nowMs)
  }

  /** Called at each heartbeat. True if appends that were unanswered at the previous heartbeat still are. */
  isOverdue(): boolean {
    const isWaiting = this.#inFlight.length > 0
    const isOverdue = isWaiting && this.#wasWaiting
    this.#wasWaiting = isWaiting
    return isOverdue
  }

  #probe(next: LogIndex): void {
    this.#mode = 'probe'
    this.#next = Math.max(next, this.#match + 1)
    this.#probed = this.#next - 1
    this.#inFlight.length = this.#inFlightBytes = 0
    this.#wasWaiting = false
  }
}
