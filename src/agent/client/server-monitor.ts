/**
 * Decides when a client agent leaves a server that keeps requests waiting: if that server is silent or has no
 * leader, while another one names a leader, or if it lags, while another one is current. A server that is only
 * slow keeps its requests, but gets no new ones. It judges servers, not requests, and closes no connection.
 */
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import { TransientList } from '../../base/transient-map.ts'
import type { AgentLink } from '../link/index.ts'
import type { ServerMember } from '../membership/tags.ts'
import { namesLeader, type LeaderProbes, type ProbeResult } from './leader-probes.ts'
import type { ServerChoice } from './server-choice.ts'

interface MonitorParts {
  readonly probes: Pick<LeaderProbes, 'probe' | 'isPrompt'>
  readonly link: Pick<AgentLink, 'arrivalsFrom'>
  readonly clock: Clock
  readonly random: Random
  readonly choice: Pick<ServerChoice, 'alternativesTo' | 'isUsual' | 'move'>
  readonly onNoLeader: () => void
}

/** The requests at one server. */
interface Load {
  readonly server: ServerMember
  /** Those that expect a reply at once, with the time at which they were sent. Oldest first. */
  readonly waiting: TransientList<{ readonly leave: () => void; readonly sentAtMs: number }>
  /**
   * Blocking queries and streams. They follow a move but cause none, or one pause of a server would start
   * thousands of handshakes.
   */
  readonly following: Set<() => void>
  /** A timer or the probes are running. */
  isWatched: boolean
}

/**
 * Spreads out the blocking queries that follow a move, so that they do not all reach the new server at once.
 */
const followJitterMs = 1_000
/** A transfer that starts on a full link needs about this many to deliver its first TLS record. */
const congestedRoundTrips = 8
const congestedMsMax = 4_000
/** A shorter backlog is an ordinary large reply. */
const backlogMsMax = 3_000
const pauseMsMin = 100
const pauseMsMax = 2_000

export class ServerMonitor {
  readonly #parts: MonitorParts
  readonly #patienceMs: number
  readonly #loads = new Map<string, Load>()

  /** `patienceMs`: how long a request waits before its server is probed. */
  constructor(parts: MonitorParts, patienceMs: number) {
    this.#parts = parts
    this.#patienceMs = patienceMs
  }

  /** Calls `leave` when the agent moves away from this server. The returned function ends this. */
  waitAt(server: ServerMember, leave: () => void): () => void {
    const load = this.#loadOf(server)
    const remove = load.waiting.add({ leave, sentAtMs: this.#parts.clock.nowMs() })
    if (!load.isWatched) this.#schedule(load)
    return remove
  }

  /** Like `waitAt`, for a request that may take any time. */
  followAt(server: ServerMember, leave: () => void): () => void {
    const load = this.#loadOf(server)
    load.following.add(leave)
    return () => {
      load.following.delete(leave)
      // Drops the server's entry if this was its last request. A running timer does that itself.
      if (!load.isWatched) this.#schedule(load)
    }
  }

  #loadOf(server: ServerMember): Load {
    const known = this.#loads.get(server.address)
    if (known) return known
    const load: Load = { server, waiting: new TransientList(), following: new Set(), isWatched: false }
    this.#loads.set(server.address, load)
    return load
  }

  /** One timer for each server, set for its oldest request. Without requests, the server is forgotten. */
  #schedule(load: Load): void {
    const dueInMs = this.#dueInMs(load)
    load.isWatched = dueInMs < Infinity
    if (load.isWatched) this.#parts.clock.after(Math.ceil(dueInMs), () => void this.#examine(load))
    const isUnused = !load.isWatched && load.following.size === 0
    // After a move, the agent may have returned to this server. The entry is then a new one, and must stay.
    if (isUnused && this.#loads.get(load.server.address) === load) this.#loads.delete(load.server.address)
  }

  /** The time until the oldest request is overdue: 0 if it is, and infinite if none waits. */
  #dueInMs({ waiting }: Load): number {
    const [oldest] = waiting
    return oldest ? Math.max(0, oldest.sentAtMs + this.#patienceMs - this.#parts.clock.nowMs()) : Infinity
  }

  /** Probes for as long as a request is overdue, because a server that is only slow now may still fail. */
  async #examine(load: Load): Promise<void> {
    const { clock, probes } = this.#parts
    const beganAtMs = clock.nowMs()
    for (let turn = 0; this.#dueInMs(load) === 0; turn++) {
      const probedAtMs = clock.nowMs()
      const own = await probes.probe(load.server)
      // Not awaited, because on a slow link that would delay noticing a failure.
      if (own === 'backlogged' && clock.nowMs() - beganAtMs >= backlogMsMax) void this.#divert(load, turn)
      const better = await (own === 'lagging'
        ? this.#findCurrent(load, turn)
        : this.#findBetter(load, own, { beganAtMs, probedAtMs }))
      if (better)
        return this.#move(load, better, own === 'lagging' ? 'lagging' : 'silent or without a leader')
      await this.#pause(beganAtMs, 2 * pauseMsMin)
    }
    this.#schedule(load)
  }

  #alternative({ server }: Load, turn: number): ServerMember | undefined {
    const others = this.#parts.choice.alternativesTo(server)
    return others[turn % others.length]
  }

