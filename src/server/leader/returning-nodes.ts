/** Gossip only shows that an agent is back. Its node stays failed until the agent has synced, and sent its inventory. */
import { processTag } from '../../agent/membership/sync-requests.ts'
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type { StateReader } from '../../state/index.ts'
import { instancesOn, standingOf } from './inventory.ts'

interface Parts {
  readonly clock: Clock
  readonly state: StateReader
  /** A wait has ended. */
  readonly onDue: (name: string) => void
}

/** `unconfirmed`: the node has no inventory to wait for, or has waited long enough. */
export type ReturnState = 'waiting' | 'confirmed' | 'unconfirmed'

/** An agent that gossip sees, but that cannot reach the servers, must not lose its traffic. */
const timeoutMs = 15_000

export class ReturningNodes {
  readonly #parts: Parts
  readonly #waits = new Map<string, { state: ReturnState; readonly cancelTimer: Stop }>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /**
   * Call for a member in any status, before its health is written. The end of a wait is reported once.
   * `onReturn` runs if a wait begins.
   */
  review(member: PoolMember, onReturn: () => void): ReturnState {
    const { clock, state } = this.#parts
    const { name, status, tags } = member
    const isAlive = status === 'alive' || status === 'leaving'
    const isReturning = isAlive && processTag in tags && standingOf(state, name) === 'failed'
    const wait = this.#waits.get(name)
    if (isReturning && !wait && instancesOn(state, name).length > 0) {
      const cancelTimer = clock.after(timeoutMs, () => this.#end(name, 'unconfirmed'))
      this.#waits.set(name, { state: 'waiting', cancelTimer })
      onReturn()
      return 'waiting'
    }
    const result = isReturning && wait ? wait.state : 'unconfirmed'
    if (result !== 'waiting') this.forget(name)
    return result
  }

  confirm(name: string): void {
    this.#end(name, 'confirmed')
  }

  forget(name: string): void {
    this.#waits.get(name)?.cancelTimer()
    this.#waits.delete(name)
  }

  stop(): void {
    for (const name of this.#waits.keys()) this.forget(name)
  }

  #end(name: string, state: ReturnState): void {
    const wait = this.#waits.get(name)
    if (wait?.state !== 'waiting') return
    wait.state = state
    this.#parts.onDue(name)
  }
}
