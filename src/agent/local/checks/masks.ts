/**
 * A result from before the agent started may be wrong. While it is unconfirmed, its check is published as critical. The mask changes nothing
 * else: counters, timers and aliases see the result behind it. Pure.
 */
import { formatDurationMs } from '../../../base/duration.ts'
import type { CheckData } from '../../../state/records.ts'
import type { HeldCheck } from './held-check.ts'

/** A check with a longer TTL is not treated as a heartbeat, since its next report may be hours away. */
const heartbeatMsMax = 300_000

/** A running agent proves that its host is up, so node checks need no confirmation. */
export function needsConfirmation({ data, action }: HeldCheck): boolean {
  return (
    data.serviceId !== '' && action !== undefined && !(action.kind === 'ttl' && action.ttlMs > heartbeatMsMax)
  )
}

/** Without output, the history counts the check as starting, for at least its interval. */
export function masked(result: CheckData, { action }: HeldCheck): CheckData {
  if (result.status === 'critical') return result
  const isHeartbeat = action?.kind === 'ttl' && action.ttlMs <= heartbeatMsMax
  return {
    ...result,
    status: 'critical',
    output: '',
    ...(isHeartbeat && { interval: formatDurationMs(action.ttlMs) }),
  }
}

export interface LocalAlias {
  readonly id: string
  readonly serviceId: string
  /** The ID of the service that it follows. */
  readonly target: string
}

/** The IDs of the aliases that follow one of these services, directly or through others. */
export function aliasesOf(serviceIds: Iterable<string>, aliases: Iterable<LocalAlias>): ReadonlySet<string> {
  const byTarget = Map.groupBy(aliases, ({ target }) => target)
  const [reached, found] = [new Set(serviceIds), new Set<string>()]
  for (const target of reached) {
    for (const { id, serviceId } of byTarget.get(target) ?? []) {
      found.add(id)
      reached.add(serviceId)
    }
  }
  return found
}
