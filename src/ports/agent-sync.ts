/**
 * What an agent and the leader exchange besides registrations. See "The sync" in src/agent/local/DESIGN.md.
 */
import { urlOf } from '../../sdk/src/transport/request.ts'
import type { Ending } from '../domain/ending.ts'

export const ticketPath = '/v1/internal/sync/ticket'
export const inventoryPath = '/v1/internal/sync/inventory'

/** The two reads of a sync. `?registered` leaves out operators' overrides, which the agent would otherwise try to undo. */
export function readTargetsOf(node: string): readonly [services: string, checks: string] {
  const parts = { path: { node }, query: { registered: true } }
  return [urlOf('GET /v1/catalog/node-services/{node}', parts), urlOf('GET /v1/health/node/{node}', parts)]
}

/** On the writes of a sync. External clients can set neither. */
export const ticketHeader = 'x-proconsul-ticket'
export const keepTagsHeader = 'x-proconsul-keep-tags'
/** On all requests of a sync outside `default`, where it gives rights. External clients cannot set it. */
export const syncHeader = 'x-proconsul-sync'
/** On requests for a ticket: the secret of the agent's process. */
export const processHeader = 'x-proconsul-process'
/**
 * On the reply to a sync's read in `default`: the other namespaces that have the node. A restore can add one that
 * the agent has given up, and an idle agent fetches no ticket that would tell it.
 */
export const listedInHeader = 'X-Proconsul-Listed-In'

/** Whether a node's instances receive traffic. `failed`: at least some wait for a confirmation. `unlisted`: the catalog has none. */
export type NodeStanding = 'serving' | 'failed' | 'unlisted'

export interface TicketRequest {
  readonly node: string
  readonly nodeId: string
  readonly processSecret: string
  /** The agent has just started, and this is its first ticket. */
  readonly isStart?: boolean
}

export interface IssuedTicket {
  readonly ticket: string
  readonly standing: NodeStanding
  /** The node's entries were written under another node ID. */
  readonly isReplaced?: boolean
  /** On a ticket of `default`: the other namespaces that have the node. A wiped agent has forgotten them. */
  readonly namespaces?: readonly string[]
}

/** Everything that an agent has, including what the catalog has refused. */
export interface Inventory {
  readonly serviceIds: readonly string[]
  readonly checkIds: readonly string[]
  /** The services that this process has yet to sync. After a return, they stay out of service. */
  readonly unconfirmedIds?: readonly string[]
  /** The agent has started with an empty data directory. */
  readonly hasLostData: boolean
}

export interface InventoryResult {
  /** An inventory uses up its ticket, or a late copy would remove newer entries. */
  readonly ticket: string
  readonly hasRemoved: boolean
}

export const wiped: Ending = { cause: 'failing', output: 'its agent came back without its data directory' }

/** Leader only. `mayWriteNode` is called only if the agent's secret is not enough. */
export interface AgentSync {
  /**
   * Voids the node's last ticket, and resolves when all writes with it are applied. Undefined if the caller
   * may have none.
   */
  issueTicket(request: TicketRequest, mayWriteNode: () => boolean): Promise<IssuedTicket | undefined>
  /** Adds the node of a host that has joined in a storm now, for a write that needs it. */
  addWaitingNode(node: string): Promise<void> | undefined
  /** Throws `sync.ticket-void`. */
  requireTicket(node: string, ticket: string): void
  takeInventory(
    node: string,
    ticket: string,
    inventory: Inventory,
    mayWriteNode: () => boolean,
  ): Promise<InventoryResult>
}
