/** Which faults excuse what, and for how long. Whatever no disruption excuses must work. */
import type { Cluster } from '../cluster/cluster.ts'
import type { Datacenter, Host } from '../cluster/host.ts'
import type { Undo } from '../host/world.ts'

export type Health = 'absent' | 'failing' | 'healthy'

/**
 * `all` disturbs every host, `wan` the way between the datacenters, and `forwarding` the requests that agents pass to the leader.
 * `gossip` disturbs no host, but delays the recovery from other faults.
 */
export type Subject = Host | 'all' | 'wan' | 'forwarding' | 'gossip' | 'receiver' | 'clocks'

export interface Disruption {
  /** How long the cluster may need to recover from it, such as the longest back-off. */
  readonly aftermathMs: number
  /** What the catalog may meanwhile say of the instances of a disturbed host, whatever their health. */
  readonly mayShow?: readonly Health[]
  /** The agent is silent, so the others must notice: it still runs, has died, or was asked to leave. */
  readonly silence?: 'unreachable' | 'dead' | 'left'
  /** The agent may be unable to write, but runs its checks and can announce their failures. */
  readonly keepsGossip?: boolean
  /** If this hits a single server, applications on other hosts must not notice. */
  readonly failover?: 'killed' | 'silent' | undefined
}

interface Episode extends Disruption {
  readonly subjects: readonly Subject[]
  readonly fromMs: number
  endMs: number
}

/** How long a host and a majority must be undisturbed before a change has reached everybody. */
export const propagationMs = 10_000
/** The same while nothing at all is disturbed. */
export const quietPropagationMs = 2_000

/** An agent gives up a stalled connection within this time. */
export const stallMs = 13_000

