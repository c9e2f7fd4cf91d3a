/**
 * A drain of an agent's node in `default` covers its whole host. Each other namespace that has the node keeps
 * a copy, as a field of its own that no request can change. Runs inside log entries. Pure.
 */
import { ruleLevels } from '../../state/rule-levels.ts'
import { isOfAgent } from '../../domain/agent-node.ts'
import { isExternalNode } from '../../state/catalog/agent-nodes.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { RowReader, Rows } from '../../state/schema/rows.ts'
import type { StateView } from '../../state/schema/table.ts'
import type { CatalogLookup } from '../../state/reader.ts'
import { keyOf, type OverrideData, type OverrideRecord } from './record.ts'

type Group = 'node' | 'service' | 'nodeId'

interface Root {
  readonly rows: RowReader<OverrideRecord, never, Group>
  readonly catalog: CatalogLookup
}

interface Namespace extends Pick<StateView, 'catalog' | 'formatLevel'> {
  readonly rows: Rows<OverrideRecord, never, Group>
}

export function copyHostDrain(
  node: string,
  root: Root,
  { rows, catalog, formatLevel }: Namespace,
  index: number,
): void {
  if (root.rows.size + rows.size === 0) return
  const target = { node: catalog.nodeRecord(node)?.name ?? node, serviceId: '', serviceName: '' }
  const isUnrelated = formatLevel >= ruleLevels.agentNodes && isExternalNode(catalog, node, root.catalog)
  const drain = isUnrelated ? undefined : drainOf(node, root, catalog)
  const before: OverrideData = rows.get(keyOf(target)) ?? { ...target, origins: {} }
  const { hostMaintenance, hostIndex: _, ...own } = before
  if (hostMaintenance === drain) return
  if (drain !== undefined) rows.put({ ...own, hostMaintenance: drain, hostIndex: index }, index)
  else if (Object.keys(own.origins).length > 0) rows.put(own, index)
  else rows.delete(keyOf(target), index)
}

/** A returning or renamed agent may reach a namespace before `default`. Then only its ID shows who it is. */
function drainOf(node: string, root: Root, catalog: CatalogLookup): string | undefined {
  const record = catalog.nodeRecord(node)
  if (!record) return undefined
  const isAgent = [root.catalog, catalog].some((each) => each.check(node, serfHealth))
  // An external node that was copied from `default` has the same ID, but belongs to this namespace alone.
  if (!isAgent && !isOfAgent(record)) return undefined
  const byName = isAgent ? root.rows.get(keyOf({ node, serviceId: '', serviceName: '' })) : undefined
  const byId = root.rows.where('nodeId', record.id.toLowerCase()).find(({ serviceId }) => serviceId === '')
  return (byName ?? byId)?.maintenance
}
