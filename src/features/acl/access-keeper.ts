/**
 * The leader's tasks for access control: it writes the built-in policies, the anonymous token and the token in
 * `acl.tokens.initial_management`, and removes expired tokens.
 */
import { managementPolicyId } from '../../access/built-in.ts'
import { configuredMark, initialDescription, markDeleted, wasDeleted } from '../../access/initial-token.ts'
import { writeMissingBuiltIns } from '../../access/missing-built-ins.ts'
import { tokenWithPolicies } from '../../access/new-token.ts'
import { hasOwnRecords, markOwnRecords } from '../../access/origin.ts'
import { hasCopies } from '../../access/token-policies.ts'
import type { Clock } from '../../base/clock.ts'
import { anonymousAccessorId } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { AclReplication } from '../../ports/acl.ts'
import type { Registry } from '../../ports/registry.ts'
import { Lifetimes, type WallClock } from '../../server/leader/lifetimes.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import type { ConfigWithAcl } from './settings.ts'

interface KeeperParts {
  readonly registry: Pick<Registry, 'state' | 'datacenter' | 'write' | 'hashOf' | 'newId'> & WallClock
  readonly clock: Clock
  readonly log: Logger
  /** Only in a secondary datacenter. */
  readonly replication?: AclReplication | undefined
}

/** The cleanup interval can be long, because expired tokens are rejected anyway. */
const lookEveryMs = 10_000
/** The maximum number of expired tokens that one log entry removes. */
const expiredAtOnce = 256

export function keepAccess(
  parts: KeeperParts,
  config: Pick<ConfigWithAcl, 'acl' | 'primaryDatacenter'>,
): LeaderTask {
  const { registry } = parts
  const isPrimary = config.primaryDatacenter === registry.datacenter
  const lifetimes = new Lifetimes(registry, parts.clock)
  const keepInitialToken = initialTokenKeeper(parts, config.acl.initialManagement?.reveal())
  let sweepAtMs = -Infinity
  return {
    purpose: 'write the built-in policies and tokens, or remove expired tokens',
    topics: registry.state.access.all('policies').topics,
    async run() {
      if (isPrimary) await writeMissingBuiltIns(registry)
      if (isPrimary) await keepInitialToken()
      else await markSecondary(parts)
      await (isPrimary ? markOwnRecords(registry) : unmarkStaleCopies(parts))
      // Each change of a policy starts a pass, and must not pay for reading all tokens.
      if (parts.clock.nowMs() < sweepAtMs) return sweepAtMs - parts.clock.nowMs()
      await removeExpired(parts, lifetimes, isPrimary)
      sweepAtMs = parts.clock.nowMs() + lookEveryMs
      return lookEveryMs
    },
  }
}

/** Without token replication, nothing else may show after a promotion that this datacenter's data was protected. */
async function markSecondary({ registry }: KeeperParts): Promise<void> {
  const { state } = registry
  if (
    state.metadata('acl-secondary') === undefined &&
    state.access.one('policies', managementPolicyId).run().value
  )
    await registry.write({ type: 'set-metadata', key: 'acl-secondary', value: 'yes' })
}

/** Copies that nobody updates must not count as complete when token replication is enabled again; see `hasCopies`. */
async function unmarkStaleCopies({ registry, replication }: KeeperParts): Promise<void> {
  // Copied policies prove that this is not a primary with a mistyped `primary_datacenter`.
  if (!replication || replication.tokens || replication.policies.index === 0) return
  if (!hasCopies(registry.state.access) || hasOwnRecords(registry.state, 'tokens')) return
  await registry.write({ type: 'change-access', set: {}, remove: { tokens: [anonymousAccessorId] } })
}

/** The returned function creates the token unless it exists or was deleted. A restore may remove it at any time. */
function initialTokenKeeper(parts: KeeperParts, secret: string | undefined): () => Promise<void> {
  const { registry, log } = parts
  let isWarned = false
  return async () => {
    if (!secret) return
    const { state } = registry
    const secretHash = registry.hashOf(secret)
    const key = configuredMark(secretHash)
    if (state.metadata(key) === undefined) await registry.write({ type: 'set-metadata', key, value: 'yes' })
    const token = state.access.tokenBySecret(secretHash)
    if (!wasDeleted(state, secretHash)) return token ? undefined : createInitialToken(parts, secret)
    if (isWarned) return
    isWarned = true
    log.warn(
      token
        ? 'the token in acl.tokens.initial_management was deleted but exists again; delete it if a restore brought it back'
        : 'the token in acl.tokens.initial_management was deleted and will not be recreated; remove the setting',
      { ...(token && { token: token.accessorId }) },
    )
  }
}

async function createInitialToken({ registry, log }: KeeperParts, secretId: string): Promise<void> {
  const { access } = registry.state
  const fields = { accessorId: registry.newId(), secretId, description: initialDescription }
  const token = tokenWithPolicies({ ...fields, policies: [managementPolicyId] }, registry)
  // If there was no bootstrap yet, this counts as one, because the cluster then needs no other first token.
  const { result } =
    access.bootstrappedAt === 0
      ? await registry.write({ type: 'bootstrap-access', token, resetIndex: 0 })
      : await registry.write({ type: 'change-access', set: { tokens: [token] }, remove: {} })
  // If a concurrent bootstrap created the first token, the next attempt creates this token.
  if ('refused' in result || !result.done) return
  log.info('created the token in acl.tokens.initial_management', { token: token.accessorId })
}

/** Secondary datacenters remove global tokens only after the primary has done so. */
async function removeExpired(
  { registry, log }: KeeperParts,
  lifetimes: Lifetimes,
  isPrimary: boolean,
): Promise<void> {
  const all = registry.state.access.all('tokens').run().value
  const expired = all.filter(
    (token) =>
      (isPrimary || token.isLocal) &&
      lifetimes.leftMs({ setAt: token.createdAtMs, expiresAt: token.expiresAtMs }, token) <= 0,
  )
  for (let at = 0; at < expired.length; at += expiredAtOnce) {
    const some = expired.slice(at, at + expiredAtOnce)
    await markDeleted(registry, some)
    const tokens = some.map(({ accessorId }) => accessorId)
    await registry.write({ type: 'change-access', set: {}, remove: { tokens } })
  }
  if (expired.length > 0) log.info('removed expired tokens', { tokens: expired.length })
}
