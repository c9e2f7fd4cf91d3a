/**
 * The agent's *ticket*: a fencing token that the writes of its sync carry. The leader accepts only a node's
 * latest ticket, so a write that was stuck on its way cannot overwrite a later one. Any other is *void*.
 */
import type { IssuedTicket, NodeStanding } from '../../../../ports/agent-sync.ts'
import { ofLeader } from './compare.ts'
import type { FirstRead, Reading } from './types.ts'

/**
 * An election and the node's return can void two tickets in a row. Any more count as failures, so that they
 * back off.
 */
const freeVoids = 2

export class Ticket {
  /** Undefined if the leader issued none. The sync is then unfenced, and asks again with each read. */
  value: string | undefined
  /** The next pass must begin with a new ticket. */
  isDue = true
  /** After each new ticket, the leader needs the IDs of all local entries, to remove the leftovers. */
  needsInventory = false
  /** The services that the last inventory of a returning node could not confirm. */
  #unconfirmed: readonly string[] = []
  #isReturning = false
  /**
   * Whether the node's instances got traffic when the ticket was issued. `unlisted`: the catalog had none.
   */
  #standing: NodeStanding | undefined
  /**
   * The node's entries were written under another node ID. A later ticket may no longer tell, so this is
   * kept.
   */
  #isReplaced = false
  #voids = 0

  get isNodeFailed(): boolean {
    return this.#standing === 'failed'
  }

  receive(issued: IssuedTicket | undefined): void {
    this.value = issued?.ticket
    this.#standing = issued?.standing
    this.#isReplaced ||= issued?.isReplaced === true
    this.#isReturning = issued?.standing === 'failed'
    this.needsInventory = issued !== undefined
  }

  noteInventory(unconfirmed: readonly string[]): void {
    this.needsInventory = false
    this.#unconfirmed = this.#isReturning ? unconfirmed : []
  }

  /** Whether the leader holds back a service that is no longer among these. Another inventory releases it. */
  hasConfirmation(unconfirmed: readonly string[]): boolean {
    return !new Set(this.#unconfirmed).isSubsetOf(new Set(unconfirmed))
  }

  /**
   * Whether this read, which came with the ticket, shows a node that has no entries and has not failed. An
   * inventory would have nothing to remove, claim or bring back.
   */
  isBare({ contents: { services, checks }, isPartial }: Reading): boolean {
    const isEmpty = !isPartial && services.size === 0 && checks.keys().every((id) => id === ofLeader.check)
    return isEmpty && this.#standing === 'unlisted' && !this.#isReplaced
  }

  /** Returns false if the next pass should wait. */
  noteVoid(): boolean {
    this.isDue = true
    return ++this.#voids <= freeVoids
  }

  noteCompletePass(): void {
    this.#voids = 0
  }

  /**
   * The ticket adds what a read cannot show: the token may see nothing, and the leader may already have
   * stored the new node ID.
   */
  firstRead(reading: Reading | undefined, nodeId: string | undefined): FirstRead {
    // A node that is absent, hidden or without an ID is no sign of a predecessor.
    const storedId = reading?.contents.node?.id || nodeId
    return {
      services: reading?.contents.services ?? new Map(),
      provesAbsence: reading?.isPartial === false || this.#standing === 'unlisted',
      isReplaced: this.#isReplaced || storedId !== nodeId,
    }
  }

  /**
   * The ticket's standing is current only for the read that follows it. Later reads tell as much as the
   * agent's token may see. Without any evidence the node counts as serving, so that no instance loses its
   * traffic.
   */
  takeStanding(reading: Reading | undefined): NodeStanding {
    const standing = this.#standing ?? (reading ? standingIn(reading) : 'serving')
    this.#standing = undefined
    return standing
  }
}

function standingIn({ contents: { services, checks }, isPartial }: Reading): NodeStanding {
  // The leader's check is critical once gossip has lost the node.
  if (checks.get(ofLeader.check)?.status === 'critical') return 'failed'
  // A partial read does not prove that there are no instances. The leader's own service is not one of ours.
  return isPartial || services.keys().some((id) => id !== ofLeader.service) ? 'serving' : 'unlisted'
}
