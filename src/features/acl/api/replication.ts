/** Reports the status of ACL replication from the primary datacenter. */
import type { ApiReply } from '../../../ports/request.ts'
import type { Call } from '../../../api/call.ts'
import { checkOptions } from '../../../api/reading/registry-context.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { AclContext } from './context.ts'

/** Go's zero time, which means never. */
const never = '0001-01-01T00:00:00Z'
const time = (ms: number | undefined): string => (ms ? new Date(ms).toISOString() : never)

export function readReplication(context: AclContext, call: Call): ApiReply {
  checkOptions(context, call)
  const { replication, primaryDatacenter } = context.acl
  const { policies, roles, tokens } = replication ?? {}
  const tables = Object.entries({ policies, roles, tokens })
  const [failure] = tables
    .flatMap(([kind, table]) => (table?.failure ? { kind, ...table.failure } : []))
    .sort((a, b) => b.atMs - a.atMs)
  return jsonReply({
    Enabled: replication !== undefined,
    Running: policies?.isRunning ?? false,
    SourceDatacenter: replication ? primaryDatacenter : '',
    ReplicationType: tokens ? 'tokens' : policies ? 'policies' : '',
    ReplicatedIndex: policies?.index ?? 0,
    ReplicatedRoleIndex: roles?.index ?? 0,
    ReplicatedTokenIndex: tokens?.index ?? 0,
    LastSuccess: time(Math.max(...tables.map(([, table]) => table?.succeededAtMs ?? 0))),
    LastError: time(failure?.atMs),
    LastErrorMessage: failure ? `${failure.kind}: ${failure.message}` : '',
  })
}