export class Disruptions {
  readonly #cluster: Cluster
  readonly #episodes: Episode[] = []
  readonly #gossipEpisodes: Episode[] = []

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  begin(subjects: readonly Subject[], disruption: Disruption): Undo {
    const episode = { ...disruption, subjects, fromMs: this.#nowMs, endMs: Infinity }
    this.#episodes.push(episode)
    if (subjects.includes('gossip')) this.#gossipEpisodes.push(episode)
    return () => void (episode.endMs = Math.min(episode.endMs, this.#nowMs))
  }

  /** When the aftermath of the last one that has ended is over. */
  get overAtMs(): number {
    const ended = this.#episodes.filter(({ endMs }) => endMs < Infinity)
    return Math.max(0, ...ended.map(({ endMs, aftermathMs }) => endMs + aftermathMs))
  }

  isCalm(subject: Subject, forMs: number): boolean {
    return !this.#episodes.some((episode) => this.#disturbs(episode, subject, forMs))
  }

  /** How many have disturbed one of these subjects since then. */
  count(subjects: readonly Subject[], sinceMs: number): number {
    const forMs = this.#nowMs - sinceMs
    return this.#episodes.filter((each) => subjects.some((one) => this.#disturbs(each, one, forMs))).length
  }

  /** How these servers have failed since then, with the aftermath. */
  failovers(servers: readonly Host[], sinceMs: number): NonNullable<Disruption['failover']>[] {
    const forMs = this.#nowMs - sinceMs
    return this.#episodes.flatMap((each) =>
      servers.flatMap((server) =>
        each.failover && this.#disturbs(each, server, forMs) ? each.failover : [],
      ),
    )
  }

  /** Whether one has begun at any of these subjects within that time. */
  hasBegun(subjects: readonly Subject[], forMs: number): boolean {
    return this.#episodes.some(
      (each) => each.fromMs > this.#nowMs - forMs && subjects.some((one) => this.#disturbs(each, one, forMs)),
    )
  }

  /** Whether a fault at one of these subjects has lasted that long, and is not over. The start of a new server is no fault. */
  isOngoing(subjects: readonly Subject[], forMs: number): boolean {
    return this.#episodes.some(
      (each) =>
        each.mayShow !== undefined &&
        each.endMs === Infinity &&
        each.fromMs <= this.#nowMs - forMs &&
        subjects.some((one) => this.#disturbs(each, one, 0)),
    )
  }

  isEverythingCalm(forMs: number): boolean {
    return this.#cluster.hosts.every((host) => this.isCalm(host, forMs))
  }

  /** No host, voter or network was disturbed for that time, and the leader has stayed. */
  isQuiet(forMs: number): boolean {
    const { group, electedMs, transferredMs } = this.#cluster
    if (Math.max(electedMs, transferredMs) + propagationMs > this.#nowMs - forMs) return false
    const others = [...group, 'wan', 'gossip'] as const
    return this.isEverythingCalm(forMs) && others.every((subject) => this.isCalm(subject, forMs))
  }

  /** The same majority of the voters was undisturbed for all that time. */
  hasQuorum(datacenter: Datacenter, forMs: number): boolean {
    const voters = this.#cluster.voters(datacenter)
    return 2 * voters.filter((voter) => this.isCalm(voter, forMs)).length > voters.length
  }

  /** The host had all that it needs from others. A secondary datacenter gets its tokens from the primary. */
  isConnected(host: Host, forMs: number): boolean {
    if (!this.isCalm(host, forMs) || !this.hasQuorum(host.datacenter, forMs)) return false
    if (host.datacenter === 'east') return this.isCalm('forwarding', forMs)
    return !this.#cluster.settings.hasAccessControl || this.hasWan(forMs)
  }

  /** The agent ran undisturbed for that time, and reached a leader at least by gossip. */
  isHeard(host: Host, forMs: number): boolean {
    const isHarmless = (each: Episode): boolean =>
      each.keepsGossip === true || !this.#disturbs(each, host, forMs)
    if (!this.#episodes.every(isHarmless) || !this.isCalm('gossip', forMs)) return false
    return this.#cluster.voters(host.datacenter).every((voter) => voter === host || this.isCalm(voter, forMs))
  }

  hasWan(forMs: number): boolean {
    const servers = [...this.#cluster.voters('east'), ...this.#cluster.voters('west')]
    return this.isCalm('wan', forMs) && servers.every((server) => this.isCalm(server, forMs))
  }

  mayShow(host: Host): Health[] {
    const own = this.#episodes.filter((episode) => this.#disturbs(episode, host, 0))
    const shown = own.flatMap(({ mayShow = [] }) => mayShow)
    const mayBeUnknown = own.some((episode) => this.#mayBeUnknown(episode)) || this.#hasLedAlone(host)
    const mayBeRemoved = shown.includes('failing') && this.#isExpendable(host)
    return mayBeUnknown || mayBeRemoved ? [...shown, 'absent'] : shown
  }

  /** Autopilot removes a failed server unless it is the only one of an odd number of voters. Its node then leaves the catalog, as in Consul. */
  #isExpendable(host: Host): boolean {
    const servers = new Set([...this.#cluster.voters('east'), ...this.#cluster.servers])
    if (!servers.has(host) || servers.size <= 3) return false
    const isSteady = (server: Host): boolean =>
      this.#cluster.group.has(server) && (server === host || this.isCalm(server, 0))
    return servers.size % 2 === 0 || ![...servers].every(isSteady)
  }

  /** The same from the other side: the only server was out of reach from its start until a minute later, in one fault or several. */
  #hasLedAlone({ datacenter }: Host): boolean {
    const [server, ...others] = this.#cluster.voters(datacenter)
    if (!server || others.length > 0 || this.isCalm(server, 0)) return false
    const isSilentAt = (atMs: number): boolean =>
      this.#episodes.some(
        ({ subjects, silence, fromMs, endMs, aftermathMs }) =>
          silence === 'unreachable' &&
          subjects.includes(server) &&
          fromMs <= atMs + 5_000 &&
          atMs < endMs + aftermathMs,
      )
    return this.#cluster.serverStartsMs.some(
      (startMs) => startMs < this.#nowMs - 55_000 && isSilentAt(startMs) && isSilentAt(startMs + 55_000),
    )
  }

  /** A server that starts does not learn of failed members. After leading for a minute, it removes their nodes, as in Consul. */
  #mayBeUnknown({ silence, fromMs, endMs, aftermathMs }: Episode): boolean {
    const untilMs = Math.min(endMs + aftermathMs, this.#nowMs) - 55_000
    return (
      silence !== undefined &&
      this.#cluster.serverStartsMs.some((startMs) => startMs > fromMs && startMs < untilMs)
    )
  }

  /** In which ways the agent has been silent for all that time. */
  silences(host: Host, forMs: number): NonNullable<Disruption['silence']>[] {
    const lasting = this.#episodes.filter(
      ({ subjects, fromMs, endMs }) =>
        endMs === Infinity && fromMs <= this.#nowMs - forMs && subjects.includes(host),
    )
    return lasting.flatMap(({ silence }) => silence ?? [])
  }

  /** A recovery that meets a loss of datagrams may take until gossip has recovered too. */
  #overMs({ subjects, fromMs, endMs, aftermathMs }: Episode): number {
    let overMs = endMs + aftermathMs
    if (subjects.includes('receiver')) return overMs
    for (const loss of this.#gossipEpisodes)
      if (loss.fromMs <= overMs && loss.endMs >= fromMs)
        overMs = Math.max(overMs, loss.endMs + loss.aftermathMs)
    return overMs
  }

  #disturbs(episode: Episode, subject: Subject, forMs: number): boolean {
    const { subjects } = episode
    if (this.#overMs(episode) < this.#nowMs - forMs) return false
    return subjects.includes(subject) || (subject !== 'receiver' && subjects.includes('all'))
  }

  get #nowMs(): number {
    return this.#cluster.world.nowMs
  }
}
