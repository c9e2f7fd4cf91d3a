/** An entry applies to a service in every spelling, but policies tell `db` from `DB`. */
import type { Rights } from '../../../api/rights.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { EntryId } from './entry.ts'
import { writePermission } from './rights.ts'
import { entriesOf } from './table.ts'

/** Throws unless the caller may write a new entry for each registered service that it would apply to. */
export function requireAllSpellings(state: StateReader, rights: Rights, id: EntryId): void {
  const { resource, access, name } = writePermission(id)
  // An existing entry only takes writes in its own spelling.
  if (!rights.authorizer || resource === 'mesh' || entriesOf(state).get(id.kind, name)) return
  const instances = state.instances(name).run().value
  for (const spelling of new Set(instances.map(({ service }) => service.name)))
    rights.require(resource, access, spelling)
}
