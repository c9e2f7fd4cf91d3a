/** Tokens and roles refer to policies and roles by id, and responses also contain the names. */
import type { NameOf } from '../json/records.ts'
import type { AccessReader } from '../../../state/access.ts'
import type { Query } from '../../../state/reader.ts'
import { joined } from '../../../api/reading/narrowing.ts'

export const nameOf =
  (access: AccessReader): NameOf =>
  (kind, id) =>
    access.one(kind, id).run().value?.name

/** The same query, but its result also changes when a policy or role is renamed. */
export function withNames<T>(query: Query<T>, access: AccessReader): Query<T> {
  const names = joined('', [access.all('policies'), access.all('roles')], () => undefined)
  return joined(query.key, [query, names], ([value]) => value)
}
