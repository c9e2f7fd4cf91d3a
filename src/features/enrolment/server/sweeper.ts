/** The leader's task that forgets ephemeral hosts, old removals, ended invitations, and tokens without a host. */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../base/condition.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { metadataTopic } from '../../../state/index.ts'
import type { Change, HostRow, InvitationRow } from '../tables.ts'
import { statusOf } from './admission.ts'
import type { Ledger } from './ledger.ts'
import { memberOf } from './listed-members.ts'
import { isAgentToken } from './tokens.ts'

const sweepEveryMs = 60_000
const forgetHostMs = 3_600_000
const weekMs = 7 * 24 * 3_600_000
const rememberRemovalMs = 30 * 24 * 3_600_000

interface SweeperParts {
  readonly registry: Pick<Registry, 'state' | 'nowMs' | 'isClockTrusted'>
  readonly ledger: Ledger
  readonly pool: Pick<GossipPool, 'member' | 'forceLeave'>
  readonly clock: Clock
}

/** Its forgotten hosts can still return. */
const takesReturns = (invitation: InvitationRow | undefined): boolean =>
  !!invitation?.isEphemeral && !invitation.isRevoked

/** Infinity while an invitation is of any use. */
export const endOf = (invitation: InvitationRow): number =>
  takesReturns(invitation)
    ? Infinity
    : Math.min(invitation.closedAt ?? Infinity, invitation.expiresAt ?? Infinity)

export function sweep(parts: SweeperParts): LeaderTask {
  const { ledger, pool, clock } = parts
  /** By host key. A new leader begins anew, so only time with a quorum counts. */
  let absentSinceMs = new Map<string, number>()
  return {
    purpose: 'forget hosts and invitations',
    // A restore can bring back the tokens of forgotten hosts.
    topics: [metadataTopic],
    async run() {
      const absent = ledger.hosts
        .all()
        .filter((host) => host.isEphemeral && !host.removedAt && memberOf(host, pool)?.status !== 'alive')
      const idOf = ({ key, createIndex }: HostRow): string => `${key} ${createIndex}`
      absentSinceMs = new Map(
        absent.map((host) => [idOf(host), absentSinceMs.get(idOf(host)) ?? clock.nowMs()]),
      )
      const isGone = (host: HostRow): boolean =>
        clock.nowMs() - (absentSinceMs.get(idOf(host)) ?? Infinity) >= forgetHostMs
      if (leftovers(parts, isGone)) await ledger.change(() => leftovers(parts, isGone))
      for (const host of absent.filter(isGone))
        if (memberOf(host, pool)) void pool.forceLeave(host.name, true).catch(() => {})
      return sweepEveryMs
    },
  }
}

function leftovers(
  { registry, ledger }: SweeperParts,
  isGone: (host: HostRow) => boolean,
): Change | undefined {
  if (!ledger.security) return undefined
  const nowMs = registry.isClockTrusted() ? registry.nowMs() : -Infinity
  const isOver = (host: HostRow): boolean =>
    host.removedAt
      ? host.removedAt + rememberRemovalMs < nowMs && !takesReturns(ledger.invitations.get(host.invitation))
      : isGone(host)
  const hosts = ledger.hosts
    .all()
    .filter(isOver)
    .map(({ key }) => key)
  const invitations = ledger.invitations
    .all()
    .filter((each) => endOf(each) + weekMs < nowMs)
    .map(({ id }) => id)
  const staying = ledger.hosts.all().filter((host) => !host.removedAt && !isOver(host))
  const inUse = new Set([ledger.security.serverToken, ...staying.map(({ token }) => token)])
  const tokens = registry.state.access
    .all('tokens')
    .run()
    .value.filter((token) => isAgentToken(token) && !token.expiresAtMs && !inUse.has(token.accessorId))
    .map(({ accessorId }) => accessorId)
  if (hosts.length + invitations.length + tokens.length === 0) return undefined
  return {
    hosts: { remove: hosts },
    invitations: { remove: invitations },
    access: { set: {}, remove: { tokens } },
  }
}

/** Only for invitations that were meant to last, as a fleet's is. */
export function expiringInvitations(all: readonly InvitationRow[], nowMs: number): readonly Condition[] {
  const isEnding = ({ createdAt = 0, expiresAt = Infinity }: InvitationRow): boolean =>
    expiresAt - createdAt > weekMs && expiresAt - nowMs <= weekMs
  const ending = all.filter((each) => isEnding(each) && statusOf(each, nowMs) === 'valid')
  if (ending.length === 0) return []
  const dates = ending
    .slice(0, 10)
    .map(({ id, expiresAt = 0 }) => `invitation ${id} expires at ${new Date(expiresAt).toISOString()}`)
  const remedy = 'new hosts will be refused, so give them another from "proconsul invite create"'
  return [{ code: 'invite-expiring', message: `${dates.join(', ')}; ${remedy}` }]
}
