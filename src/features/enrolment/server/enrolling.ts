/** Collects the facts for `judge`, and turns its verdict into a change. */
import { isSameSecret } from '../../../net/tls/same-secret.ts'
import { isExternalNode } from '../../../state/catalog/agent-nodes.ts'
import { serfHealth } from '../../../state/catalog/serf-health.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Application } from '../exchange.ts'
import type { Change, HostRow } from '../tables.ts'
import { judge, type Holder, type Verdict } from './admission.ts'
import { memberOf } from './listed-members.ts'
import type { Parts } from './parts.ts'
import { hostToken, tokenIn, tokensOfHost } from './tokens.ts'

/** A host that has just enrolled is not a member yet. */
const joinMs = 60_000

export function verdictOn(parts: Parts, application: Application, key: string): Verdict {
  const { registry, ledger, keys, pool } = parts
  const { name, nodeId, invitation: claimed, voucher } = application
  const named = claimed && ledger.invitations.get(claimed.id)
  const hasSecret = isSameSecret(registry.hashOf(claimed?.secret ?? ''), named?.secretHash ?? '')
  const proofs =
    voucher && keys.authorities.map((each) => each.clusterKey.voucher(voucher.invitation, name, key))
  const isVouched = voucher && proofs?.some((proof) => isSameSecret(voucher.proof, proof))
  const former = isVouched ? ledger.invitations.get(voucher.invitation) : undefined
  const nowMs = registry.nowMs()
  const isGone = (host: HostRow): boolean => {
    const member = memberOf(host, pool)
    return member ? member.status !== 'alive' : nowMs > (host.enrolledAt ?? 0) + joinMs
  }
  const twin = registry.state.catalog.nodeById(nodeId)?.name
  const around = { hosts: ledger.hosts, nowMs, isGone, twin, holder: () => holderOf(parts, name) }
  return judge({ name, nodeId, key, invitation: hasSecret ? named : undefined, former }, around)
}

function holderOf({ registry, namespaces }: Parts, name: string): Holder {
  if (registry.raft().servers.some(({ node }) => foldCase(node) === foldCase(name))) return 'server'
  const root = registry.state.catalog
  // A host's token can write the nodes of its name in all namespaces.
  if ([...namespaces.others().values()].some(({ state }) => isExternalNode(state.catalog, name, root)))
    return 'node'
  if (!root.nodeRecord(name)) return undefined
  const health = root.check(name, serfHealth)
  return health && !health.isFromConsul ? 'former agent' : 'node'
}

export const hasToken = ({ registry, ledger }: Parts, { token, clusterKey }: HostRow): boolean =>
  clusterKey === ledger.security?.clusterKey && tokenIn(registry, token) !== undefined

export function changeFor(parts: Parts, verdict: Verdict): Change | undefined {
  if ('reason' in verdict || (verdict.kind === 'known' && hasToken(parts, verdict.host))) return undefined
  const kept = verdict.kind === 'known' ? tokenIn(parts.registry, verdict.host.token) : undefined
  const token = kept ?? hostToken(parts.registry, verdict.host)
  const host = { ...verdict.host, token: token.accessorId, clusterKey: parts.ledger.founded.clusterKey }
  if (verdict.kind === 'known') return { hosts: [host], tokens: kept ? [] : [token] }
  const { invitation, consumes, replaces } = verdict
  const [nowMs, used] = [parts.registry.nowMs(), invitation.used + 1]
  const gone = replaces ? [replaces] : []
  // An ephemeral host that has lost its name may get it back. One that an operator has replaced may not.
  const removed = invitation.node ? gone.map((each) => ({ ...each, removedAt: nowMs })) : []
  const formerTokens = gone.flatMap((each) => tokensOfHost(parts.registry, each))
  return {
    hosts: [...removed, host],
    tokens: [token],
    invitations: consumes
      ? [{ ...invitation, used, closedAt: used === invitation.uses ? nowMs : undefined }]
      : [],
    remove: { hosts: gone.map(({ key }) => key), tokens: formerTokens.map(({ accessorId }) => accessorId) },
  }
}
