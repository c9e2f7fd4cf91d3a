/** The endpoint from which the leaders of other datacenters replicate config entries. */
import type { Call } from '../../../api/call.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import type { Rights } from '../../../api/rights.ts'
import { encodeJson } from '../../../consul-json/encode.ts'
import { inPieces } from '../../../follow/replication.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { Page } from '../../../ports/replication.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { foldCase } from '../../../state/topics.ts'
import { entryJson, entryKinds, entryLabel, type ConfigEntry } from '../entries/entry.ts'
import { hidingKeys, writesKeys } from '../entries/keys.ts'
import { visibleEntries } from '../entries/rights.ts'
import { entryTable } from '../entries/table.ts'

/** The size limit for a page and for a log entry. A batch fits into one, so other datacenters also apply it atomically. */
export const pageBytes = 8 * 1_048_576

export interface EntryPage extends Omit<Page<never>, 'rows'> {
  readonly entries: readonly Readonly<Record<string, unknown>>[]
}

/**
 * Returns the entries that were changed or deleted after `?since=`. The caller sees all entries or
 * gets an error, so replication never mistakes a hidden entry for a deleted one.
 */
export function readChanges(context: RegistryContext, call: Call): Promise<ApiReply> {
  const table = context.registry.state.table(entryTable)
  const query = table.all()
  const [since, after] = [Number(call.query.first('since')) || 0, call.query.first('after') ?? '']
  return read(context, call, {
    query,
    form: `changes ${since} ${after}`,
    visible: hidingKeys(visibleToAll, copiesKeys),
    // A token with this permission could grant itself all others. The ACL replication token has it.
    permission: ({ value }) =>
      value.length === 0 || seesAll(call.rights) ? undefined : { resource: 'acl', access: 'write', name: '' },
    encode(all) {
      // Indexes can decrease when a snapshot is restored. Reading an empty table needs no permission, so the
      // response must not name deleted entries.
      const isPartial = all.length > 0 && since > 0 && since <= query.run().index
      const removed = isPartial ? table.removedAfter(since) : undefined
      const wanted = all.filter(
        (entry) => (!removed || entry.modifyIndex > since) && (after === '' || keyOf(entry) > after),
      )
      const [entries = []] = inPieces(wanted, pageBytes)
      const last = entries.length < wanted.length ? entries.at(-1) : undefined
      const page = { isWhole: !removed, entries: entries.map(entryJson), removed: removed ?? [] }
      // A table that was never written has the same index as a name that never existed. That index grows as tombstones are reaped.
      const isBlank = all.length === 0 && query.run().index === table.get('').run().index
      const cluster = context.registry.state.metadata('cluster-id')
      return encodeJson({
        ...page,
        ...(cluster && { cluster }),
        ...(isBlank && { isBlank }),
        ...(last && { next: keyOf(last) }),
      } satisfies EntryPage)
    },
  })
}

const seesAll = ({ authorizer }: Rights): boolean =>
  !authorizer ||
  (authorizer.isTrial ? copiesInTrial(authorizer) : visibleEntries(entryKinds).isOpenTo(authorizer))
/** Always true. The second check records a denial while there is no replication token. */
const copiesInTrial = (authorizer: Authorizer): boolean =>
  authorizer.allows('acl', 'write', '') || authorizer.allows('mesh', 'read', '')
const copiesKeys = (authorizer: Authorizer): boolean =>
  writesKeys(authorizer) || authorizer.allowsAllBelow('acl', 'write', '')
export const keyOf = (entry: ConfigEntry): string => foldCase(entryLabel(entry))
