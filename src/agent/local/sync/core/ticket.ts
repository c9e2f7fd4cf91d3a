/** The agent's ticket, when it needs another, and when the leader needs its inventory. */
import type { IssuedTicket, NodeStanding } from '../../../../ports/agent-sync.ts'
import { ofLeader } from './compare.ts'
import type { FirstRead, Reading } from './types.ts'

/** An election and the node's return can void two tickets in a row. Any more count as failures, so that they back off. */
const freeVoids = 2

export class Ticket {
  /** Undefined if the leader issued none. The sync is then unfenced, and asks again with each read. */
  value: string | undefined
  /** The next pass must begin with a new ticket. */
  isDue = true
  needsInventory = false
  #standing: NodeStanding | undefined
  #isReplaced = false
  #voids = 0

  get isNodeFailed(): boolean {
    return this.#standing === 'failed'
  }

  receive(issued: IssuedTicket | undefined): void {
    this.value = issued?.ticket
    this.#standing = issued?.standing
    this.#isReplaced ||= issued?.isReplaced === true
    this.needsInventory = issued !== undefined
  }

  /** Returns false if the next pass should wait. */
  noteVoid(): boolean {
    this.isDue = true
    return ++this.#voids <= freeVoids
  }

  noteCompletePass(): void {
    this.#voids = 0
  }

  /** The ticket adds what a read cannot show: the token may see nothing, and the leader may already have stored the new node ID. */
  firstRead(reading: Reading | undefined, nodeId: string | undefined): FirstRead {
    const storedId = reading?.contents.node?.id || nodeId
    return {
      services: reading?.contents.services ?? new Map(),
      provesAbsence: reading?.isPartial === false || this.#standing === 'unlisted',
      isReplaced: this.#isReplaced || storedId !== nodeId,
    }
  }

  /** Without a new ticket, the read tells as much as the agent's token may see. */
  takeStanding(reading: Reading | undefined): NodeStanding {
    const standing = this.#standing ?? (reading ? standingIn(reading) : 'serving')
    this.#standing = undefined
    return standing
  }
}

function standingIn({ contents: { services, checks }, isPartial }: Reading): NodeStanding {
  if (checks.get(ofLeader.check)?.status === 'critical') return 'failed'
  return isPartial || services.keys().some((id) => id !== ofLeader.service) ? 'serving' : 'unlisted'
}
