/** Asks servers whether they have a leader. Concurrent callers share one probe for each server. */
import type { Clock } from '../../base/clock.ts'
import { apiCall, isLagging, probeHeader } from '../../ports/request.ts'
import type { AgentLink } from '../link/index.ts'
import type { ServerMember } from '../membership/tags.ts'
import type { ServerHealth } from './server-health.ts'

/**
 * - `lagging`: the server names a leader, but its state is outdated.
 * - `backlogged`: data arrives, but the probe waits behind it.
 * - `rejected`: the server has answered with an error.
 */
export type ProbeResult = 'has-leader' | 'lagging' | 'no-leader' | 'backlogged' | 'rejected' | 'silent'

export const namesLeader = (result: ProbeResult | undefined): boolean =>
  result === 'has-leader' || result === 'lagging'

export interface ProbeParts {
  readonly link: Pick<AgentLink, 'request' | 'arrivalsFrom'>
  readonly clock: Clock
  readonly serverHealth: ServerHealth
}

/** A new connection with TLS needs three of them before anything arrives. */
const silentRoundTrips = 4
/** Far above a round trip on a LAN, and below the delay in the queue of a saturated link. */
const promptMsMax = 100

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
    return this.#probes.getOrInsertComputed(address, () =>
      this.#send(server).finally(() => this.#probes.delete(address)),
    )
  }

  /** The first of these servers that names a leader. */
  firstWithLeader(servers: readonly ServerMember[]): Promise<ServerMember | undefined> {
    return new Promise((resolve) => {
      const probes = servers.map(async (server) => namesLeader(await this.probe(server)) && resolve(server))
      void Promise.all(probes).then(() => resolve(undefined))
    })
  }

  /** Whether the server is current, and answers at once. The first probe may have to open the connection. */
  async isPrompt(server: ServerMember): Promise<boolean> {
    const isCurrent = async (): Promise<boolean> => (await this.probe(server)) === 'has-leader'
    if (!(await isCurrent()) || !(await isCurrent())) return false
    return this.#parts.serverHealth.roundTripMs(server.address) <= promptMsMax
  }

  async #send(server: ServerMember): Promise<ProbeResult> {
    const { link, clock, serverHealth } = this.#parts
    const request = { ...apiCall('GET /v1/status/leader'), headers: { [probeHeader]: '1' } }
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
      return link.arrivalsFrom(server.address) === arrivals ? 'silent' : 'backlogged'
    // An error, such as that of a rate limit, says nothing about the leader.
    if (reply.status !== 200) return 'rejected'
    serverHealth.noteProbe(server.address, clock.nowMs() - sentAtMs)
    if (reply.body.toString() === '""') return 'no-leader'
    return isLagging(reply) ? 'lagging' : 'has-leader'
  }
}
