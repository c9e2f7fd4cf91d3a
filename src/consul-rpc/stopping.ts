/** Drains the calls of a server that is about to stop, so that no caller notices. */
import { setTimeout as delay } from 'node:timers/promises'
import { Cancellation } from '../base/cancellation.ts'
import { failure } from '../base/failure.ts'
import { numberOf } from '../formats/msgpack/value.ts'
import type { Answer, Outcome } from './calls.ts'

/** This error text makes agents retry even writes on another server. */
const elsewhere: Outcome = { error: failure('raft.no-leader').message }

/** Enough time for an agent to receive the error. */
const drainMs = 250

export class StoppableAnswers {
  readonly #answer: Answer
  readonly #stopping = new Cancellation()
  readonly #pending = new Set<Promise<Outcome>>()

  constructor(answer: Answer) {
    this.#answer = answer
  }

  readonly answer: Answer = (call, cancellation) => {
    if (this.#stopping.cancelled) return Promise.resolve(elsewhere)
    const answered = this.#answer(call, cancellation)
    if (numberOf(call.args['MinQueryIndex']) > 0) return this.#unlessStopping(answered)
    this.#pending.add(answered)
    return answered.finally(() => this.#pending.delete(answered))
  }

  /** Sends blocking queries and new calls to other servers. Resolves when all others are answered, or after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.#stopping.cancel()
    await Promise.race([Promise.all(this.#pending), delay(graceMs, undefined, { ref: false })])
    await delay(drainMs)
  }

  #unlessStopping(answered: Promise<Outcome>): Promise<Outcome> {
    return new Promise((resolve) => {
      const forget = this.#stopping.onCancel(() => resolve(elsewhere))
      void answered.then((outcome) => {
        forget()
        resolve(outcome)
      })
    })
  }
}
