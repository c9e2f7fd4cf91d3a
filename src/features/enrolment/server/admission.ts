/** Whether a host may enrol or renew. Pure. */
import type { RowReader } from '../../../state/schema/rows.ts'
import type { Unstamped } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Application, Declined } from '../exchange.ts'
import type { HostRow, InvitationRow } from '../tables.ts'

/** What the caller has proven. */
export interface Applicant extends Pick<Application, 'name' | 'nodeId'> {
  readonly key: string
  /** The invitation whose secret it has. */
  readonly invitation: InvitationRow | undefined
  /** The invitation with which this key has enrolled before. */
  readonly former: InvitationRow | undefined
}

export interface Surroundings {
  readonly hosts: Pick<RowReader<HostRow, 'name' | 'nodeId', 'removed'>, 'get' | 'find' | 'where'>
  readonly nowMs: number
  /** What else has this name. The leader is about to take a `former agent` out of the catalog. */
  holderOf(name: string): 'server' | 'node' | 'former agent' | undefined
  isGone(host: HostRow): boolean
}

export type Verdict =
  | Declined
  | { readonly kind: 'known'; readonly host: HostRow }
  | {
      readonly kind: 'admit'
      readonly invitation: InvitationRow
      readonly consumes: boolean
      readonly replaces: HostRow | undefined
    }

export function statusOf(
  invitation: Unstamped<InvitationRow>,
  nowMs: number,
): 'valid' | 'expired' | 'used-up' | 'revoked' {
  const { isRevoked, uses, used, expiresAt = Infinity } = invitation
  if (isRevoked) return 'revoked'
  if (uses > 0 && used >= uses) return 'used-up'
  return expiresAt <= nowMs ? 'expired' : 'valid'
}

const createAnother = 'create another with "proconsul invite create"'
const refused = (reason: string): Declined => ({ kind: 'refused', reason })

export function judge(applicant: Applicant, around: Surroundings): Verdict {
  const { name, nodeId, former, invitation } = applicant
  const host = around.hosts.get(applicant.key)
  if (host?.removedAt) return { kind: 'removed', reason: `${host.name} was removed from the cluster` }
  if (host)
    return host.name === name && host.nodeId === nodeId
      ? { kind: 'known', host }
      : refused(
          `this host's key is enrolled as ${host.name}, node ID ${host.nodeId}; empty its data directory, and enrol again`,
        )
  if (former?.isEphemeral && !former.isRevoked)
    return judgeName(applicant, { invitation: former, consumes: false }, around)
  if (!invitation)
    return {
      kind: 'unknown',
      reason: `the servers know neither this host nor its invitation; ${createAnother}`,
    }
  const { id, node, nodePrefix } = invitation
  const status = statusOf(invitation, around.nowMs)
  if (status !== 'valid') return refused(`invitation ${id} is ${status.replace('-', ' ')}; ${createAnother}`)
  if (node ? foldCase(node) !== foldCase(name) : !foldCase(name).startsWith(foldCase(nodePrefix)))
    return refused(
      `invitation ${id} is for ${node || `${nodePrefix}…`}, not for ${name}; set -node, or ${createAnother}`,
    )
  // A service manager restarts a removed agent at once, with the same settings.
  if (
    around.hosts
      .where('removed', foldCase(name))
      .some((each) => each.nodeId === nodeId && each.invitation === id)
  )
    return refused(`${name} was removed, and cannot return with invitation ${id}; ${createAnother}`)
  return judgeName(applicant, { invitation, consumes: true }, around)
}

function judgeName(
  { name, nodeId }: Applicant,
  right: { readonly invitation: InvitationRow; readonly consumes: boolean },
  around: Surroundings,
): Verdict {
  const { invitation } = right
  const [replaces, twin] = [around.hosts.find('name', foldCase(name)), around.hosts.find('nodeId', nodeId)]
  const holder = around.holderOf(name)
  if (holder === 'server') return refused(`${name} is the name of a server; choose another with -node`)
  if (twin && twin !== replaces)
    return refused(
      `${twin.name} has the same node ID, ${nodeId}; delete node-id in this host's data directory, or run "proconsul host remove ${twin.name}"`,
    )
  const admit: Verdict = { kind: 'admit', ...right, replaces }
  if ((invitation.node && right.consumes) || (!replaces && !holder)) return admit
  if (replaces?.invitation === invitation.id && invitation.isEphemeral)
    return around.isGone(replaces)
      ? admit
      : { kind: 'later', reason: `another host named ${name} is still alive` }
  if (!replaces && holder === 'former agent')
    return { kind: 'later', reason: `the catalog still has a former node named ${name}` }
  const free = replaces ? `run "proconsul host remove ${name}"` : 'deregister that node'
  return refused(
    `the name ${name} is taken; choose another with -node, ${free}, or replace it with "proconsul invite create -node=${name}"`,
  )
}
