/** The leader's task that forgets ephemeral hosts, old removals, ended invitations, and tokens without a host. */
import type { Condition } from '../../../domain/condition.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { metadataTopic } from '../../../state/index.ts'
import type { Change, HostRow, InvitationRow } from '../tables.ts'
import { statusOf, takesReturns } from './admission.ts'
import { memberOf } from './listed-members.ts'
import type { Parts } from './parts.ts'
import { agentTokens } from './tokens.ts'

const sweepEveryMs = 60_000
const forgetHostMs = 3_600_000
const weekMs = 7 * 24 * 3_600_000
const rememberRemovalMs = 30 * 24 * 3_600_000

/** Infinity while an invitation is of any use. */
export const endOf = (invitation: InvitationRow): number =>
  takesReturns(invitation)
    ? Infinity
    : Math.min(invitation.closedAt ?? Infinity, invitation.expiresAt ?? Infinity)

export function sweep(parts: Parts): LeaderTask {
  const { ledger, pool, clock } = parts
  /** A new leader begins anew, so only time with a quorum counts. A host that returns gets a new row. */
  const absentSinceMs = new WeakMap<HostRow, number>()
  /** One time for a whole pass. A host whose hour ends during the write would lose its row, but stay a member. */
  let passMs = 0
  const isGone = (host: HostRow): boolean => {
    if (!host.isEphemeral || memberOf(host, pool)?.status === 'alive') absentSinceMs.delete(host)
    else if (!absentSinceMs.has(host)) absentSinceMs.set(host, passMs)
    return passMs - (absentSinceMs.get(host) ?? Infinity) >= forgetHostMs
  }
  return {
    purpose: 'forget hosts and invitations',
    // A restore can bring back the tokens of forgotten hosts.
    topics: [metadataTopic],
    async run() {
      passMs = clock.nowMs()
      const gone = ledger.hosts.all().filter((host) => isGone(host) && memberOf(host, pool))
      if (ledger.security && leftovers(parts, isGone)) await ledger.change(() => leftovers(parts, isGone))
      for (const { name } of gone) void pool.forceLeave(name, true).catch(() => {})
      return sweepEveryMs
    },
  }
}

function leftovers({ registry, ledger }: Parts, isGone: (host: HostRow) => boolean): Change | undefined {
  const nowMs = registry.isClockTrusted() ? registry.nowMs() : -Infinity
  // A removed host must not return as a forgotten one.
  const isOver = (host: HostRow): boolean =>
    host.removedAt
      ? host.removedAt + rememberRemovalMs < nowMs && !takesReturns(ledger.invitations.get(host.invitation))
      : isGone(host)
  const hosts = ledger.hosts.all().flatMap((host) => (isOver(host) ? host.key : []))
  const invitations = ledger.invitations.all().flatMap((row) => (endOf(row) + weekMs < nowMs ? row.id : []))
  const staying = ledger.hosts.all().filter((host) => !host.removedAt && !isOver(host))
  const inUse = new Set([ledger.founded.serverToken, ...staying.map(({ token }) => token)])
  const lasting = agentTokens(registry).filter(({ expiresAtMs }) => !expiresAtMs)
  const tokens = lasting.map(({ accessorId }) => accessorId).filter((id) => !inUse.has(id))
  return hosts.length + invitations.length + tokens.length > 0
    ? { remove: { hosts, invitations, tokens } }
    : undefined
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
