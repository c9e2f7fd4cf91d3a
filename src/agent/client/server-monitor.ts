/**
 * Decides when a client agent leaves a server that keeps requests waiting: if that server is silent or has no
 * leader, while another one names a leader. It judges servers, not requests, and closes no connection.
 */
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import { TransientList } from '../../base/transient-map.ts'
import type { AgentLink } from '../link/index.ts'
import type { ServerMember } from '../membership/tags.ts'
import type { LeaderProbes } from './leader-probes.ts'
import type { Cancellation } from '../../base/cancellation.ts'

interface MonitorParts {
  readonly probes: Pick<LeaderProbes, 'probe'>
  readonly link: Pick<AgentLink, 'arrivalsFrom'>
  readonly clock: Clock
  readonly random: Random
  /** The servers that could replace this one, best first. */
  readonly alternativesTo: (server: ServerMember) => readonly ServerMember[]
  /** Called before the requests leave. */
  readonly onMove: (from: ServerMember, to: ServerMember) => void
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

  /** Ends the stream without an error when the agent moves, so that its reader opens it again. */
  async *untilMove(
    server: ServerMember,
    stream: AsyncIterable<Buffer>,
    cancellation: Cancellation,
  ): AsyncGenerator<Buffer> {
    let hasMoved = false
    const stop = this.followAt(server, () => {
      hasMoved = true
      cancellation.cancel()
    })
    try {
      yield* stream
    } catch (error) {
      if (!hasMoved) throw error
    } finally {
      stop()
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
    const { clock } = this.#parts
    const beganAtMs = clock.nowMs()
    while (this.#dueInMs(load) === 0) {
      const better = await this.#findBetter(load, beganAtMs)
      if (better) return this.#move(load, better)
      await this.#pause(beganAtMs, 2 * pauseMsMin)
    }
    this.#schedule(load)
  }

  /**
   * Probes one other server at a time, until one names a leader. Undefined as soon as the agent's own server
   * turns out to work, or no request is overdue.
   */
  async #findBetter(load: Load, beganAtMs: number): Promise<ServerMember | undefined> {
    const { clock, link, probes, alternativesTo, onNoLeader } = this.#parts
    const { server } = load
    const probedAtMs = clock.nowMs()
    let own = await probes.probe(server)
    let arrivals = link.arrivalsFrom(server.address)
    // Any data since the probe ends the silence: the server is then only busy, or behind a slow link.
    const isSilent = (): boolean => own === 'silent' && link.arrivalsFrom(server.address) === arrivals
    const isSuspect = (): boolean => (isSilent() || own === 'no-leader') && this.#dueInMs(load) === 0
    for (let turn = 0; isSuspect(); turn++) {
      // The server may wake, so it is probed again. Waiting for that probe would only delay the move.
      if (own === 'silent') void probes.probe(server).then((result) => (own = result))
      const others = alternativesTo(server)
      const other = others[turn % others.length]
      const result = other && (await probes.probe(other))
      if (result !== 'has-leader') {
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
      if (result === 'has-leader' && isSuspect()) return other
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

  #move({ server, waiting, following }: Load, to: ServerMember): void {
    const { clock, random, onMove } = this.#parts
    this.#loads.delete(server.address)
    onMove(server, to)
    for (const { leave } of waiting) leave()
    // A query that has ended during its delay is no longer in the set.
    for (const leave of following)
      clock.after(random.below(followJitterMs), () => following.has(leave) && leave())
  }
}
