/**
 * Gossip only shows that an agent is back, and not that its applications are. So the instances of a failed node
 * stay out of service until the agent has confirmed them.
 *
 * Usually its inventory confirms all at once, so the node simply stays failed until then. If none comes, the node
 * returns without it, for the sake of its locks and of the instances that others have registered. The agent's
 * own instances then get the mark `unconfirmed`, which only a sync removes. The process from before the failure
 * needs no sync, because it announces by gossip what has failed meanwhile.
 */
import { processTag } from '../../agent/membership/sync-requests.ts'
import { floorLevel } from '../../domain/format-level.ts'
import { formatTag } from '../../agent/membership/tags.ts'
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { PoolMember } from '../../gossip/index.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { StateReader } from '../../state/index.ts'
import { instancesOn, isFailed, unconfirmedOn } from './inventory.ts'

interface Parts {
  readonly clock: Clock
  readonly state: StateReader
  /** A wait has ended, or instances were confirmed. */
  readonly onDue: (name: string) => void
}

export interface Review {
  /** `without-sync`: the node has no inventory to wait for, or has waited long enough. */
  readonly returns: 'not-yet' | 'with-sync' | 'without-sync'
  /** The IDs of the instances that must stay out of service. */
  readonly unconfirmed: readonly string[]
}

/** How long the whole node waits for an inventory. */
const waitMs = 15_000

export class ReturningNodes {
  readonly #parts: Parts
  readonly #waits = new Map<string, { isOver: boolean; readonly cancelTimer: Stop }>()
  /** What each node's last inventory has confirmed, until its next review. */
  readonly #confirmed = new Map<string, ReadonlySet<string>>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /**
   * Call for a live member, before its health is written. The end of a wait is reported once.
   * `onReturn` runs if a wait begins.
   */
  review(member: PoolMember, onReturn: () => void): Review {
    const { state } = this.#parts
    const { name, tags } = member
    const isReturning = processTag in tags && isFailed(state, name) && instancesOn(state, name).length > 0
    if (isReturning && !this.#waits.has(name)) {
      this.#beginWait(name)
      onReturn()
    }
    const confirmed = this.#confirmed.get(name)
    if (isReturning && !confirmed && !this.#waits.get(name)?.isOver)
      return { returns: 'not-yet', unconfirmed: [] }
    this.forget(name)
    return {
      returns: isReturning && confirmed ? 'with-sync' : 'without-sync',
      unconfirmed: this.#doubted(member, isReturning).filter((id) => !confirmed?.has(id)),
    }
  }

  confirm(name: string, serviceIds: ReadonlySet<string>): void {
    this.#confirmed.set(name, serviceIds)
    this.#parts.onDue(name)
  }

  forget(name: string): void {
    this.#waits.get(name)?.cancelTimer()
    this.#waits.delete(name)
    this.#confirmed.delete(name)
  }

  stop(): void {
    for (const name of this.#waits.keys()) this.forget(name)
  }

  #beginWait(name: string): void {
    const { clock, onDue } = this.#parts
    // An inventory from before the return may be outdated.
    this.#confirmed.delete(name)
    const cancelTimer = clock.after(waitMs, () => {
      wait.isOver = true
      onDue(name)
    })
    const wait = { isOver: false, cancelTimer }
    this.#waits.set(name, wait)
  }

  #doubted({ name, tags }: PoolMember, isReturning: boolean): readonly string[] {
    const { state } = this.#parts
    // Consul's agents, which announce no format level, would take a mark for a leftover. They also cannot
    // confirm single instances. The same holds for our own agents that are too old to be supported.
    const knowsMarks = Number(tags[formatTag]) >= floorLevel
    if (!knowsMarks) return []
    const isNewProcess = isReturning && state.catalog.check(name, serfHealth)?.process !== tags[processTag]
    if (!isNewProcess) return unconfirmedOn(state, name)
    return instancesOn(state, name).flatMap(({ id, isOwned }) => (isOwned ? id : []))
  }
}
