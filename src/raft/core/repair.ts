import type { Log } from './log.ts'
import type { LogIndex, Loss } from './types.ts'

/**
 * Decides when a server that lost entries has them again. Its leader may still count the lost acknowledgements, so the
 * steps have a fixed order:
 *
 * 1. The server accepts an append or a snapshot. The leader then counts no more than the server has.
 * 2. It requests a read index. That covers everything that was committed with the lost acknowledgements.
 * 3. It stores the log up to there.
 */
export class Repair {
  readonly #requestId: number
  /** True after step 1. */
  hasMatched = false
  #target: LogIndex | undefined

  /** All read requests of the repair share `requestId`, because a reply to any of them will do. */
  constructor(requestId: number) {
    this.#requestId = requestId
  }

  /** The ID of the read request to send, while step 2 is open. */
  get request(): number | undefined {
    return this.hasMatched && this.#target === undefined ? this.#requestId : undefined
  }

  answered(id: number, index: LogIndex | undefined): void {
    if (id === this.request) this.#target = index
  }

  isComplete({ commit, durable }: Log): boolean {
    return this.#target !== undefined && Math.min(commit, durable) >= this.#target
  }
}

/** Damage during a repair must not make a server forget how long its log was before. */
export function laterLoss(earlier: Loss | undefined, loss: Loss): Loss {
  const isLonger = earlier && (earlier.term - loss.term || earlier.index - loss.index) >= 0
  return isLonger ? earlier : loss
}
