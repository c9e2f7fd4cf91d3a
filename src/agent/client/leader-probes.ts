/** Asks servers whether they have a leader. Concurrent callers share one probe for each server. */
import type { Clock } from '../../base/clock.ts'
import { apiRequest } from '../../ports/request.ts'
import type { AgentLink } from '../link/index.ts'
import type { ServerMember } from '../membership/tags.ts'
import type { ServerHealth } from './server-health.ts'

/** `busy`: the server responds, but has not answered the probe. */
export type ProbeResult = 'has-leader' | 'no-leader' | 'busy' | 'silent'

export interface ProbeParts {
  readonly link: Pick<AgentLink, 'request' | 'arrivalsFrom'>
  readonly clock: Clock
  readonly serverHealth: ServerHealth
}

/** A new connection with TLS needs three of them before anything arrives. */
const silentRoundTrips = 4

export class LeaderProbes {
  readonly #parts: ProbeParts
  readonly #silentMsMin: number
  readonly #probes = new Map<string, Promise<ProbeResult>>()

  constructor(parts: ProbeParts, silentMsMin: number) {
    this.#parts = parts
    this.#silentMsMin = silentMsMin
  }

  probe(server: ServerMember): Promise<ProbeResult> {
    const { address } = server
    const probe = this.#probes.get(address) ?? this.#send(server).finally(() => this.#probes.delete(address))
    this.#probes.set(address, probe)
    return probe
  }

  /** The first of these servers that names a leader. */
  firstWithLeader(servers: readonly ServerMember[]): Promise<ServerMember | undefined> {
    return new Promise((resolve) => {
      const probes = servers.map(
        async (server) => (await this.probe(server)) === 'has-leader' && resolve(server),
      )
      void Promise.all(probes).then(() => resolve(undefined))
    })
  }

  async #send(server: ServerMember): Promise<ProbeResult> {
    const { link, clock, serverHealth } = this.#parts
    const request = apiRequest('GET', '/v1/status/leader')
    const [sentAtMs, arrivals] = [clock.nowMs(), link.arrivalsFrom(server.address)]
    const roundTripMs = serverHealth.roundTripMs(server.address)
    const limitMs = Math.max(this.#silentMsMin, silentRoundTrips * roundTripMs)
    // If this process was too busy to read, the answer may be waiting in the socket.
    const stop = clock.after(limitMs, () => clock.soon(() => request.cancellation.cancel()))
    const reply = await link.request(server.address, request).catch(() => undefined)
    stop()
    if (!reply) return 'silent'
    // The time is up. On a slow link the probe waits behind other replies, so any data is a sign of life.
    if (request.cancellation.cancelled)
      return link.arrivalsFrom(server.address) === arrivals ? 'silent' : 'busy'
    // An error, such as that of a rate limit, says nothing about the leader.
    if (reply.status !== 200) return 'busy'
    serverHealth.noteProbe(server.address, clock.nowMs() - sentAtMs)
    return reply.body.toString() === '""' ? 'no-leader' : 'has-leader'
  }
}
