/** Answers the requests to enrol and to renew. Anybody can send one, so a stranger must cause no work beyond this server. */
import type { TLSSocket } from 'node:tls'
import { serverOf } from '../../../agent/membership/tags.ts'
import { TokenBucket } from '../../../agent/token-bucket.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { formatAddress } from '../../../base/net/address.ts'
import { isUuid } from '../../../base/rules/uuid.ts'
import { isSameSecret } from '../../../base/tls/same-secret.ts'
import type { GossipPool, PoolMember } from '../../../gossip/index.ts'
import type { Registry } from '../../../ports/registry.ts'
import { outdatedMs } from '../../../ports/request.ts'
import * as decode from '../../../records/decode.ts'
import { fingerprintOf } from '../../../rpc/agent-name.ts'
import { Refusals } from '../../../rpc/refusals.ts'
import { serfHealth } from '../../../state/catalog/serf-health.ts'
import {
  connectionMsMax,
  lineOf,
  receive,
  requestBytesMax,
  type Answer,
  type Application,
  type Declined,
} from '../exchange.ts'
import type { Change, HostRow, Security } from '../tables.ts'
import { judge, type Surroundings, type Verdict } from './admission.ts'
import type { Ledger } from './ledger.ts'
import { memberOf } from './listed-members.ts'
import type { Reports, ServerQuestion } from './reports.ts'
import type { ServerKeys } from './server-keys.ts'
import { hostToken, tokenIn } from './tokens.ts'

interface EntranceParts {
  readonly registry: Registry
  readonly ledger: Ledger
  readonly keys: ServerKeys
  readonly reports: Pick<Reports, 'answer'>
  readonly pool: Pick<GossipPool, 'member'>
  readonly nodeId: string
  readonly clock: Clock
  readonly log: Logger
}

const writeRate = { perSecond: 50, burst: 50 }
/** A host that has just enrolled is not a member yet. */
const joinMs = 60_000

const later = (reason: string): Declined => ({ kind: 'later', reason })

const readApplication: decode.Reader<Application> = decode.object({
  name: decode.text,
  nodeId: decode.text,
  invitation: decode.optional(decode.object({ id: decode.text, secret: decode.text })),
  voucher: decode.optional(decode.object({ invitation: decode.text, proof: decode.text })),
})

export class Entrance {
  readonly #parts: EntranceParts
  readonly #writes: TokenBucket
  readonly #refusals: Refusals

  constructor(parts: EntranceParts) {
    this.#parts = parts
    this.#writes = new TokenBucket(parts.clock, () => writeRate)
    this.#refusals = new Refusals(parts.log, 'the server port')
  }

  /** Takes a connection after its handshake. */
  serve(socket: TLSSocket): void {
    const client = socket.remoteAddress ?? ''
    socket.on(
      'close',
      this.#parts.clock.after(connectionMsMax, () => socket.destroy()),
    )
    const respond = async (): Promise<object> => {
      const request = await receive(socket, requestBytesMax)
      // Only servers have a certificate from the cluster key.
      if (socket.authorized) return this.#parts.reports.answer(request as ServerQuestion)
      const publicKey = socket.getPeerX509Certificate()?.publicKey
      if (!publicKey) throw new Error('it has no certificate')
      const answer = await this.answer(readApplication(request), fingerprintOf(publicKey))
      if (answer.kind !== 'granted' && answer.kind !== 'later') this.#refusals.add(client, answer.reason)
      return answer
    }
    respond().then(
      (answer) => socket.end(lineOf(answer)),
      () => {
        // The error of a parser would quote the request.
        this.#refusals.add(client, 'it has not sent a valid request to enrol')
        socket.end(lineOf({ kind: 'unknown', reason: 'this is not a request to enrol' }))
      },
    )
  }

