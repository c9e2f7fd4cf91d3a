/** Gossip only shows that an agent is back. Its node stays failed until the agent has synced, and sent its inventory. */
import {
  confirmationQuery,
  processTag,
  SyncRequests,
  type RequestParts,
} from '../../agent/membership/sync-requests.ts'
import type { Stop } from '../../base/stop.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type { Command, ServiceRecord, StateReader } from '../../state/index.ts'
import { instancesOn, standingOf } from './inventory.ts'
import { confirmationTimeoutMs, confirmsByQuery, decodeConfirmation } from './legacy-confirmation.ts'

interface Parts extends RequestParts {
  readonly state: StateReader
  /** A wait for an inventory begins. */
  readonly onReturn: (member: PoolMember) => void
  /** A wait has ended. */
  readonly onDue: (name: string) => void
}

/** `unconfirmed`: the node returns without an inventory, so its agent has yet to sync. */
export type ReturnState = 'waiting' | 'confirmed' | 'unconfirmed'

interface Wait {
  state: ReturnState
  readonly cancelTimer: Stop
  /** As the wait began. A confirmation says nothing about later instances. */
  readonly instances: readonly ServiceRecord[]
  readonly isReplaced: boolean
  readonly isByQuery: boolean
  lost?: readonly ServiceRecord[]
}

/** An agent that gossip sees, but that cannot reach the servers, must not lose its traffic. */
const timeoutMs = 15_000

export class ReturningNodes {
  readonly #parts: Parts
  readonly #waits = new Map<string, Wait>()
  readonly #confirmations: SyncRequests

  constructor(parts: Parts) {
    this.#parts = parts
    this.#confirmations = new SyncRequests(parts, {
      name: confirmationQuery,
      timeoutMs: confirmationTimeoutMs,
      onAnswer: (name, payload) => this.#takeConfirmation(name, payload),
    })
  }

  /** Call for a member in any status, before its health is written. The end of a wait is reported once. */
  review(member: PoolMember): ReturnState {
    const { state } = this.#parts
    const { name, status, tags } = member
    const isAlive = status === 'alive' || status === 'leaving'
    const canConfirm = processTag in tags || confirmsByQuery(member)
    const isReturning = isAlive && canConfirm && standingOf(state, name) === 'failed'
    // The agent has changed its release during the wait.
    if (this.#waits.get(name)?.isByQuery !== confirmsByQuery(member)) this.forget(name)
    const wait = this.#waits.get(name)
    if (isReturning && !wait && instancesOn(state, name).length > 0) {
      this.#begin(member)
      return 'waiting'
    }
    const result = isReturning && wait ? wait.state : 'unconfirmed'
    if (result !== 'waiting') this.forget(name)
    return result
  }

  /** Removes what a restarted agent of 0.6.0 no longer has, and may not be able to read. Call before `review`. */
  removals(member: PoolMember): readonly Command[] {
    const [{ state }, node] = [this.#parts, member.name]
    const { lost = [] } = this.#waits.get(node) ?? {}
    if (!confirmsByQuery(member) || standingOf(state, node) !== 'failed') return []
    return lost
      .filter(({ id, modifyIndex }) => state.catalog.service(node, id)?.modifyIndex === modifyIndex)
      .map(({ id }) => ({ type: 'deregister', node, serviceId: id, checkId: '' }))
  }

  confirm(name: string): void {
    this.#end(name, 'confirmed')
  }

  forget(name: string): void {
    this.#waits.get(name)?.cancelTimer()
    this.#waits.delete(name)
  }

  stop(): void {
    this.#confirmations.stop()
    for (const name of this.#waits.keys()) this.forget(name)
  }

  #begin(member: PoolMember): void {
    const { clock, state, onReturn } = this.#parts
    const { name, tags } = member
    const storedId = state.catalog.nodeRecord(name)?.id
    this.#waits.set(name, {
      state: 'waiting',
      cancelTimer: clock.after(timeoutMs, () => this.#end(name, 'unconfirmed')),
      instances: instancesOn(state, name),
      isByQuery: confirmsByQuery(member),
      isReplaced: storedId !== '' && storedId !== tags['id'],
    })
    if (processTag in tags) onReturn(member)
    else this.#confirmations.add(name)
  }

  #takeConfirmation(name: string, payload: Buffer): void {
    const [wait, confirmation] = [this.#waits.get(name), decodeConfirmation(payload)]
    if (wait?.state !== 'waiting' || !confirmation) return
    if (confirmation.isNew || wait.isReplaced)
      wait.lost = wait.instances.filter(({ id }) => !confirmation.has(id))
    this.#end(name, 'unconfirmed')
  }

  #end(name: string, state: ReturnState): void {
    const wait = this.#waits.get(name)
    if (wait?.state !== 'waiting') return
    wait.state = state
    this.#parts.onDue(name)
  }
}
