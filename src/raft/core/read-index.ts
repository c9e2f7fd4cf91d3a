import { invariant } from '../../base/invariant.ts'
import type { LogIndex, ServerId } from './types.ts'

/** A read waiting on the leader. `id` is a local token, or the request ID of the follower in `from`. */
export interface WaitingRead {
  readonly from: ServerId | undefined
  readonly id: number
}

interface Round {
  readonly number: number
  readonly index: LogIndex
  readonly reads: readonly WaitingRead[]
}

/**
 * Reads on the leader share heartbeat rounds (thesis 6.4). A quorum confirms a read by answering heartbeats
 * that were sent after it arrived. Reads that arrive during a round wait for the next one.
 */
export class ReadRounds {
  #waiting: WaitingRead[] = []
  #round: Round | undefined
  #number = 1

  /** Sent with each heartbeat and echoed by the peers. */
  get number(): number {
    return this.#number
  }

  /** Every regular heartbeat has its own number, so its round trip can be measured. */
  next(): number {
    this.#number += 1
    return this.#number
  }

  add(read: WaitingRead): void {
    this.#waiting.push(read)
  }

  /** Returns true if a new round began. The caller must then send heartbeats with its number. */
  begin(commit: LogIndex): boolean {
    if (this.#round !== undefined || this.#waiting.length === 0) return false
    this.#round = { number: this.next(), index: commit, reads: this.#waiting }
    this.#waiting = []
    return true
  }

  /** Returns the reads of the current round once a quorum has confirmed it. */
  confirm(confirmed: number, commit: LogIndex): Omit<Round, 'number'> | undefined {
    const round = this.#round
    if (round === undefined || confirmed < round.number) return undefined
    invariant(round.index <= commit, 'a read index is committed', { index: round.index, commit })
    this.#round = undefined
    return round
  }

  /** Removes and returns all unanswered reads. */
  drain(): readonly WaitingRead[] {
    const reads = [...(this.#round?.reads ?? []), ...this.#waiting]
    this.#round = undefined
    this.#waiting = []
    return reads
  }
}

interface ReadRequest {
  readonly id: number
  readonly tokens: readonly number[]
  readonly deadlineMs: number
}

/**
 * Reads on a follower. All that arrive between two `takeEffects` share one request to the leader. A reply counts only for its own
 * request, and IDs are never reused: a reply to an older request would be a stale read.
 */
export class ForwardedReads {
  #tokens: number[] = []
  #waitingUntilMs = 0
  #request: ReadRequest | undefined
  #lastId: number

  /** `firstId` must differ each time the process starts, because answers may arrive after a restart. */
  constructor(firstId: number) {
    this.#lastId = firstId
  }

  get isEmpty(): boolean {
    return this.#request === undefined && this.#tokens.length === 0
  }

  add(token: number, deadlineMs: number): void {
    if (this.#tokens.length === 0) this.#waitingUntilMs = deadlineMs
    this.#tokens.push(token)
  }

  /** Returns the ID of a new request, or undefined if there is nothing to ask or a request is open. */
  nextRequest(deadlineMs: number): number | undefined {
    if (this.#request !== undefined || this.#tokens.length === 0) return undefined
    this.#request = { id: this.newId(), tokens: this.#tokens, deadlineMs }
    this.#tokens = []
    return this.#request.id
  }

  newId(): number {
    this.#lastId += 1
    return this.#lastId
  }

  /** Returns the tokens that this answer is for, or none if the request is no longer open. */
  answered(id: number): readonly number[] {
    return this.#request?.id === id ? this.abandon() : []
  }

  /** Gives up the open request and returns its tokens. */
  abandon(): readonly number[] {
    const tokens = this.#request?.tokens ?? []
    this.#request = undefined
    return tokens
  }

  /**
   * Removes and returns the tokens not requested yet, because this server now leads and confirms them itself.
   */
  drain(): readonly number[] {
    return this.#tokens.splice(0)
  }

  expire(nowMs: number): readonly number[] {
    const late: number[] = []
    if (this.#request !== undefined && nowMs >= this.#request.deadlineMs) late.push(...this.abandon())
    if (this.#tokens.length > 0 && nowMs >= this.#waitingUntilMs) late.push(...this.#tokens.splice(0))
    return late
  }
}
