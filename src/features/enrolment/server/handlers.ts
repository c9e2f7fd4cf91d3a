/** The endpoints for invitations, hosts and the cluster key. */
import { randomBytes } from 'node:crypto'
import { serverOf } from '../../../agent/membership/tags.ts'
import type { Call } from '../../../api/call.ts'
import { checkOptions, freshness, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { jsonReply } from '../../../api/replies.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { compareText } from '../../../base/order.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { ApiReply } from '../../../ports/request.ts'
import * as decode from '../../../records/decode.ts'
import { time } from '../../../records/types.ts'
import type { Unstamped } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'
import { formatInvitation, type Place } from '../invitation.ts'
import { renewQuery } from '../secured.ts'
import type { Change, HostRow, InvitationRow, Security } from '../tables.ts'
import { statusOf } from './admission.ts'
import { groupMembers } from './entrance.ts'
import { saltedKey } from './keeper.ts'
import type { Ledger } from './ledger.ts'
import { memberOf } from './listed-members.ts'
import type { Reports } from './reports.ts'
import { newestKeyOf, stageOf, withNewGossipKey } from './rotation.ts'
import type { ServerKeys } from './server-keys.ts'
import { endOf } from './sweeper.ts'
import { tokensOfHost } from './tokens.ts'

export interface EnrolmentContext extends RegistryContext {
  readonly ledger: Ledger
  readonly keys: ServerKeys
  readonly reports: Pick<Reports, 'ofAll'>
  readonly pool: Promise<GossipPool>
  readonly place: Place
}

const invitationsMax = 1_000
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

function founded({ ledger }: EnrolmentContext): Security {
  if (ledger.security) return ledger.security
  throw failure('api.busy', { reason: 'the cluster is still being founded' })
}

/** These answers also depend on gossip and the time, so they do not block. */
async function current(context: EnrolmentContext, call: Call, answer: () => unknown): Promise<ApiReply> {
  const { registry } = context
  checkOptions(context, call)
  await registry.readBarrier(call.query.has('stale') ? 'stale' : 'default')
  return jsonReply(await answer(), 200, freshness(registry, founded(context).modifyIndex))
}

const written = (body: unknown, appliedIndex: number | undefined): ApiReply => ({
  ...jsonReply(body),
  appliedIndex,
})

function invitationJson({ registry }: EnrolmentContext, row: Unstamped<InvitationRow>): object {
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

export function listInvitations(context: EnrolmentContext, call: Call): Promise<ApiReply> {
  const oldestFirst = (): InvitationRow[] =>
    context.ledger.invitations.all().toSorted((a, b) => a.createIndex - b.createIndex)
  return current(context, call, () => oldestFirst().map((row) => invitationJson(context, row)))
}

export async function createInvitation(context: EnrolmentContext, { request }: Call): Promise<ApiReply> {
  const { registry, ledger, keys, place } = context
  const [id, secret] = [randomBytes(4).toString('hex'), randomBytes(32).toString('base64url')]
  const row = { ...termsIn(context, request.body), id, secretHash: registry.hashOf(secret) }
  const members = groupMembers(registry, await context.pool).filter(({ status }) => status === 'alive')
  const index = await ledger.change(() => {
    founded(context)
    if (ledger.invitations.get(id)) throw failure('api.busy', { reason: `the ID ${id} is in use` })
    return { invitations: { put: [row], remove: roomFor(ledger.invitations.all(), registry.nowMs()) } }
  })
  const text = formatInvitation({
    ...place,
    id,
    secret,
    cluster: registry.state.metadata('cluster-id') ?? '',
    servers: members.slice(0, addressesMax).flatMap((member) => serverOf(member)?.address ?? []),
    authority: keys.inUse.certificate,
  })
  return written({ ...invitationJson(context, row), Secret: text }, index)
}

function termsIn(
  { registry }: EnrolmentContext,
  bytes: Buffer,
): Omit<Unstamped<InvitationRow>, 'id' | 'secretHash'> {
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
function roomFor(all: readonly InvitationRow[], nowMs: number): string[] {
  if (all.length < invitationsMax) return []
  const oldest = all.reduce((a, b) => (endOf(b) < endOf(a) ? b : a))
  if (endOf(oldest) <= nowMs) return [oldest.id]
  throw badRequest(`there are ${invitationsMax} invitations in use; end one with "proconsul invite revoke"`)
}

function revocation({ registry }: EnrolmentContext, row: InvitationRow | undefined): Change {
  return {
    invitations: {
      put: row && !row.isRevoked ? [{ ...row, isRevoked: true, closedAt: registry.nowMs() }] : [],
    },
  }
}

export async function revokeInvitation(context: EnrolmentContext, { rest }: Call): Promise<ApiReply> {
  const index = await context.ledger.change(() => {
    const row = context.ledger.invitations.get(rest.toLowerCase())
    if (row) return revocation(context, row)
    // The ID may be a whole invitation, which must not reach a log.
    throw failure('api.not-found', {
      reason: `there is no invitation ${JSON.stringify(rest.slice(0, 8))}; see "proconsul invite list"`,
    })
  })
  return written(true, index)
}

function hostJson(host: HostRow, pool: GossipPool): object {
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

export async function listHosts(context: EnrolmentContext, call: Call): Promise<ApiReply> {
  const pool = await context.pool
  const enrolled = (): HostRow[] => context.ledger.hosts.all().filter(({ removedAt }) => !removedAt)
  return current(context, call, () =>
    enrolled()
      .toSorted((a, b) => compareText(a.name, b.name))
      .map((host) => hostJson(host, pool)),
  )
}

export async function readHost(context: EnrolmentContext, call: Call): Promise<ApiReply> {
  const pool = await context.pool
  return current(context, call, () =>
    hostJson(context.ledger.hostNamed(call.rest) ?? noHost(call.rest), pool),
  )
}

function noHost(name: string): never {
  const forgotten = 'a forgotten ephemeral host can return until its invitation is revoked'
  throw failure('api.not-found', {
    reason: `no host ${JSON.stringify(name)} is enrolled; see "proconsul host list" (${forgotten})`,
  })
}

export async function removeHost(context: EnrolmentContext, { rest: name, query }: Call): Promise<ApiReply> {
  const { registry, ledger, log } = context
  const isStolen = query.has('stolen') && query.first('stolen') !== 'false'
  const find = (): HostRow => {
    const removed = isStolen ? ledger.hosts.where('removed', foldCase(name)) : []
    return (
      ledger.hostNamed(name) ?? removed.toSorted((a, b) => b.modifyIndex - a.modifyIndex)[0] ?? noHost(name)
    )
  }
  let host = undefined as HostRow | undefined
  const index = await ledger.change(() => {
    host = find()
    const row = founded(context)
    const newest = newestKeyOf(row)
    return {
      hosts: { put: [{ ...host, removedAt: host.removedAt ?? registry.nowMs() }] },
      access: { set: {}, remove: { tokens: tokensOfHost(registry, host) } },
      ...(isStolen && {
        ...revocation(context, ledger.invitations.get(host.invitation)),
        security: withNewGossipKey(row, saltedKey(newest)),
      }),
    }
  })
  const removed = host as HostRow
  log.info('removed a host', { node: removed.name, stolen: isStolen })
  dismiss(removed, await context.pool)
  const invitation = ledger.invitations.get(removed.invitation)
  const status = invitation ? statusOf(invitation, registry.nowMs()) : 'expired'
  return written({ Name: removed.name, Invitation: removed.invitation, InvitationStatus: status }, index)
}

/** A running agent learns of its removal when it renews. */
function dismiss(host: HostRow, pool: GossipPool): void {
  const member = memberOf(host, pool)
  if (!member) return
  const question = { name: renewQuery, payload: Buffer.alloc(0), nodes: [host.name] }
  const told =
    member.status === 'alive' ? pool.query(question, { onAnswer() {} }) : pool.forceLeave(host.name, true)
  told.catch(() => {})
}

export function readClusterKey(context: EnrolmentContext, call: Call): Promise<ApiReply> {
  return current(context, call, async () => {
    const reports = await context.reports.ofAll()
    const row = founded(context)
    return {
      Fingerprint: row.clusterKey,
      Stage: stageOf(row, reports),
      ChangingGossipKey: row.step !== 'settled',
      Servers: reports.map(({ node, datacenter, keys, error = '' }) => ({
        Node: node,
        Datacenter: datacenter,
        Keys: keys,
        Error: error,
      })),
    }
  })
}
