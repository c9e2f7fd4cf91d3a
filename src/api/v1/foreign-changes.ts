/** Detects that a client has replaced or removed a node's entries, so that the leader can notify that node's agent. */
import type { Registry } from '../../ports/registry.ts'
import type { StateReader } from '../../state/reader.ts'

/** Without an ID, the node itself. */
export interface NodeEntry {
  readonly node: string
  readonly serviceId?: string
  readonly checkId?: string
}

/** Entries that a write adds stay until the agent's next periodic sync, even if a client keeps repeating the write. */
export async function notingChanges<T>(
  registry: Pick<Registry, 'state' | 'noteForeignChange'>,
  entries: readonly NodeEntry[],
  write: () => Promise<T>,
): Promise<T> {
  const before = entries.map((entry) => recordOf(registry.state, entry))
  const result = await write()
  for (const [at, entry] of entries.entries())
    if (before[at] && before[at] !== recordOf(registry.state, entry)) registry.noteForeignChange(entry.node)
  return result
}

/** A record stays the same object until it changes. */
function recordOf({ catalog }: StateReader, { node, serviceId, checkId }: NodeEntry): object | undefined {
  if (serviceId) return catalog.service(node, serviceId)
  return checkId ? catalog.check(node, checkId) : catalog.nodeRecord(node)
}
