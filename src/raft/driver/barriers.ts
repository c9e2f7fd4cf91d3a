import { failure } from '../../base/failure.ts'
import type { LogIndex, ReadIndexAnswer } from '../core/types.ts'

const unknown = Number.POSITIVE_INFINITY

interface Wait {
  /** The index that must be applied here first. `unknown` until a leader has confirmed it. */
  index: LogIndex
  /** The read round that will determine the index. 0 before one has started. */
  round: number
  readonly deadlineMs: number
  readonly promise: Promise<void>
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/**
 * Callers that wait until the local state machine has caught up. Readers learn the required index from the
 * leader. One round runs at a time, and readers that arrive meanwhile share the next one.
 */
export class Barriers {
  readonly #toleranceMs: number
  #waits: Wait[] = []
  /** Readers that no round covers yet share this wait and its promise. */
  #joinable: Wait | undefined
  /** Readers of the newest wait, and of the one that the last round served. */
  #joined = 0
  #served = 0
  #round = 0
  #state: 'idle' | 'due' | 'pending' | 'failed' = 'idle'

  /** Deadlines are met within the tolerance. Call `expire` at least that often, unless `isEmpty`. */
  constructor(toleranceMs: number) {
    this.#toleranceMs = toleranceMs
  }

  read(nowMs: number, timeoutMs: number): Promise<void> {
    const deadlineMs = nowMs + timeoutMs
    const sinceMs = deadlineMs - (this.#joinable?.deadlineMs ?? 0)
    this.#joined++
    if (this.#joinable && sinceMs >= 0 && sinceMs <= this.#toleranceMs) return this.#joinable.promise
    this.#joinable = this.#add(unknown, deadlineMs)
    if (this.#state === 'idle') this.#state = 'due'
    return this.#joinable.promise
  }

  applied(index: LogIndex, nowMs: number, timeoutMs: number): Promise<void> {
    return this.#add(index, nowMs + timeoutMs).promise
  }

  #add(index: LogIndex, deadlineMs: number): Wait {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const wait = { index, round: 0, deadlineMs, promise, resolve, reject }
    this.#waits.push(wait)
    return wait
  }

  /** True if reads usually arrive in groups, so that it pays to wait and batch them. */
  get isCrowded(): boolean {
    return this.#served > 1
  }

  get isEmpty(): boolean {
    return this.#waits.length === 0
  }

  get due(): boolean {
    return this.#state === 'due'
  }

  /** Returns the number of the read round to start now, if one is due. It covers all current readers. */
  takeRound(): number | undefined {
    if (this.#state !== 'due') return undefined
    this.#state = 'pending'
    this.#joinable = undefined
    this.#served = this.#joined
    this.#joined = 0
    this.#round++
    for (const wait of this.#waits) if (wait.index === unknown) wait.round = this.#round
    return this.#round
  }

  answered({ token, index }: ReadIndexAnswer): void {
    if (token !== this.#round) return
    this.#state = index === undefined ? 'failed' : 'idle'
    if (index === undefined) return
    for (const wait of this.#waits) {
      if (wait.round === token) wait.index = index
      else if (wait.index === unknown) this.#state = 'due'
    }
  }

  reached(applied: LogIndex): void {
    if (this.#waits.length === 0) return
    for (const wait of this.#takeWhere((each) => each.index <= applied)) wait.resolve()
  }

  /** Rejects waits past their deadline, and starts another round if the last one failed. */
  expire(nowMs: number): void {
    if (this.#waits.length === 0) return
    for (const wait of this.#takeWhere((each) => each.deadlineMs <= nowMs)) {
      if (wait === this.#joinable) this.#joinable = undefined
      wait.reject(failure('raft.no-leader'))
    }
    if (this.#state === 'failed') this.#state = 'due'
  }

  #takeWhere(isOver: (wait: Wait) => boolean): readonly Wait[] {
    const over = this.#waits.filter(isOver)
    if (over.length > 0) this.#waits = this.#waits.filter((wait) => !isOver(wait))
    return over
  }
}