  async answer(application: Application, key: string): Promise<Answer> {
    const { registry, ledger, keys } = this.#parts
    const { name, nodeId } = application
    if (!/^\P{Cc}{1,255}$/u.test(name) || !isUuid(nodeId))
      return {
        kind: 'refused',
        reason: 'a host needs a node ID, and a name of at most 255 printable characters; set -node',
      }
    const cluster = registry.state.metadata('cluster-id')
    if (!cluster || !ledger.security || keys.gossipKeys.length === 0)
      return later('this server has no data yet')
    const verdict = this.#judge(application, key)
    if (verdict.kind === 'known' && this.#hasToken(verdict.host)) return this.#grant(verdict.host, cluster)
    if (verdict.kind === 'unknown') return this.#isCurrent() ? verdict : later('this server has no leader')
    const answer = verdict.kind === 'removed' ? verdict : await this.#atLeader(application, key, cluster)
    return answer.kind !== 'granted' && ledger.hosts.get(key) ? { ...answer, cluster } : answer
  }

  async #atLeader(application: Application, key: string, cluster: string): Promise<Answer> {
    const { registry, ledger, nodeId, log } = this.#parts
    const { servers, leaderAddress } = registry.raft()
    if (!servers.some(({ id, leader }) => leader && id === nodeId))
      return leaderAddress
        ? { ...later('this server is not the leader'), leader: leaderAddress }
        : later('this server has no leader')
    if (!this.#writes.take()) return later('many hosts are enrolling')
    try {
      let verdict = later('') as Verdict
      await ledger.change(() => this.#changeFor((verdict = this.#judge(application, key)), application, key))
      if (verdict.kind === 'admit')
        log.info('enrolled a host', { node: application.name, invitation: verdict.invitation.id })
      else if (verdict.kind !== 'known') return verdict
      return this.#grant(ledger.hosts.get(key) as HostRow, cluster)
    } catch (error) {
      return later((error as Error).message)
    }
  }

  #judge({ name, nodeId, invitation: claimed, voucher }: Application, key: string): Verdict {
    const { registry, ledger, keys } = this.#parts
    const invitation = claimed && ledger.invitations.get(claimed.id)
    const hasSecret = isSameSecret(registry.hashOf(claimed?.secret ?? ''), invitation?.secretHash ?? '')
    const isVouched =
      voucher &&
      keys.authorities.some(({ clusterKey }) =>
        isSameSecret(voucher.proof, clusterKey.voucher(voucher.invitation, name, key)),
      )
    const former = isVouched ? ledger.invitations.get(voucher.invitation) : undefined
    return judge(
      { name, nodeId, key, invitation: hasSecret ? invitation : undefined, former },
      this.#surroundings(),
    )
  }

  #surroundings(): Surroundings {
    const { registry, ledger, pool } = this.#parts
    const { state } = registry
    const nowMs = registry.nowMs()
    return {
      hosts: ledger.hosts,
      nowMs,
      holderOf(name) {
        if (registry.raft().servers.some(({ node }) => node.toLowerCase() === name.toLowerCase()))
          return 'server'
        if (!state.catalog.nodeRecord(name)) return undefined
        const health = state
          .nodeChecks(name)
          .run()
          .value.find(({ id }) => id === serfHealth)
        return health && !health.isFromConsul ? 'former agent' : 'node'
      },
      isGone(host) {
        const member = memberOf(host, pool)
        return member ? member.status !== 'alive' : nowMs > (host.enrolledAt ?? 0) + joinMs
      },
    }
  }

  #changeFor(verdict: Verdict, { name, nodeId }: Application, key: string): Change | undefined {
    const { registry, ledger } = this.#parts
    const { clusterKey } = ledger.security as Security
    if (verdict.kind === 'known') {
      if (this.#hasToken(verdict.host)) return undefined
      const token = hostToken(registry, verdict.host)
      return {
        hosts: { put: [{ ...verdict.host, token: token.accessorId, clusterKey }] },
        access: { set: { tokens: [token] }, remove: {} },
      }
    }
    if (verdict.kind !== 'admit') return undefined
    const { invitation, consumes, replaces } = verdict
    const { id, isEphemeral, policies, uses, node } = invitation
    const [nowMs, token, used] = [
      registry.nowMs(),
      hostToken(registry, { name, policies }),
      invitation.used + 1,
    ]
    const host = {
      key,
      name,
      nodeId,
      invitation: id,
      enrolledAt: nowMs,
      isEphemeral,
      policies,
      token: token.accessorId,
      clusterKey,
      removedAt: undefined,
    }
    const gone = replaces ? [replaces] : []
    return {
      // An ephemeral host that has lost its name may get it back. One that an operator has replaced may not.
      hosts: node
        ? { put: [...gone.map((each) => ({ ...each, removedAt: nowMs })), host] }
        : { put: [host], remove: gone.map((each) => each.key) },
      invitations: {
        put: consumes ? [{ ...invitation, used, closedAt: used === uses ? nowMs : undefined }] : [],
      },
      access: { set: { tokens: [token] }, remove: { tokens: gone.map((each) => each.token) } },
    }
  }

  #hasToken({ token, clusterKey }: HostRow): boolean {
    const { registry, ledger } = this.#parts
    return clusterKey === ledger.security?.clusterKey && tokenIn(registry, token) !== undefined
  }

  #isCurrent(): boolean {
    const { registry } = this.#parts
    const { knownLeader, lastContactMs } = registry.contact()
    return registry.isCaughtUp() && knownLeader && lastContactMs <= outdatedMs
  }

  #grant({ key, name, invitation, isEphemeral, token, clusterKey }: HostRow, cluster: string): Answer {
    const { registry, keys, pool } = this.#parts
    const members = groupMembers(registry, pool)
    const grant = {
      cluster,
      clusterKey,
      token: tokenIn(registry, token)?.secretId ?? '',
      voucher: isEphemeral
        ? {
            invitation,
            proof: (keys.authority(clusterKey)?.clusterKey ?? keys.first).voucher(invitation, name, key),
          }
        : undefined,
      authorities: keys.current.authorities,
      gossipKeys: keys.gossipKeys,
      generation: keys.state?.generation ?? 0,
      servers: members.flatMap((member) => serverOf(member)?.address ?? []),
      gossipAddresses: members.map(formatAddress),
    }
    const alive = members.filter(({ status }) => status === 'alive')
    return { kind: 'granted', grant, isStale: !this.#isCurrent(), members: alive, nowMs: registry.nowMs() }
  }
}

/** The gossip members of the Raft group, in a stable order. */
export function groupMembers(
  registry: Pick<Registry, 'raft'>,
  pool: Pick<GossipPool, 'member'>,
): PoolMember[] {
  const names = registry.raft().servers.map(({ node }) => node)
  return names.toSorted().flatMap((name) => pool.member(name) ?? [])
}
