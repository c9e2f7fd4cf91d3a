/** The endpoint from which servers in other datacenters replicate policies, roles and tokens. */
import { failure } from '../../../base/failure.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { AccessRecord } from '../../../state/access.ts'
import type { Query } from '../../../state/reader.ts'
import type { Call } from '../../../api/call.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'

const kinds = ['policies', 'roles', 'tokens'] as const
type Copied = AccessRecord<(typeof kinds)[number]>

/** Well below the size limit for a response between two agents. */
const pageBytes = 4 * 1_048_576

/**
 * Returns the records that changed after `?since=` and the ids of those that were deleted, without local tokens. If
 * `isWhole` is true, all records are included, and others must be deleted. If there is a `next` page, request it with
 * `?after=`.
 */
export function readAclRecords(context: RegistryContext, call: Call): Promise<ApiReply> {
  const kind = kinds.find((each) => each === call.rest)
  if (!kind) throw failure('api.not-found', { reason: `there are no records of kind ${call.rest}` })
  const { access } = context.registry.state
  const [since, after] = ['since', 'after'].map((name) => Number(call.query.first(name) ?? 0)) as [
    number,
    number,
  ]
  const permission = { resource: 'acl', access: kind === 'tokens' ? 'write' : 'read', name: '' } as const
  const query = access.all(kind) as Query<readonly Copied[]>
  return read(context, call, {
    query,
    form: `since ${since} after ${after} `,
    visible: visibleToAll,
    permission: () => permission,
    encode(all) {
      // Indexes can decrease when a snapshot is restored.
      const isKnown = since > 0 && since <= query.run().index
      const removed = isKnown ? access.removedAfter(kind, since) : undefined
      const page = pageOf(all, after || (removed ? since : 0))
      const head = { cluster: context.registry.state.metadata('cluster-id'), isWhole: removed === undefined }
      return Buffer.from(JSON.stringify({ ...head, removed: removed ?? [], ...page }))
    },
  })
}

/** Sorts records by their last change. Records that changed together are on the same page. */
function pageOf(all: readonly Copied[], after: number): { records: readonly Copied[]; next?: number } {
  const isWanted = (record: Copied): boolean =>
    record.modifyIndex > after && !('isLocal' in record && record.isLocal)
  const records: Copied[] = []
  let bytes = 0
  for (const record of all.filter(isWanted).toSorted((a, b) => a.modifyIndex - b.modifyIndex)) {
    const last = records.at(-1)?.modifyIndex
    if (bytes > pageBytes && last !== undefined && last !== record.modifyIndex) return { records, next: last }
    records.push(record)
    bytes += JSON.stringify(record).length
  }
  return { records }
}
