import { invariant } from '../../base/invariant.ts'
import type { HardState, Loss, ServerId, Term } from './types.ts'

/** Term and vote, which must survive a crash. */
export class Ballot {
  #hard: HardState
  /** What is on disk, as far as we know. */
  #durable: HardState

  constructor(hard: HardState) {
    this.#hard = hard
    this.#durable = hard
  }

  get hard(): HardState {
    return this.#hard
  }

  get term(): Term {
    return this.#hard.term
  }

  get votedFor(): ServerId | undefined {
    return this.#hard.votedFor
  }

  get loss(): Loss | undefined {
    return this.#hard.loss
  }

  repaired(): void {
    this.#hard = { term: this.term, votedFor: this.votedFor }
  }

  enter(term: Term): void {
    invariant(term > this.term, 'the term only increases', { term, had: this.term })
    this.#hard = { ...this.#hard, term, votedFor: undefined }
  }

  voteFor(id: ServerId): void {
    if (this.votedFor === id) return
    invariant(this.votedFor === undefined, 'a server votes once per term', {
      term: this.term,
      had: this.votedFor,
      id,
    })
    this.#hard = { ...this.#hard, votedFor: id }
  }

  /** The disk now holds this state. */
  written(hard: HardState): void {
    this.#durable = hard
  }

  get isDurable(): boolean {
    return this.#durable === this.#hard
  }
}
