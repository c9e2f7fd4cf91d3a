/**
 * Decides which servers belong to the Raft group, and which of them vote. Pure: the leader calls it whenever
 * something may have changed, and makes one change at a time, the most urgent first.
 */
import { invariant } from '../../base/invariant.ts'
import type { Configuration, Server, ServerId } from '../../raft/index.ts'
import type { AutopilotData } from '../../state/index.ts'
import type { ServerMember } from '../../agent/membership/tags.ts'
import { majorityOf, type ServerHealth } from './server-health.ts'

export interface GroupView {
  readonly configuration: Configuration
  /** The servers known from gossip. */
  readonly servers: Iterable<ServerMember>
  /** The last known name of a server, even after gossip has removed it. */
  readonly nameOf: (id: ServerId) => string | undefined
  /** The leader, which never removes itself. */
  readonly self: ServerId
  readonly health: ReadonlyMap<ServerId, ServerHealth>
  readonly settings: Pick<AutopilotData, 'cleanupDeadServers' | 'minQuorum' | 'serverStabilizationMs'>
  readonly nowMs: number
  /** Format level of the cluster. Servers that cannot read it are not added. */
  readonly formatLevel: number
  /** The ID of the leader's cluster; undefined until it is founded or restored. */
  readonly cluster: string | undefined
  /** Recently removed by an operator: not to be added again immediately. */
  readonly barred: ReadonlySet<ServerId>
}

export interface GroupChange {
  /** Differs from the current configuration in one server. */
  readonly configuration: Configuration
  /** For the log, with the server's name. */
  readonly reason: string
}

/** Many heartbeats. A busy server may count as unhealthy much sooner, and still votes. */
export const silentMsMax = 2_000

/** The next change; undefined if none is needed. */
export function nextChange(view: GroupView): GroupChange | undefined {
  const group = new Group(view)
  return group.move() ?? group.remove() ?? group.demote() ?? group.admit() ?? group.promote()
}

/** The state of the group at one time, combined with gossip. */
class Group {
  readonly #view: GroupView
  readonly #servers: readonly Server[]
  readonly #voters: readonly Server[]
  readonly #known: ReadonlyMap<ServerId, ServerMember>
  readonly #newcomers: readonly ServerMember[]

