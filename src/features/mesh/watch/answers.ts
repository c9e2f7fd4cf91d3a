/** The queries of the mesh as replicas, and their outcomes as a proxy sees them. */
import { isOutdated } from '../../../follow/copy.ts'
import { defaultRetryMs } from '../../../follow/replica.ts'
import type { SharedQuery, Subscription } from '../../../follow/shared-replicas.ts'
import type { ApiHandler, ApiReply } from '../../../ports/request.ts'
import { keepUnchanged } from './unchanged.ts'

type Options = 'subject' | 'target' | 'variant' | 'checksToken' | 'mayBeAbsent' | 'isPolled'

export interface Query<T> extends Pick<SharedQuery<T>, Options> {
  /** The query may return `ACL not found` for a valid token: another datacenter may lag, and a prepared query has its own token. */
  readonly mayMissToken?: boolean
  /** `ask` sends an additional request with the same token. */
  decode(reply: ApiReply, ask: ApiHandler): T | Promise<T>
}

export type Answer<T> =
  /** The last good value, even while the query fails. `isPartial`: ACLs have hidden parts of it. */
  | { readonly is: 'known'; readonly value: T; readonly isPartial?: boolean }
  /** For at most `timeoutMs` after the query starts, and never again, because other data waits for it. */
  | { readonly is: 'pending' }
  /** `late`: no response arrived in time, or the query has failed after a refusal. The query keeps running in all three cases. */
  | { readonly is: 'late' | 'denied' | 'absent'; readonly problem: string }

/** How long a proxy waits for an upstream before continuing without it. */
export const timeoutMs = 5_000
/** Also the longest time until a revoked token is noticed. */
const waitMs = 60_000
/** A proxy often starts a moment before it is registered. */
const absentRetryMsMax = 500

export function replicaQueryOf<T>(query: Query<T>, token: string | undefined): SharedQuery<T> {
  return {
    ...query,
    token: () => token,
    waitMs,
    timeoutMs: timeoutMs,
    // Without a failover target, the last known instances in a lost datacenter are better than none.
    needsDatacenter: true,
    // Data that a proxy never had, or may not read, is reported among the proxy's problems instead.
    isReported: isOutdated,
    retryMs: (failures, { is }) =>
      Math.min(defaultRetryMs(failures), is === 'absent' ? absentRetryMsMax : Infinity),
    decode: async (reply, ask, last) => keepUnchanged(last, await query.decode(reply, ask)),
  }
}

export function answerOf<T>(
  { subject }: Query<T>,
  { outcome, isOverdue }: Subscription<T>['replica'],
): Answer<T> {
  if (outcome.is === 'known') return outcome
  if (outcome.is === 'unknown' && outcome.last) return outcome.last
  if (outcome.is === 'unknown' && !isOverdue) return { is: 'pending' }
  const problem = `cannot read ${subject}: ${outcome.error?.message ?? 'no answer'}`
  return { is: outcome.is === 'unknown' ? 'late' : outcome.is, problem }
}
