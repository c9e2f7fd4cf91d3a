/** The entries that a node's agent has written are its own. Writes of others keep that mark. */
import type { ClaimEntriesCommand, CommandResult, RegisterCommand } from '../commands/command.ts'
import type { CatalogLookup } from '../reader.ts'
import type { Catalog } from './catalog.ts'

const owned = <T extends object>(data: T): T => ({ ...data, isOwned: true })

/** The records that a registration stores in this state. */
export function resolved(command: RegisterCommand, catalog: CatalogLookup): RegisterCommand {
  if (!command.byAgent) return command
  const { service, checks } = command.byAgent === 'keep-tags' ? withStoredTags(command, catalog) : command
  return { ...command, service: service && owned(service), checks: checks.map(owned) }
}

/** Another service with the same ID keeps its tags to itself. */
export function withStoredTags(command: RegisterCommand, catalog: CatalogLookup): RegisterCommand {
  const { node, service } = command
  const stored = service && catalog.service(node.name, service.id)
  return stored && stored.name === service.name
    ? { ...command, service: { ...service, tags: stored.tags } }
    : command
}

export function claimEntries(catalog: Catalog, command: ClaimEntriesCommand, index: number): CommandResult {
  const node = catalog.nodeRecord(command.node)
  if (!node) return { done: false }
  const onNode = { type: 'register', node, skipNodeUpdate: true } as const
  for (const service of command.serviceIds.flatMap((id) => catalog.service(node.name, id) ?? []))
    catalog.register({ ...onNode, service: owned(service), checks: [] }, index)
  const checks = command.checkIds.flatMap((id) => catalog.check(node.name, id) ?? []).map(owned)
  return catalog.register({ ...onNode, service: undefined, checks }, index)
}
