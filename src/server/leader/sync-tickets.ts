/**
 * Fences the sync of each agent: a node has one valid ticket, so a late write precedes the agent's next read or never happens. Tickets
 * live in the leader's memory. An election or a restore voids them all.
 */
import { processTag, processTagOf } from '../../agent/membership/sync-requests.ts'
import { BoundedMap } from '../../base/bounded-map.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type {
  AgentSync,
  Inventory,
  InventoryReceipt,
  IssuedTicket,
  TicketRequest,
} from '../../ports/agent-sync.ts'
import type { Registry } from '../../ports/registry.ts'
import type { RaftServer } from '../../raft/index.ts'
import { foldCase } from '../../state/topics.ts'
import { inventoryCommands, standingOf } from './inventory.ts'

interface TicketParts {
  readonly raft: Pick<RaftServer, 'status' | 'readBarrier' | 'waitApplied'>
  readonly registry: Pick<Registry, 'state' | 'write' | 'newId'>
  readonly member: (name: string) => PoolMember | undefined
}

interface Holder {
  ticket: string
  readonly nodeId: string
  readonly process: string
  readonly term: number
  readonly restores: number
}

/** As many as a gossip pool can have members. An agent whose ticket is evicted fetches another. */
const countMax = 65_536

export class SyncTickets implements AgentSync {
  /** Notified when the catalog matches the inventory of the process that gossip knows by this name. */
  readonly inventories = new Listeners<[node: string]>()
  readonly #parts: TicketParts
  readonly #holdMs: number
  readonly #holders = new BoundedMap<string, Holder>({ countMax })
  /** The nodes whose entries were written under another node ID. */
  readonly #replaced = new BoundedMap<string, true>({ countMax })

  constructor(parts: TicketParts, holdMs: number) {
    this.#parts = parts
    this.#holdMs = holdMs
  }

  async issueTicket(
    { node, nodeId, processSecret }: TicketRequest,
    mayWriteNode: () => boolean,
  ): Promise<IssuedTicket | undefined> {
    const { raft, registry } = this.#parts
    const { role, term, lastIndex } = raft.status()
    if (role !== 'leader') throw failure('raft.not-leader')
    const [member, process] = [this.#parts.member(node), processTagOf(processSecret)]
    // Two agents with one name would void each other's tickets.
    if (member?.status === 'alive' && member.tags['id'] !== nodeId) return undefined
    if (!this.#isLive(node, process) && !mayWriteNode()) return undefined
    const ticket = registry.newId()
    this.#holders.set(foldCase(node), { ticket, nodeId, process, term, restores: registry.state.restores })
    await raft.readBarrier(this.#holdMs)
    await raft.waitApplied(lastIndex, this.#holdMs)
    this.noteNodeId(node, nodeId)
    return {
      ticket,
      standing: standingOf(registry.state, node),
      isReplaced: this.#replaced.has(foldCase(node)),
    }
  }

  requireTicket(node: string, ticket: string): void {
    this.#holderOf(node, ticket)
  }

  async takeInventory(
    node: string,
    used: string,
    inventory: Inventory,
    mayWriteNode: () => boolean,
  ): Promise<InventoryReceipt> {
    const { registry } = this.#parts
    const { state } = registry
    const holder = this.#holderOf(node, used)
    const ticket = (holder.ticket = registry.newId())
    const fence = (): void => this.requireTicket(node, ticket)
    const isReturning = standingOf(state, node) === 'failed' && this.#isLive(node, holder.process)
    const isOwnNode = state.catalog.nodeRecord(node)?.id === holder.nodeId
    const wanted = inventoryCommands(state, node, inventory, {
      isReplaced: this.#replaced.has(foldCase(node)),
    })
    const counts = isReturning || (isOwnNode && (wanted.length === 0 || mayWriteNode()))
    if (!counts) return { ticket, hasRemoved: false }
    await Promise.all(wanted.map((command) => registry.write(command, undefined, { fence })))
    fence()
    this.#replaced.delete(foldCase(node))
    if (isReturning) this.inventories.notify(node)
    return { ticket, hasRemoved: wanted.some(({ type }) => type !== 'claim-entries') }
  }

  /** Call before the node's failure or removal is proposed, and when it returns. */
  voidTicket(node: string): void {
    this.#holders.delete(foldCase(node))
  }

  /** Call before an agent's node ID may be written. */
  noteNodeId(node: string, nodeId: string): void {
    const stored = this.#parts.registry.state.catalog.nodeRecord(node)?.id
    if (stored && stored !== nodeId) this.#replaced.set(foldCase(node), true)
  }

  #holderOf(node: string, ticket: string): Holder {
    const { raft, registry } = this.#parts
    const holder = this.#holders.get(foldCase(node))
    if (
      holder?.ticket !== ticket ||
      holder.term !== raft.status().term ||
      holder.restores !== registry.state.restores
    )
      throw failure('sync.ticket-void')
    return holder
  }

  #isLive(node: string, process: string): boolean {
    const member = this.#parts.member(node)
    return member?.status === 'alive' && member.tags[processTag] === process
  }
}
