/** Whether a host may enrol or renew. Pure. */
import type { Unstamped } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Application, Declined } from '../exchange.ts'
import type { HostRow, Hosts, InvitationRow } from '../tables.ts'

/** What the caller has proven. */
export interface Applicant extends Pick<Application, 'name' | 'nodeId'> {
  readonly key: string
  /** The invitation whose secret it has. */
  readonly invitation: InvitationRow | undefined
  /** The invitation with which this key has enrolled before. */
  readonly former: InvitationRow | undefined
}

/** What else has a name. The leader is about to take a `former agent` out of the catalog. */
export type Holder = 'server' | 'node' | 'former agent' | undefined

export interface Surroundings {
  readonly hosts: Pick<Hosts, 'get' | 'find' | 'where'>
  readonly nowMs: number
  holder(): Holder
  /** The name of the catalog's node with the applicant's ID. Registering that ID would replace it. */
  readonly twin: string | undefined
  isGone(host: HostRow): boolean
}

export type Verdict =
  | Declined
  | { readonly kind: 'known'; readonly host: HostRow }
  | {
      readonly kind: 'admit'
      readonly host: Omit<Unstamped<HostRow>, 'token' | 'clusterKey'>
      readonly invitation: InvitationRow
      readonly consumes: boolean
      readonly replaces: HostRow | undefined
    }

type Status = 'valid' | 'expired' | 'used-up' | 'revoked'

export function statusOf(invitation: Unstamped<InvitationRow>, nowMs: number): Status {
  const { isRevoked, uses, used, expiresAt = Infinity } = invitation
  if (isRevoked) return 'revoked'
  if (uses > 0 && used >= uses) return 'used-up'
  return expiresAt <= nowMs ? 'expired' : 'valid'
}

const another = 'create another with "proconsul invite create"'

export const refused = (reason: string): Declined => ({ kind: 'refused', reason })
export const later = (reason: string): Declined => ({ kind: 'later', reason })

/** Its forgotten hosts can return, also after it has expired. */
export const takesReturns = (invitation: InvitationRow | undefined): boolean =>
  !!invitation?.isEphemeral && !invitation.isRevoked

export function judge(applicant: Applicant, around: Surroundings): Verdict {
  const { name, nodeId, former, invitation } = applicant
  const host = around.hosts.get(applicant.key)
  if (host?.removedAt) return { kind: 'removed', reason: `${host.name} was removed from the cluster` }
  if (host?.name === name && host.nodeId === nodeId) return { kind: 'known', host }
  if (host) return refused(`its key is enrolled as ${host.name}, ID ${host.nodeId}; empty its data directory`)
  if (former && takesReturns(former)) return judgeName(applicant, former, around)
  if (!invitation) return { kind: 'unknown', reason: `neither it nor its invitation is known; ${another}` }
  const { id, node, nodePrefix } = invitation
  const status = statusOf(invitation, around.nowMs)
  if (status !== 'valid') return refused(`invitation ${id} is ${status.replace('-', ' ')}; ${another}`)
  if (node ? foldCase(node) !== foldCase(name) : !foldCase(name).startsWith(foldCase(nodePrefix)))
    return refused(
      `invitation ${id} is for ${node || `${nodePrefix}…`}, not ${name}; set -node, or ${another}`,
    )
  // A service manager restarts a removed agent at once, with the same settings.
  const removed = around.hosts.where('removed', foldCase(name))
  if (removed.some((each) => each.nodeId === nodeId && each.invitation === id))
    return refused(`${name} was removed, and cannot return with invitation ${id}; ${another}`)
  return judgeName({ ...applicant, former: undefined }, invitation, around)
}

function judgeName(
  { key, name, nodeId, former }: Applicant,
  invitation: InvitationRow,
  around: Surroundings,
): Verdict {
  const { id, isEphemeral, policies } = invitation
  const replaces = around.hosts.find('name', foldCase(name))
  const twin = around.hosts.find('nodeId', nodeId)?.name ?? around.twin ?? name
  const [holder, consumes] = [around.holder(), !former]
  if (holder === 'server') return refused(`${name} is the name of a server; choose another with -node`)
  if (foldCase(twin) !== foldCase(name))
    return refused(`${twin} has its node ID; delete its file node-id, or remove ${twin} from the cluster`)
  const origin = { invitation: id, enrolledAt: around.nowMs, isEphemeral, policies, removedAt: undefined }
  const admit: Verdict = {
    kind: 'admit',
    host: { key, name, nodeId, ...origin },
    invitation,
    consumes,
    replaces,
  }
  if ((invitation.node && consumes) || (!replaces && !holder)) return admit
  if (replaces?.invitation === id && isEphemeral)
    return around.isGone(replaces) ? admit : later(`another host named ${name} is still alive`)
  const free = replaces ? `run "proconsul host remove ${name}"` : 'deregister that node'
  const replace = `replace it with "proconsul invite create -node=${name}"`
  if (!replaces && holder === 'former agent')
    return later(`the catalog still has a node named ${name}; wait until the leader drops it, or ${replace}`)
  return refused(`the name ${name} is taken; choose another with -node, ${free}, or ${replace}`)
}
