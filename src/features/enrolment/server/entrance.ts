/** Answers the requests to enrol and to renew. Anybody can send one, so a stranger must cause no work beyond this server. */
import type { TLSSocket } from 'node:tls'
import { serverOf } from '../../../agent/membership/tags.ts'
import { TokenBucket } from '../../../base/token-bucket.ts'
import { formatAddress } from '../../../base/address.ts'
import { isUuid } from '../../../domain/uuid.ts'
import { outdatedMs } from '../../../ports/request.ts'
import * as decode from '../../../records/decode.ts'
import { fingerprintOf } from '../../../rpc/agent-name.ts'
import { Refusals } from '../../../rpc/refusals.ts'
import { connectionMsMax, lineOf, receive, requestBytesMax } from '../exchange.ts'
import type { Answer, Application, Declined } from '../exchange.ts'
import type { HostRow } from '../tables.ts'
import { later, refused, type Verdict } from './admission.ts'
import { changeFor, hasToken, verdictOn } from './enrolling.ts'
import { groupMembers } from './listed-members.ts'
import type { Parts } from './parts.ts'
import { answerServer } from './reports.ts'
import { tokenIn } from './tokens.ts'

const writeRate = { perSecond: 50, burst: 50 }

const readApplication: decode.Reader<Application> = decode.object({
  name: decode.text,
  nodeId: decode.text,
  invitation: decode.optional(decode.object({ id: decode.text, secret: decode.text })),
  voucher: decode.optional(decode.object({ invitation: decode.text, proof: decode.text })),
})

/** The parser's own error would quote the request. */
const malformed: Declined = { kind: 'unknown', reason: 'this is no valid request to enrol' }

export class Entrance {
  readonly #parts: Parts
  readonly #writes: TokenBucket
  readonly #refusals: Refusals

  constructor(parts: Parts) {
    this.#parts = parts
    this.#writes = new TokenBucket(parts.clock, () => writeRate)
    this.#refusals = new Refusals(parts.log, 'the server port')
  }

  /** Takes a connection after its handshake. */
  async serve(socket: TLSSocket): Promise<void> {
    const client = socket.remoteAddress ?? ''
    const cancelTimer = this.#parts.clock.after(connectionMsMax, () => socket.destroy())
    socket.on('close', cancelTimer)
    const respond = async (): Promise<object> => {
      const request = await receive(socket, requestBytesMax)
      // Only servers have a certificate from the cluster key.
      if (socket.authorized) return answerServer(this.#parts, request)
      const publicKey = socket.getPeerX509Certificate()?.publicKey
      return publicKey ? this.answer(readApplication(request), fingerprintOf(publicKey)) : malformed
    }
    const answer: Partial<Declined> = await respond().catch(() => malformed)
    if (answer.reason && answer.kind !== 'later') this.#refusals.add(client, answer.reason)
    socket.end(lineOf(answer))
  }

  async answer(application: Application, key: string): Promise<Answer> {
    const { registry, ledger, keys } = this.#parts
    // No path could name the host `..`, so nobody could remove it.
    if (!/^(?!\.+$)[^\p{Cc}\p{Cs}]{1,255}$/u.test(application.name) || !isUuid(application.nodeId))
      return refused(
        'a host needs a node ID, and a name of at most 255 printable characters, not only dots; set -node',
      )
    const cluster = registry.state.metadata('cluster-id')
    if (!cluster || !ledger.security || keys.gossipKeys.length === 0)
      return later('this server has no data yet')
    const verdict = verdictOn(this.#parts, application, key)
    if (verdict.kind === 'known' && hasToken(this.#parts, verdict.host)) return this.#grant(key, cluster)
    if (verdict.kind === 'unknown') return this.#isCurrent() ? verdict : later('this server has no leader')
    const decline =
      verdict.kind === 'removed'
        ? verdict
        : await this.#atLeader(application, key).catch(({ message }: Error) => later(message))
    if (!decline) return this.#grant(key, cluster)
    return ledger.hosts.get(key) ? { ...decline, cluster } : decline
  }

  /** A follower names the leader. If it forwarded the request, the leader would need its word for the host's key. */
  async #atLeader(application: Application, key: string): Promise<Declined | undefined> {
    const { registry, ledger, nodeId, log } = this.#parts
    const { servers, leaderAddress: leader } = registry.raft()
    if (!leader) return later('this server has no leader')
    if (!servers.some((server) => server.leader && server.id === nodeId))
      return { ...later('this server is not the leader'), leader }
    if (!this.#writes.take()) return later('many hosts are enrolling')
    let verdict = later('') as Verdict
    await ledger.change(() => changeFor(this.#parts, (verdict = verdictOn(this.#parts, application, key))))
    if (verdict.kind === 'admit')
      log.info('enrolled a host', { node: application.name, invitation: verdict.invitation.id })
    return 'reason' in verdict ? verdict : undefined
  }

  #isCurrent(): boolean {
    const { knownLeader, lastContactMs } = this.#parts.registry.contact()
    return this.#parts.registry.isCaughtUp() && knownLeader && lastContactMs <= outdatedMs
  }

  #grant(key: string, cluster: string): Answer {
    const { registry, ledger, keys } = this.#parts
    const { name, invitation, isEphemeral, token, clusterKey } = ledger.hosts.get(key) as HostRow
    const proof = keys.inUse.clusterKey.voucher(invitation, name, key)
    const members = groupMembers(this.#parts)
    const grant = {
      cluster,
      clusterKey,
      token: tokenIn(registry, token)?.secretId ?? '',
      voucher: isEphemeral ? { invitation, proof } : undefined,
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
