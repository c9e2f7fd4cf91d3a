/** Who may read and write an entry. Pure. */
import type { Visibility } from '../../../api/reading/visibility.ts'
import type { Rights } from '../../../api/rights.ts'
import { filterInSteps } from '../../../base/steps.ts'
import type { Authorizer, Permission } from '../../../ports/access.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { ConfigEntry, EntryData, EntryId, EntryKind } from './entry.ts'
import { isApiGatewayKind } from './kinds/api-gateway.ts'
import { entriesOf } from './table.ts'

/** Undefined if everyone may read the entry, because every proxy needs it. */
export function readPermission({ kind, name }: EntryId): Permission | undefined {
  if (kind === 'proxy-defaults' || kind === 'mesh') return undefined
  if (kind === 'exported-services' || (isApiGatewayKind(kind) && kind !== 'api-gateway'))
    return { resource: 'mesh', access: 'read', name: '' }
  return { resource: kind === 'service-intentions' ? 'intention' : 'service', access: 'read', name }
}

/** The permission to write the entry, which is also sufficient to delete it. */
export function writePermission({ kind, name }: EntryId): Permission {
  if (kind === 'service-intentions') return { resource: 'intention', access: 'write', name }
  if (kind.startsWith('service-')) return { resource: 'service', access: 'write', name }
  return { resource: 'mesh', access: 'write', name: '' }
}

/** Routing traffic to other services also requires permission to discover them. */
export function putPermissions(entry: EntryData): readonly Permission[] {
  const others = new Set(destinationsOf(entry).map((destination) => destination?.service || entry.name))
  others.delete(entry.name)
  return [
    writePermission(entry),
    ...[...others].map((name) => ({ resource: 'service', access: 'read', name }) as const),
  ]
}

/**
 * An entry applies to a service in any letter case, but policies distinguish `db` from `DB`. So a new entry needs permission
 * for each spelling.
 */
export function requireAllSpellings(state: StateReader, rights: Rights, id: EntryId): void {
  const { resource, access, name } = writePermission(id)
  // An existing entry only accepts writes that use its own spelling.
  if (!rights.authorizer || resource === 'mesh' || entriesOf(state).get(id.kind, name)) return
  const instances = state.instances(name).run().value
  for (const spelling of new Set(instances.map(({ service }) => service.name)))
    rights.require(resource, access, spelling)
}

function destinationsOf(entry: EntryData): readonly ({ readonly service: string } | undefined)[] {
  if (entry.kind === 'service-router') return entry.routes.map(({ destination }) => destination)
  if (entry.kind === 'service-splitter') return entry.splits
  if (entry.kind !== 'service-resolver') return []
  return [
    entry.redirect,
    ...Object.values(entry.failover).flatMap((failover) => [failover, ...failover.targets]),
  ]
}

export function seesEntry(authorizer: Authorizer, id: EntryId): boolean {
  const needed = readPermission(id)
  return !needed || authorizer.allows(needed.resource, needed.access, needed.name)
}

export function visibleEntries(kinds: readonly EntryKind[]): Visibility<readonly ConfigEntry[]> {
  const needed = kinds.flatMap((kind) => readPermission({ kind, name: '' }) ?? [])
  return {
    isOpenTo: (authorizer) =>
      needed.every(({ resource, access }) => authorizer.allowsAllBelow(resource, access, '')),
    partFor: (all, authorizer) => filterInSteps(all, (entry) => seesEntry(authorizer, entry)),
  }
}