  /**
   * If one server's link carries less than its agents ask for, the backlog grows until session renewals time
   * out behind it. So new requests go elsewhere. Running ones stay: the slow link may be the agent's own, and
   * repeating them would only fill it further. The other server's answer is then usually slow too.
   */
  async #divert(load: Load, turn: number): Promise<void> {
    const { choice, probes } = this.#parts
    const other = choice.isUsual(load.server) ? this.#alternative(load, turn) : undefined
    if (!other || !(await probes.isPrompt(other))) return
    // The other may have been prompt only because the transfer that filled the agent's own link has ended.
    if ((await probes.probe(load.server)) === 'backlogged' && choice.isUsual(load.server))
      choice.move(load.server, other, 'slow')
  }

  /**
   * A follower with a full disk still names its leader, but every request waits in vain for it to apply the
   * log. If the others lag too, a move would only add to their load.
   */
  async #findCurrent(load: Load, turn: number): Promise<ServerMember | undefined> {
    const other = this.#alternative(load, turn)
    const isCurrent = other && (await this.#parts.probes.probe(other)) === 'has-leader'
    return isCurrent && this.#dueInMs(load) === 0 ? other : undefined
  }

  /**
   * Probes one other server at a time, until one names a leader. Undefined as soon as the agent's own server
   * turns out to work, or no request is overdue.
   */
  async #findBetter(
    load: Load,
    firstResult: ProbeResult,
    { beganAtMs, probedAtMs }: { readonly beganAtMs: number; readonly probedAtMs: number },
  ): Promise<ServerMember | undefined> {
    const { clock, link, probes, onNoLeader } = this.#parts
    const { server } = load
    let own = firstResult
    let arrivals = link.arrivalsFrom(server.address)
    // Any data since the probe ends the silence: the server is then only busy, or behind a slow link.
    const isSilent = (): boolean => own === 'silent' && link.arrivalsFrom(server.address) === arrivals
    const isSuspect = (): boolean => (isSilent() || own === 'no-leader') && this.#dueInMs(load) === 0
    for (let turn = 0; isSuspect(); turn++) {
      // The server may wake, so it is probed again. Waiting for that probe would only delay the move.
      if (own === 'silent') void probes.probe(server).then((result) => (own = result))
      const other = this.#alternative(load, turn)
      const result = other && (await probes.probe(other))
      if (!namesLeader(result)) {
        // A missing leader explains failed writes, which must then not be blamed on the network.
        if (own === 'no-leader' || result === 'no-leader') onNoLeader()
        // Without a quorum, all agents probe at once, and a move would not help.
        const isOutage = own === 'no-leader' && result === 'no-leader'
        await this.#pause(beganAtMs, pauseMsMin + (isOutage ? clock.nowMs() - beganAtMs : 0))
      } else if (other && own === 'silent') await this.#outwaitCongestion(other, probedAtMs)
      // An election may just have ended. Then our server knows the leader too, and the agent can stay.
      if (own === 'no-leader') {
        own = await probes.probe(server)
        arrivals = link.arrivalsFrom(server.address)
      }
      if (namesLeader(result) && isSuspect()) return other
    }
    return undefined
  }

  /**
   * If other agents fill a shared link, every packet waits in its queue, and some are lost. The one packet of
   * another server's answer then arrives long before the first part of a large reply. So a second probe,
   * which needs no handshake, measures that queue, and the silence must last for several such round trips. On
   * a LAN, it has already.
   */
  async #outwaitCongestion(other: ServerMember, silentSinceMs: number): Promise<void> {
    const { clock, probes } = this.#parts
    const sentAtMs = clock.nowMs()
    await probes.probe(other)
    const nowMs = clock.nowMs()
    const leftMs = silentSinceMs + Math.min(congestedMsMax, congestedRoundTrips * (nowMs - sentAtMs)) - nowMs
    if (leftMs > 0) await new Promise<void>((resolve) => clock.after(leftMs, resolve))
  }

  /** Probes back off, so that they add little to an overload or an outage. */
  #pause(beganAtMs: number, leastMs: number): Promise<void> {
    const { clock } = this.#parts
    const pauseMs = Math.min(pauseMsMax, Math.max(leastMs, (clock.nowMs() - beganAtMs) / 5))
    return new Promise((resolve) => void clock.after(pauseMs, resolve))
  }

  #move({ server, waiting, following }: Load, to: ServerMember, fault: string): void {
    const { clock, random, choice } = this.#parts
    this.#loads.delete(server.address)
    choice.move(server, to, fault)
    for (const { leave } of waiting) leave()
    // A query that has ended during its delay is no longer in the set.
    for (const leave of following)
      clock.after(random.below(followJitterMs), () => following.has(leave) && leave())
  }
}
