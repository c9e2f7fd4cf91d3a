/**
 * Keeps the late writes of an agent's sync out of the catalog.
 *
 * Suppose that a registration is stuck at a paused follower. The agent gives up, the service stops, and the
 * agent reads the catalog and finds nothing to remove. Then the follower wakes, and the dead instance is
 * registered. To prevent that, each write carries a *ticket*, a fencing token of which a node has only one.
 * After a write without a reply, the agent fetches a new ticket before it reads. So a late write precedes
 * that read, or never happens.
 *
 * Tickets live in the leader's memory. An election or a restore voids them all.
 */
import { processTag, processTagOf } from '../../agent/membership/sync-requests.ts'
import { BoundedMap } from '../../base/bounded-map.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import type { Logger } from '../../base/logger.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type {
  AgentSync,
  Inventory,
  InventoryResult,
  IssuedTicket,
  TicketRequest,
} from '../../ports/agent-sync.ts'
import type { Registry } from '../../ports/registry.ts'
import type { RaftServer } from '../../raft/index.ts'
import { isAgentsNode, type AgentIdentity } from '../../state/catalog/agent-nodes.ts'
import type { NodeRecord } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import { asClientAgent, catalogCommand, quotaAsRefusal, serfHealth } from './catalog-member.ts'
import { inventoryCommands, isFailed, isNameTaken, standingOf } from './inventory.ts'
import type { StartRounds } from './start-rounds.ts'

interface TicketParts {
  readonly raft: Pick<RaftServer, 'status' | 'readBarrier' | 'waitApplied'>
  readonly registry: Pick<Registry, 'state' | 'write' | 'newId'>
  readonly member: (name: string) => PoolMember | undefined
  readonly startRounds?: StartRounds
  readonly log?: Logger
  readonly isOutsideDefault?: boolean
  readonly namespacesOf?: (node: string, agent: AgentIdentity) => readonly string[]
}

interface Holder {
  ticket: string
  readonly nodeId: string
  readonly process: string
  readonly term: number
  readonly restores: number
  firstSync: Exclude<FirstSync, 'no-ticket'>
}

/**
 * What the valid ticket of a node's live process tells about the sync of its start.
 *
 * - `confirming`: gossip saw the process of this failed node before its ticket, and its inventory is to come.
 * - `sufficient`: it adds the node and its entries, but cannot confirm a return.
 * - `insufficient`: it is no start. Or its token may not add the node, so its
 *   services are refused until the leader has done that.
 */
export type FirstSync = 'no-ticket' | 'insufficient' | 'sufficient' | 'confirming'

/** As many as a gossip pool can have members. An agent whose ticket is evicted fetches another. */
const countMax = 65_536

export class SyncTickets implements AgentSync {
  /** Notified when the process that gossip knows by this name has confirmed instances after a failure. */
  readonly inventories = new Listeners<[node: string, confirmed: ReadonlySet<string>]>()
  /** Notified when an agent has fetched a ticket. */
  readonly issued = new Listeners<[node: string]>()
  /** Notified when `addWaitingNode` has added a node. */
  readonly addedEarly = new Listeners<[node: string]>()
  readonly #parts: TicketParts
  readonly #holdMs: number
  readonly #holders = new BoundedMap<string, Holder>({ countMax })
  /** The nodes whose entries were written under another node ID. */
  readonly #replaced = new BoundedMap<string, true>({ countMax })
  /** The external nodes whose takeover has been logged. */
  readonly #takenOver = new WeakSet<NodeRecord>()

  constructor(parts: TicketParts, holdMs: number) {
    this.#parts = parts
    this.#holdMs = holdMs
  }

