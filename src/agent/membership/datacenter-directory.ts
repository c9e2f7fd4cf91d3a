/** The servers of all datacenters, according to the WAN pool, and their distance. */
import type { Clock } from '../../base/clock.ts'
import { roundTripMs } from '../../domain/coordinate.ts'
import type { Logger } from '../../base/logger.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { NodeCoordinate } from '../../state/records.ts'
import { KnownDatacenters, type Datacenter } from './known-datacenters.ts'
import { DuplicateDatacenters, type Cluster } from './duplicate-datacenters.ts'
import { serverOf, type ServerMember } from './tags.ts'

interface DirectoryParts {
  readonly pool: GossipPool
  readonly clock: Clock
  readonly wallNowMs: () => number
  readonly log: Logger
  /** The file that preserves the names of the other datacenters across restarts. */
  readonly file?: string | undefined
}

export class DatacenterDirectory {
  /** The datacenter of this agent. */
  readonly here: string
  /** Until gossip has started, or turns out to have no WAN pool, nothing is known about other datacenters. */
  isOpening = true
  #pool: GossipPool | undefined
  #duplicates: DuplicateDatacenters | undefined
  #known: KnownDatacenters | undefined
  #servers: ReadonlyMap<string, readonly ServerMember[]> = new Map()

  constructor(here: string) {
    this.here = here
  }

  /** Before this call, and without a WAN pool, there is only this datacenter. */
  follow(parts: DirectoryParts): void {
    const { pool } = parts
    const duplicates = new DuplicateDatacenters(this.here, parts)
    this.#known = new KnownDatacenters(this.here, parts)
    const read = (): void => {
      const members = pool.members().filter(({ status }) => status !== 'left')
      const byDatacenter = Map.groupBy(members, ({ tags }) => tags['dc'] ?? '')
      this.#servers = new Map(
        [...byDatacenter].map(([name, found]) => [name, found.flatMap((member) => serverOf(member) ?? [])]),
      )
      duplicates.update(this.#servers)
      this.#known?.refresh()
    }
    this.#pool = pool
    this.#duplicates = duplicates
    read()
    pool.onEvent(read)
  }

  /**
   * The reachable servers, nearest first, grouped by cluster. The first cluster is the one to use; the others have
   * the same datacenter name, and may replace it. Undefined if the datacenter does not exist.
   */
  clusters(datacenter: string): readonly Cluster[] | undefined {
    if (!this.#servers.has(datacenter)) return this.missing().includes(datacenter) ? [] : undefined
    return this.#duplicates?.usable(datacenter).map(({ id, servers }) => ({
      id,
      servers: this.#nearestFirst(servers.filter(({ status }) => status === 'alive')),
    }))
  }

  /** The server at an address. If it had several, the one that is alive. */
  serverAt(address: string): ServerMember | undefined {
    const there = [...this.#servers.values()].flat().filter((server) => server.address === address)
    return there.find(({ status }) => status === 'alive') ?? there[0]
  }

  /** `cluster` responded and is used from now on. `first` was the first cluster when the request began. */
  noteAnswer(datacenter: string, cluster: string, first: string): void {
    this.#duplicates?.noteAnswer(datacenter, cluster, first)
  }

  /** This datacenter first, then by the median distance of their servers. */
  names(): string[] {
    const others = [...this.#servers]
      .filter(([name]) => name !== this.here)
      .map(([name, servers]) => ({ name, ms: median(servers.map((server) => this.#distanceMs(server))) }))
      .sort((a, b) => compare(a.ms, b.ms) || compare(a.name, b.name))
    return [this.here, ...others.map(({ name }) => name)]
  }

  /** The datacenters that are known to exist, but of which gossip has reported no server yet. */
  missing(): string[] {
    return this.others().flatMap(({ name, status }) => (status === 'missing' ? name : []))
  }

  others(): readonly Datacenter[] {
    return this.#known?.refresh() ?? []
  }

  /** Servers that reported a coordinate, including this agent, by their names in their own datacenter. */
  coordinates(): (NodeCoordinate & { readonly datacenter: string })[] {
    return [...this.#servers].flatMap(([datacenter, servers]) =>
      servers.flatMap(({ node }) => {
        const coordinate = this.#pool?.coordinateOf(node)
        return coordinate ? [{ datacenter, node: node.slice(0, -datacenter.length - 1), coordinate }] : []
      }),
    )
  }

  #nearestFirst(servers: readonly ServerMember[]): ServerMember[] {
    return servers
      .map((server) => ({ server, ms: this.#distanceMs(server) }))
      .sort((a, b) => compare(a.ms, b.ms) || compare(a.server.node, b.server.node))
      .map(({ server }) => server)
  }

  #distanceMs({ node }: ServerMember): number {
    const place = this.#pool?.coordinateOf(node)
    return (place && this.#pool && roundTripMs(this.#pool.coordinate(), place)) ?? Number.POSITIVE_INFINITY
  }
}

function compare<T extends number | string>(a: T, b: T): number {
  return a < b ? -1 : a > b ? 1 : 0
}

function median(numbers: number[]): number {
  return numbers.sort(compare)[Math.floor(numbers.length / 2)] as number
}