  constructor(view: GroupView) {
    this.#view = view
    this.#servers = view.configuration.servers
    this.#voters = this.#servers.filter(({ voter }) => voter)
    this.#known = new Map([...view.servers].map((server) => [server.id, server]))
    // Until our cluster has an ID, gossip admits the servers of any other, and they cannot tell that our
    // messages are foreign. If we added one, it would get entries from two leaders.
    const isForeign = (cluster: string): boolean => cluster !== '' && cluster !== view.cluster
    this.#newcomers = [...this.#known.values()].filter(
      ({ id, status, stopping, formatLevel, cluster }) =>
        status === 'alive' &&
        !isForeign(cluster) &&
        stopping === undefined &&
        formatLevel >= view.formatLevel &&
        !view.barred.has(id) &&
        !this.#servers.some((server) => server.id === id),
    )
  }

  move(): GroupChange | undefined {
    for (const server of this.#servers) {
      const member = this.#known.get(server.id)
      if (member?.status !== 'alive' || member.address === server.address) continue
      return this.#replace({ ...server, address: member.address }, `moved to ${member.address}`)
    }
    return undefined
  }

  remove(): GroupChange | undefined {
    const others = this.#servers.filter(({ id }) => id !== this.#view.self)
    const left = others.find(({ id }) => this.#known.get(id)?.status === 'left')
    if (left) return this.#without(left, 'left')
    const leaving = others.find(({ id }) => this.#known.get(id)?.status === 'failed' && this.#mayLeave(id))
    if (leaving) return this.#without(leaving, 'asked to leave')
    const replaced = others.find((server) => this.#isReplaced(server) && this.#canSpare(server))
    if (replaced) return this.#without(replaced, 'was replaced by a new server')
    if (!this.#view.settings.cleanupDeadServers) return undefined
    const dead = others.filter(({ id }) => this.#isDead(id))
    const useless = dead.find(({ voter }) => !voter) ?? this.#burden(dead)
    return useless && this.#without(useless, 'failed and reduces the failure tolerance')
  }

  /** A server that may leave keeps receiving the log, so it can serve its requests until it has left the gossip pool. */
  demote(): GroupChange | undefined {
    const retiring = this.#voters.find(({ id }) => id !== this.#view.self && this.#mayLeave(id))
    return retiring && this.#replace({ ...retiring, voter: false }, 'gives up its vote in order to leave')
  }

  admit(): GroupChange | undefined {
    const [newcomer] = this.#newcomers
    if (!newcomer) return undefined
    const { id, address, node } = newcomer
    const servers = [...this.#servers, { id, address, voter: false }]
    return { configuration: { servers }, reason: `${node} joins as a non-voter` }
  }

  /**
   * A vote that does not increase the majority is harmless, so the third server of a group of two gets its vote as
   * soon as its log is up to date. The fourth of three must first be stable, unless a voter is about to stop.
   * A server that is short of space gets a vote only if the majority would otherwise be lost then.
   */
  promote(): GroupChange | undefined {
    const { health, settings, nowMs } = this.#view
    const grows = majorityOf(this.#voters.length + 1) > majorityOf(this.#voters.length)
    const isUrgent = this.#voters.some(({ id }) => this.#stoppingOf(id) !== undefined)
    const provenMs = grows && !isUrgent ? settings.serverStabilizationMs : 0
    const stays = (id: ServerId): boolean => this.#responds(id) && !this.#stoppingOf(id)
    const isLastResort = isUrgent && !canWork(this.#view.configuration, stays)
    const ready = this.#servers.find(({ id, voter, address }) => {
      const judged = health.get(id)
      const isFit = judged?.healthy ? nowMs - judged.sinceMs >= provenMs : isLastResort && judged?.isOnlyShort
      return !voter && isFit && !this.#stoppingOf(id) && !this.#hasPredecessor(address)
    })
    return ready && this.#replace({ ...ready, voter: true }, 'becomes a voter')
  }

  readonly #responds = (id: ServerId): boolean =>
    this.#known.get(id)?.status === 'alive' && !this.#isSilent(id)

  #stoppingOf(id: ServerId): string | undefined {
    const member = this.#known.get(id)
    return member?.status === 'alive' ? member.stopping : undefined
  }

  /**
   * Servers that wait for their turn still vote, so they count. If a signal stops all of them, the group stays as it is. Gossip keeps the
   * tags of a failed server, so a wish that was refused after a signal is granted when a replacement votes.
   */
  #mayLeave(id: ServerId): boolean {
    const { configuration } = this.#view
    const responds = this.#responds
    if (this.#stoppingOf(id) === 'retires') return canDoWithout(id, configuration, responds)
    const isShutdown = this.#voters.every((voter) => !responds(voter.id) || this.#stoppingOf(voter.id))
    return (
      this.#known.get(id)?.stopping === 'leaves' &&
      !isShutdown &&
      toleratesFailureWithout(id, configuration, responds)
    )
  }

  /**
   * Detects a new server with an empty data directory that has the name or the address of this one. The other may not
   * be a voter: when all containers restart they may swap addresses, and the slowest must not lose its place.
   */
  #isReplaced({ id, address }: Server): boolean {
    const member = this.#known.get(id)
    if (member && (member.status !== 'failed' || !this.#isSilent(id))) return false
    const name = this.#view.nameOf(id)
    const nonVoters = this.#servers.flatMap((server) =>
      server.voter ? [] : (this.#known.get(server.id) ?? []),
    )
    return [...this.#newcomers, ...nonVoters].some(
      (other) => other.status === 'alive' && (other.address === address || other.node === name),
    )
  }

  /** A voter has this address too. Either it moves, or it is removed as soon as it is silent and gossip reports it as failed. */
  #hasPredecessor(address: string): boolean {
    return this.#voters.some((voter) => voter.address === address && this.#canSpare(voter))
  }

  #isSilent(id: ServerId): boolean {
    return (this.#view.health.get(id)?.silentMs ?? 0) >= silentMsMax
  }

  /** True if neither gossip nor Raft has had contact for long enough. */
  #isDead(id: ServerId): boolean {
    const { health, settings } = this.#view
    const status = this.#known.get(id)?.status
    const silentMs = health.get(id)?.silentMs ?? 0
    return (status === undefined || status === 'failed') && silentMs >= settings.serverStabilizationMs
  }

  /**
   * A failed voter whose removal increases the failure tolerance: one of an even number, or one of two. The only
   * failed voter of three keeps its place: without it the other two are both still needed, and with it any two of the
   * three can start again.
   */
  #burden(dead: readonly Server[]): Server | undefined {
    return dead.length > this.#voters.length % 2 ? dead.find((server) => this.#canSpare(server)) : undefined
  }

  #canSpare({ voter }: Server): boolean {
    return !voter || this.#voters.length > this.#view.settings.minQuorum
  }

  #without(gone: Server, what: string): GroupChange {
    invariant(this.#known.get(gone.id)?.status !== 'alive', 'autopilot removes no live server', {
      id: gone.id,
      what,
    })
    invariant(gone.id !== this.#view.self, 'the leader never removes itself', { what })
    const servers = this.#servers.filter(({ id }) => id !== gone.id)
    return { configuration: { servers }, reason: `removed ${this.#name(gone)}, which ${what}` }
  }

  #replace(changed: Server, what: string): GroupChange {
    const servers = this.#servers.map((server) => (server.id === changed.id ? changed : server))
    return { configuration: { servers }, reason: `${this.#name(changed)} ${what}` }
  }

  #name({ id }: Server): string {
    return this.#view.nameOf(id) ?? id
  }
}

export function votes(id: ServerId, { servers }: Configuration): boolean {
  return servers.some((server) => server.id === id && server.voter)
}

/** True if a majority of the voters is alive. */
export function canWork({ servers }: Configuration, isAlive: (id: ServerId) => boolean): boolean {
  const voters = servers.filter(({ voter }) => voter)
  return voters.filter(({ id }) => isAlive(id)).length >= majorityOf(voters.length)
}

/**
 * True if the other running servers can continue without this one. They must be a majority of the current group, so
 * it does not matter whether they learn of the change in time or are restarted without it.
 */
export function canDoWithout(
  id: ServerId,
  configuration: Configuration,
  isAlive: (id: ServerId) => boolean,
): boolean {
  const others = otherVoters(id, configuration)
  return !others || others.filter((other) => isAlive(other.id)).length >= majorityOf(others.length + 1)
}

/** True if the other voters, as a group of their own, can lose one more of those that are alive. */
export function toleratesFailureWithout(
  id: ServerId,
  configuration: Configuration,
  isAlive: (id: ServerId) => boolean,
): boolean {
  const others = otherVoters(id, configuration)
  return !others || others.filter((other) => isAlive(other.id)).length > majorityOf(others.length)
}

/** Undefined if the server itself has no vote. */
function otherVoters(id: ServerId, { servers }: Configuration): readonly Server[] | undefined {
  const voters = servers.filter(({ voter }) => voter)
  return voters.some((voter) => voter.id === id) ? voters.filter((voter) => voter.id !== id) : undefined
}
