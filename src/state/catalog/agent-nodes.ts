/**
 * Decides whether a node in a catalog belongs to the agent of that name. Pure.
 *
 * The name alone proves nothing. Prod may have an external node `mysql`, while dev runs a host `mysql`. If
 * that host took prod's node for its own, it would give it dev's address, and remove its services as leftovers.
 */
import { isOfAgent } from '../../domain/agent-node.ts'
import type { CatalogLookup } from '../reader.ts'
import type { NodeData } from '../records.ts'
import { serfHealth } from './serf-health.ts'

type Nodes = Pick<CatalogLookup, 'nodeRecord' | 'check'>
export type AgentIdentity = Pick<NodeData, 'id' | 'address'>

/** `agent` is undefined if only its name is known. */
export function isAgentsNode(catalog: Nodes, name: string, agent: AgentIdentity | undefined): boolean {
  const node = catalog.nodeRecord(name)
  if (!node) return false
  // The leader follows this node in gossip. That also holds for a wiped host, which returns with another ID.
  if (catalog.check(name, serfHealth)) return true
  // The agent writes its node one commit before the leader adds that check. A script may have copied an
  // agent's metadata to an external node, so the ID or the address must fit too.
  if (!isOfAgent(node) || node.id === '') return false
  return !agent || node.id === agent.id || node.address === agent.address
}

/** For code that cannot ask gossip. `root` is the catalog of `default`, which has every agent. */
export const agentIn = (root: Nodes, name: string): AgentIdentity | undefined =>
  root.check(name, serfHealth) && root.nodeRecord(name)

/** Whether the catalog has a node of this name that is unrelated to any agent. */
export const isExternalNode = (catalog: Nodes, name: string, root: Nodes): boolean =>
  catalog.nodeRecord(name) !== undefined && !isAgentsNode(catalog, name, agentIn(root, name))

/** The names of those namespaces in which this agent has a node. */
export function namespacesOfAgent(
  catalogs: Iterable<readonly [namespace: string, catalog: Nodes]>,
  name: string,
  agent: AgentIdentity | undefined,
): readonly string[] {
  return [...catalogs].flatMap(([namespace, catalog]) =>
    isAgentsNode(catalog, name, agent) ? namespace : [],
  )
}
