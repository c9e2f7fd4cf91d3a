/** The endpoints for invitations, hosts and the cluster key. */
import { randomBytes } from 'node:crypto'
import { serverOf } from '../../../agent/membership/tags.ts'
import type { Call } from '../../../api/call.ts'
import { checkOptions, freshness, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { jsonReply } from '../../../api/replies.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { listSome } from '../../../base/list-some.ts'
import { compareText } from '../../../base/order.ts'
import type { ApiReply } from '../../../ports/request.ts'
import * as decode from '../../../records/decode.ts'
import { time } from '../../../records/types.ts'
import type { Unstamped } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'
import { formatInvitation } from '../invitation.ts'
import { renewQuery } from '../secured.ts'
import { invitationsMax, type Change, type HostRow, type InvitationRow } from '../tables.ts'
import { statusOf } from './admission.ts'
import { saltedKey } from './keeper.ts'
import { groupMembers, memberOf } from './listed-members.ts'
import type { Parts } from './parts.ts'
import { askAllServers, type Report } from './reports.ts'
import { newestKeyOf, stageOf, withNewGossipKey } from './rotation.ts'
import { endOf } from './sweeper.ts'
import { tokensOfHost } from './tokens.ts'

export type EnrolmentContext = RegistryContext & Parts
type Context = EnrolmentContext

const defaultTtlMs = 3_600_000
const addressesMax = 5
const policiesMax = 100

const invitationBody = decode.object({
  Uses: decode.count,
  Unlimited: decode.flag,
  TTL: decode.duration,
  Permanent: decode.flag,
  Node: decode.text,
  NodePrefix: decode.text,
  Ephemeral: decode.flag,
  Policies: decode.list(decode.text),
})

/** These answers also depend on gossip and the time, so they do not block. */
async function current(context: Context, call: Call, answer: () => unknown): Promise<ApiReply> {
  const { registry } = context
  checkOptions(context, call)
  await registry.readBarrier(call.query.has('stale') ? 'stale' : 'default')
  return jsonReply(await answer(), 200, freshness(registry, context.ledger.founded.modifyIndex))
}

const written = (body: unknown, appliedIndex?: number): ApiReply => ({ ...jsonReply(body), appliedIndex })

function invitationJson({ registry }: Context, row: Unstamped<InvitationRow>): object {
  return {
    ID: row.id,
    Status: statusOf(row, registry.nowMs()),
    Uses: row.uses,
    Used: row.used,
    CreatedAt: time.toJson(row.createdAt),
    ExpiresAt: time.toJson(row.expiresAt),
    Node: row.node,
    NodePrefix: row.nodePrefix,
    Ephemeral: row.isEphemeral,
    Policies: row.policies.flatMap((id) => registry.state.access.one('policies', id).run().value?.name ?? []),
  }
}

export function listInvitations(context: Context, call: Call): Promise<ApiReply> {
  const oldestFirst = (): InvitationRow[] =>
    context.ledger.invitations.all().toSorted((a, b) => a.createIndex - b.createIndex)
  return current(context, call, () => oldestFirst().map((row) => invitationJson(context, row)))
}

export async function createInvitation(context: Context, { request }: Call): Promise<ApiReply> {
  const { registry, ledger, keys, config } = context
  const [id, secret] = [randomBytes(4).toString('hex'), randomBytes(32).toString('base64url')]
  const row = { ...termsIn(context, request.body), id, secretHash: registry.hashOf(secret) }
  const members = groupMembers(context).filter(({ status }) => status === 'alive')
  const index = await ledger.change(() => {
    if (ledger.invitations.get(id)) throw failure('api.busy', { reason: `the ID ${id} is in use` })
    return { security: ledger.founded, invitations: [row], remove: { invitations: roomFor(context) } }
  })
  const text = formatInvitation({
    datacenter: config.datacenter,
    domain: config.dns.domain,
    id,
    secret,
    cluster: registry.state.metadata('cluster-id') ?? '',
    servers: members.slice(0, addressesMax).flatMap((member) => serverOf(member)?.address ?? []),
    authority: keys.inUse.certificate,
  })
  return written({ ...invitationJson(context, row), Secret: text }, index)
}

function termsIn({ registry }: Context, bytes: Buffer): Omit<Unstamped<InvitationRow>, 'id' | 'secretHash'> {
  const body = decode.decodeBody(bytes.length > 0 ? bytes : Buffer.from('{}'), invitationBody)
  const { Uses, Unlimited, TTL, Permanent, Node, NodePrefix, Policies } = body
  if (Unlimited && Uses > 0) throw badRequest(`Uses is ${Uses}, but Unlimited is set; give one of them`)
  if (TTL < 0 || (Permanent && TTL > 0))
    throw badRequest('TTL must be positive, and does not go with Permanent')
  if (Unlimited && !TTL && !Permanent)
    throw badRequest('an unlimited invitation needs an explicit end; set TTL or Permanent (-expires)')
  if (Node && NodePrefix) throw badRequest('Node and NodePrefix are both set; give one of them')
  if ((Node + NodePrefix).length > 255 || Policies.length > policiesMax)
    throw badRequest(
      `an invitation takes a name of at most 255 characters, and at most ${policiesMax} policies`,
    )
  const policies = Policies.map((name) => {
    const policy = registry.state.access.named('policies', name).run().value
    if (!policy)
      throw badRequest(`there is no policy ${JSON.stringify(name)}; see "proconsul acl policy list"`)
    return policy.id
  })
  const createdAt = Math.floor(registry.nowMs())
  return {
    uses: Unlimited ? 0 : Uses || 1,
    used: 0,
    createdAt,
    expiresAt: Permanent ? undefined : createdAt + Math.ceil(TTL || defaultTtlMs),
    closedAt: undefined,
    isRevoked: false,
    node: Node,
    nodePrefix: NodePrefix,
    isEphemeral: body.Ephemeral,
    policies,
  }
}

/** The invitation that has to go for a new one. */
function roomFor({ ledger, registry }: Context): string[] {
  const all = ledger.invitations.all()
  if (all.length < invitationsMax) return []
  const oldest = all.reduce((a, b) => (endOf(b) < endOf(a) ? b : a))
  if (endOf(oldest) <= registry.nowMs()) return [oldest.id]
  throw badRequest(`there are ${invitationsMax} invitations in use; end one with "proconsul invite revoke"`)
}

function revocation({ registry }: Context, row: InvitationRow | undefined): Change {
  return row && !row.isRevoked
    ? { invitations: [{ ...row, isRevoked: true, closedAt: registry.nowMs() }] }
    : {}
}

export async function revokeInvitation(context: Context, { rest }: Call): Promise<ApiReply> {
  const index = await context.ledger.change(() => {
    const row = context.ledger.invitations.get(rest.toLowerCase())
    if (row) return revocation(context, row)
    // The ID may be a whole invitation, which must not reach a log.
    const reason = `there is no invitation ${JSON.stringify(rest.slice(0, 8))}; see "proconsul invite list"`
    throw failure('api.not-found', { reason })
  })
  return written(true, index)
}

function hostJson({ pool }: Context, host: HostRow): object {
  const status = memberOf(host, pool)?.status ?? 'unknown'
  return {
    Name: host.name,
    NodeID: host.nodeId,
    Status: status === 'leaving' ? 'left' : status,
    Invitation: host.invitation,
    EnrolledAt: time.toJson(host.enrolledAt),
    Ephemeral: host.isEphemeral,
    ClusterKey: host.clusterKey,
  }
}

export function listHosts(context: Context, call: Call): Promise<ApiReply> {
  return current(context, call, () => {
    const enrolled = context.ledger.hosts.all().filter(({ removedAt }) => !removedAt)
    return enrolled.toSorted((a, b) => compareText(a.name, b.name)).map((host) => hostJson(context, host))
  })
}

export const readHost = (context: Context, call: Call): Promise<ApiReply> =>
  current(context, call, () => hostJson(context, context.ledger.hostNamed(call.rest) ?? noHost(call.rest)))

function noHost(name: string): never {
  const forgotten = 'a forgotten ephemeral host can return until its invitation is revoked'
  const reason = `no host ${JSON.stringify(name)} is enrolled; see "proconsul host list" (${forgotten})`
  throw failure('api.not-found', { reason })
}

const shortKey = ({ key }: HostRow): string => key.slice(0, 12)

/** It may have been removed before. If another has its name now, only the operator knows which of them was stolen. */
function stolenHost({ ledger }: Context, name: string): HostRow | undefined {
  const enrolled = ledger.hostNamed(name)
  const removed = ledger.hosts
    .where('removed', foldCase(name))
    .toSorted((a, b) => b.modifyIndex - a.modifyIndex)
  if (!enrolled || removed.length === 0)
    return enrolled ?? removed[0] ?? ledger.hosts.all().find((host) => shortKey(host) === name)
  const describe = (host: HostRow): string =>
    `${shortKey(host)} (${host.removedAt ? 'removed' : 'enrolled since'} ${new Date(host.removedAt ?? host.enrolledAt ?? 0).toISOString()})`
  const choices = listSome([enrolled, ...removed].map(describe), 5)
  throw badRequest(
    `several hosts have had the name ${name}; give the key of the stolen one instead: ${choices}`,
  )
}

export async function removeHost(context: Context, { rest: name, query }: Call): Promise<ApiReply> {
  const { registry, ledger, pool, log } = context
  const isStolen = query.has('stolen') && query.first('stolen') !== 'false'
  let host!: HostRow
  const index = await ledger.change(() => {
    host = (isStolen ? stolenHost(context, name) : ledger.hostNamed(name)) ?? noHost(name)
    // The tokens with a removed host's name are those of its successor.
    const own = host.removedAt ? [] : tokensOfHost(registry, host)
    const hosts = [{ ...host, removedAt: host.removedAt ?? registry.nowMs() }]
    const removal = { hosts, remove: { tokens: own.map(({ accessorId }) => accessorId) } }
    if (!isStolen) return removal
    const security = withNewGossipKey(ledger.founded, saltedKey(newestKeyOf(ledger.founded)))
    return { ...removal, ...revocation(context, ledger.invitations.get(host.invitation)), security }
  })
  log.info('removed a host', { node: host.name, stolen: isStolen })
  // A running agent learns of its removal when it renews.
  const question = { name: renewQuery, payload: Buffer.alloc(0), nodes: [host.name] }
  const status = ledger.hostNamed(host.name) ? undefined : memberOf(host, pool)?.status
  if (status === 'alive') pool.query(question, { onAnswer() {} }).catch(() => {})
  else if (status) pool.forceLeave(host.name, true).catch(() => {})
  const invitation = ledger.invitations.get(host.invitation)
  const InvitationStatus = invitation ? statusOf(invitation, registry.nowMs()) : 'expired'
  return written({ Name: host.name, Invitation: host.invitation, InvitationStatus }, index)
}

export function readClusterKey(context: Context, call: Call): Promise<ApiReply> {
  const serverJson = ({ node, datacenter, keys, error = '' }: Report): object => ({
    Node: node,
    Datacenter: datacenter,
    Keys: keys,
    Error: error,
  })
  return current(context, call, async () => {
    const reports = await askAllServers(context)
    const row = context.ledger.founded
    const progress = { Stage: stageOf(row, reports), ChangingGossipKey: row.step !== 'settled' }
    return { Fingerprint: row.clusterKey, ...progress, Servers: reports.map(serverJson) }
  })
}
