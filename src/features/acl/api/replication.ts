/** The progress of copying policies, roles and tokens from the primary datacenter. */
import type { ApiReply } from '../../../ports/request.ts'
import type { Call } from '../../../api/call.ts'
import { checkOptions } from '../../../api/reading/registry-context.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { AclContext } from './context.ts'

/** Go's zero time, which means never. */
const never = '0001-01-01T00:00:00Z'
const time = (ms: number | undefined): string => (ms === undefined ? never : new Date(ms).toISOString())

export function readReplication(context: AclContext, call: Call): ApiReply {
  checkOptions(context, call)
  const status = context.acl.replication?.()
  return jsonReply({
    Enabled: status !== undefined,
    Running: status?.isRunning ?? false,
    SourceDatacenter: status?.source ?? '',
    ReplicationType: status?.kind ?? '',
    ReplicatedIndex: status?.policiesIndex ?? 0,
    ReplicatedRoleIndex: status?.rolesIndex ?? 0,
    ReplicatedTokenIndex: status?.tokensIndex ?? 0,
    LastSuccess: time(status?.succeededAtMs),
    LastError: time(status?.failedAtMs),
    LastErrorMessage: status?.error ?? '',
  })
}