  async issueTicket(request: TicketRequest, mayWriteNode: () => boolean): Promise<IssuedTicket | undefined> {
    const { raft, registry, startRounds } = this.#parts
    const { node, nodeId, processSecret, isStart = false } = request
    const process = processTagOf(processSecret)
    const isEntitled = (): boolean => this.#isEntitled(request, process, mayWriteNode)
    // The first sync of a node that gets traffic may bring the result of a check, which must not wait.
    const mayWait = isStart && standingOf(registry.state, node) !== 'serving' && isEntitled()
    const round = mayWait && startRounds?.enter(node)
    if (round) await round
    const member = this.#parts.member(node)
    const agent = { id: nodeId, address: member?.host ?? '' }
    // Before the permission, because an agent that is denied a ticket syncs without one.
    if (isNameTaken(registry.state, node, agent)) throw failure('sync.name-taken', { node })
    if (!isEntitled()) return undefined
    const { term, lastIndex } = raft.status()
    const ticket = registry.newId()
    const isReturning = this.#isReturning(node, process)
    this.#holders.set(foldCase(node), {
      ticket,
      nodeId,
      process,
      term,
      restores: registry.state.restores,
      firstSync: !isStart || !mayWriteNode() ? 'insufficient' : isReturning ? 'confirming' : 'sufficient',
    })
    this.issued.notify(node)
    // The old ticket is void now, but writes that passed with it may still be in the log. The agent's next
    // read must see them. The barrier proves that no other leader is accepting more.
    await raft.readBarrier(this.#holdMs)
    await raft.waitApplied(lastIndex, this.#holdMs)
    this.noteNodeId(node, nodeId)
    const lacksNode = this.#parts.isOutsideDefault && !isAgentsNode(registry.state.catalog, node, agent)
    if (lacksNode && this.#isLive(node, process) && !mayWriteNode()) await this.#addNode(node)
    const namespaces = this.#parts.namespacesOf?.(node, agent) ?? []
    return {
      ticket,
      standing: standingOf(registry.state, node),
      isReplaced: this.#replaced.has(foldCase(node)),
      ...(namespaces.length > 0 && { namespaces }),
    }
  }

  /** Throws unless this server leads. */
  #isEntitled({ node, nodeId }: TicketRequest, process: string, mayWriteNode: () => boolean): boolean {
    if (this.#parts.raft.status().role !== 'leader') throw failure('raft.not-leader')
    const member = this.#parts.member(node)
    // Two agents with one name would void each other's tickets.
    if (member?.status === 'alive' && member.tags['id'] !== nodeId) return false
    // The secret of the live process is enough, so that an agent whose token was deleted can still bring its
    // failed node back. Anybody else needs the permission, because a new ticket voids the agent's.
    return this.#isLive(node, process) || mayWriteNode()
  }

  firstSyncOf(node: string): FirstSync {
    const holder = this.#validHolderOf(node)
    return holder && this.#isLive(node, holder.process) ? holder.firstSync : 'no-ticket'
  }

  addWaitingNode(node: string): Promise<void> | undefined {
    const { startRounds, isOutsideDefault, registry, member } = this.#parts
    if (isOutsideDefault || !startRounds?.isWaiting(node)) return undefined
    const { catalog } = registry.state
    const stored = catalog.nodeRecord(node)
    // An agent whose ticket came before the storm has added its node, but a session also needs the leader's check.
    const isHeldBack = !stored || (stored.id === member(node)?.tags['id'] && !catalog.check(node, serfHealth))
    return isHeldBack ? this.#addNode(node).then(() => this.addedEarly.notify(node)) : undefined
  }

  requireTicket(node: string, ticket: string): void {
    this.#holderOf(node, ticket)
  }

  /**
   * Removes what the agent no longer lists. A failed node that returns stays failed until then, so that its
   * dead instances get no traffic.
   */
  async takeInventory(
    node: string,
    used: string,
    inventory: Inventory,
    mayWriteNode: () => boolean,
  ): Promise<InventoryResult> {
    const { registry } = this.#parts
    const { state } = registry
    const holder = this.#holderOf(node, used)
    // An inventory uses up its ticket. A late copy of it would otherwise remove what was registered since.
    const ticket = (holder.ticket = registry.newId())
    if (holder.firstSync === 'confirming') holder.firstSync = 'sufficient'
    const fence = (): void => this.requireTicket(node, ticket)
    const isReturning = this.#isReturning(node, holder.process)
    const isOwnNode = state.catalog.nodeRecord(node)?.id === holder.nodeId
    const wanted = inventoryCommands(state, node, inventory, {
      isReplaced: this.#replaced.has(foldCase(node)),
    })
    // A returning agent needs no token, or a deleted one would prolong the outage. Otherwise, changes need
    // the permission, and a namesake with another node ID must not empty the node.
    const isAccepted = isReturning || (isOwnNode && (wanted.length === 0 || mayWriteNode()))
    const commands = isAccepted ? wanted : []
    await Promise.all(commands.map((command) => registry.write(command, undefined, { fence })))
    // The node may have failed again during the writes. This inventory must then not bring it back.
    fence()
    if (isAccepted) this.#replaced.delete(foldCase(node))
    // A confirmation needs no permission: it only uncovers what a valid token has written.
    if (standingOf(state, node) === 'failed' && this.#isLive(node, holder.process))
      this.inventories.notify(
        node,
        new Set(inventory.serviceIds).difference(new Set(inventory.unconfirmedIds)),
      )
    return { ticket, hasRemoved: commands.some(({ type }) => type !== 'claim-entries') }
  }

  /** Call before the node's failure or removal is proposed, and when it returns. */
  voidTicket(node: string): void {
    this.#holders.delete(foldCase(node))
  }

  /**
   * Call before an agent's node ID may be written, which erases the evidence that the host was reinstalled. A
   * node without an ID was registered before its agent first started, and has had no predecessor.
   */
  noteNodeId(node: string, nodeId: string): void {
    const { registry, member, log } = this.#parts
    const { catalog } = registry.state
    const stored = catalog.nodeRecord(node)
    if (!stored) return
    if (stored.id && stored.id !== nodeId) this.#replaced.set(foldCase(node), true)
    const address = member(node)?.host ?? ''
    if (isAgentsNode(catalog, node, { id: nodeId, address }) || this.#takenOver.has(stored)) return
    this.#takenOver.add(stored)
    log?.warn(
      'an agent takes over an external node of the same name; services that are not registered with that agent may be removed',
      { node, external: stored.address, agent: address },
    )
  }

  /**
   * In `default`, the leader adds every member's node. Elsewhere the agent adds its own, which needs its token.
   * If that token were deleted, each reboot would take a host's services and sessions out of prod, although
   * their own tokens are valid. Only the request for a ticket tells the leader that the node is needed here.
   */
  async #addNode(node: string): Promise<void> {
    const { registry, member, log } = this.#parts
    const live = member(node)
    const command = live && catalogCommand(registry.state, asClientAgent(live))
    if (!command) return
    const { result } = await registry.write(command).catch(quotaAsRefusal)
    if ('refused' in result)
      log?.warn('the catalog rejected a member', { member: node, reason: result.refused })
  }

  #holderOf(node: string, ticket: string): Holder {
    const holder = this.#validHolderOf(node)
    if (holder?.ticket !== ticket) throw failure('sync.ticket-void')
    return holder
  }

  #validHolderOf(node: string): Holder | undefined {
    const { raft, registry } = this.#parts
    const holder = this.#holders.get(foldCase(node))
    // In another term, another leader may have issued a newer ticket. After a restore, the catalog is no
    // longer what the agent has read.
    const isValid = holder?.term === raft.status().term && holder.restores === registry.state.restores
    return isValid ? holder : undefined
  }

  #isReturning(node: string, process: string): boolean {
    return isFailed(this.#parts.registry.state, node) && this.#isLive(node, process)
  }

  /** Whether this is the process that gossip now sees under the name. It publishes the hash of its secret. */
  #isLive(node: string, process: string): boolean {
    const member = this.#parts.member(node)
    return member?.status === 'alive' && member.tags[processTag] === process
  }
}
