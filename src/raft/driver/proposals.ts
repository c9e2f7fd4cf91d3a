import { failure } from '../../base/failure.ts'
import { TransientMap } from '../../base/transient-map.ts'
import type { Entry, LogIndex, ProposeOutcome, Term } from '../core/types.ts'

/**
 * A new leader usually commits what its predecessor proposed. In a minority partition nobody does, so stop waiting after
 * the time of a few elections.
 */
const electionsMax = 3
const outcomeMsMin = 5_000

export interface Applied {
  readonly index: LogIndex
  readonly result: unknown
}

interface Waiting {
  readonly term: Term
  readonly resolve: (applied: Applied) => void
  readonly reject: (error: Error) => void
}

/** Proposals of this server that are in its log and whose outcome is not known yet. */
export class Proposals {
  readonly #waiting = new TransientMap<LogIndex, Waiting>()
  readonly #outcomeMsMax: number
  #appliedTerm: Term = 0
  /** The newest term in which this server lost its leadership, and when to give up on proposals from it. */
  #lost: { readonly term: Term; readonly deadlineMs: number } | undefined

  /** `electionMaxMs`: the longest time until a server starts an election. */
  constructor(electionMaxMs: number) {
    this.#outcomeMsMax = Math.max(outcomeMsMin, electionsMax * electionMaxMs)
  }

  get count(): number {
    return this.#waiting.size
  }

  add(index: LogIndex, term: Term): Promise<Applied> {
    // A proposal still waiting at this index was removed from our log, but another server may still have it.
    this.#waiting.get(index)?.reject(failure('raft.outcome-unknown'))
    return new Promise((resolve, reject) => {
      this.#waiting.set(index, { term, resolve, reject })
    })
  }

  /**
   * Called for each applied entry. The proposal at its index either succeeded,
   * or was replaced by another leader's entry.
   */
  settle({ index, term }: Entry, result: unknown): void {
    if (term > this.#appliedTerm) {
      // Terms never decrease in a log. A proposal of an earlier term
      // that is not applied by now never will be.
      this.#appliedTerm = term
      this.#reject(term, 'raft.not-leader')
    }
    const waiting = this.#waiting.get(index)
    if (!waiting) return
    this.#waiting.delete(index)
    if (waiting.term === term) waiting.resolve({ index, result })
    else waiting.reject(failure('raft.not-leader'))
  }

  leadershipLost(term: Term, nowMs: number): void {
    this.#lost = { term, deadlineMs: nowMs + this.#outcomeMsMax }
  }

  expire(nowMs: number): void {
    if (!this.#lost || nowMs < this.#lost.deadlineMs) return
    this.abandon(this.#lost.term + 1)
    this.#lost = undefined
  }

  /** Gives up on proposals made before a term. */
  abandon(beforeTerm: Term): void {
    this.#reject(beforeTerm, 'raft.outcome-unknown')
  }

  #reject(beforeTerm: Term, code: 'raft.not-leader' | 'raft.outcome-unknown'): void {
    for (const [index, waiting] of this.#waiting) {
      if (waiting.term >= beforeTerm) continue
      this.#waiting.delete(index)
      waiting.reject(failure(code))
    }
  }
}

/** Explains why a proposal was rejected. It never entered the log, so the caller may safely retry. */
export function refusal(why: Extract<ProposeOutcome, { ok: false }>['why'], waiting: number): Error {
  switch (why) {
    case 'not-leader':
    case 'transferring':
      return failure('raft.not-leader')
    case 'overloaded':
      return failure('raft.overloaded', { waiting })
    case 'configuration-pending':
      return failure('raft.change-refused', { reason: 'an earlier change is not committed yet; try again' })
    case 'configuration-invalid':
      return failure('raft.change-refused', {
        reason: 'only one server can change at a time, and at least one voter must remain',
      })
  }
}
