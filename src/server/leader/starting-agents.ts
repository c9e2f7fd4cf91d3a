/**
 * Spares a starting agent the second sync.
 *
 * After the leader has added a node or seen it return, it asks the agent to sync. But a process that has just
 * started is syncing already. The request would cross its ticket, and make it repeat the whole pass. So the
 * leader waits a moment for that ticket, and asks only if none comes that will do.
 */
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type { SyncTickets } from './sync-tickets.ts'

interface Parts {
  readonly clock: Pick<Clock, 'after'>
  readonly tickets: Pick<SyncTickets, 'firstSyncOf'>
  readonly requestSync: (member: PoolMember) => void
}

/** The process may be an old one that gossip had forgotten. That one fetches no ticket until it is asked. */
const ticketWaitMs = 1_000

export class StartingAgents {
  readonly #parts: Parts
  readonly #waits = new Map<string, { readonly member: PoolMember; readonly cancelTimer: Stop }>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Makes sure that this process, which the leader has not seen before, syncs. */
  expectSync(member: PoolMember): void {
    const { name } = member
    this.#waits.get(name)?.cancelTimer()
    const cancelTimer = this.#parts.clock.after(ticketWaitMs, () => this.endWait(name))
    this.#waits.set(name, { member, cancelTimer })
    if (this.#parts.tickets.firstSyncOf(name) !== 'no-ticket') this.endWait(name)
  }

  /** Call when the node has got a ticket. */
  endWait(name: string): void {
    const { tickets, requestSync } = this.#parts
    const wait = this.#waits.get(name)
    if (!wait) return
    wait.cancelTimer()
    this.#waits.delete(name)
    const sync = tickets.firstSyncOf(name)
    if (sync === 'no-ticket' || sync === 'insufficient') requestSync(wait.member)
  }

  stop(): void {
    for (const { cancelTimer } of this.#waits.values()) cancelTimer()
    this.#waits.clear()
  }
}
