/** The replicated records of protection. Names of services and nodes are in lower case. */
import { field, record, stamps } from '../../records/record.ts'
import { choice, count, real, text, type TypeOf } from '../../records/types.ts'
import type { TableRef } from '../../state/index.ts'

const policy = record({
  threshold: field('Threshold', real),
  /** For how long a failed instance counts as recently passing. */
  windowMs: field('WindowMs', count),
  /** The longest protection, and the pause after one that lasted so long. */
  durationMs: field('DurationMs', count),
})
export type Policy = TypeOf<typeof policy>

/** One for each service that asks for protection. */
export const protectionRecord = record({
  service: field('Service', text),
  policy: field('Policy', policy),
  /** `starting` protects like `active`, but the leader has not added the time yet. */
  phase: field('Phase', choice('ready', 'starting', 'active', 'paused')),
  /** The leader's time at which `active` or `paused` began, and otherwise 0. */
  sinceMs: field('SinceMs', count),
  /** The number of its recent instances that pass, and of those that do not. */
  passing: field('Passing', count),
  failed: field('Failed', count),
  ...stamps,
})
export type Protection = TypeOf<typeof protectionRecord>

/** One for each instance of these services that passes, or passed recently. */
export const recentRecord = record({
  service: field('Service', text),
  node: field('Node', text),
  id: field('ServiceID', text),
  /** The address and port at which it passed. */
  endpoint: field('Endpoint', text),
  /** The index of the entry in which it failed, or 0 while it passes. */
  failedAt: field('FailedAt', count),
  ...stamps,
})
export type RecentInstance = TypeOf<typeof recentRecord>

export const protections: TableRef<Protection, never, 'health'> = { name: 'protection' }

/** Both groups are by service, and `failed` has only the instances that do not pass. */
export const recentInstances: TableRef<RecentInstance, never, 'service' | 'failed'> = {
  name: 'recent instance',
}

export const keyOf = ({ service, node, id }: Pick<RecentInstance, 'service' | 'node' | 'id'>): string =>
  JSON.stringify([service, node, id])

export const isProtecting = ({ phase }: Pick<Protection, 'phase'>): boolean =>
  phase === 'starting' || phase === 'active'

export const isBelowThreshold = ({ passing, failed, policy }: Protection): boolean =>
  failed > 0 && passing / (passing + failed) < policy.threshold
