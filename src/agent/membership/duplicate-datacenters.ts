/**
 * Chooses which cluster to use when several have the same datacenter name, by mistake or because one replaces
 * another. Their data differ, so all servers of this datacenter use the same one. They agree on it with gossip tags.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { compareText } from '../../base/order.ts'
import type { GossipPool } from '../../gossip/index.ts'
import { setTagsIfRoom, type ServerMember } from './tags.ts'

export interface Cluster {
  readonly id: string
  /** The cluster's alive and failed servers, excluding those that have left. */
  readonly servers: readonly ServerMember[]
}

interface DuplicateDatacentersParts {
  /** The WAN pool. */
  readonly pool: GossipPool
  readonly clock: Clock
  readonly wallNowMs: () => number
  readonly log: Logger
}

interface Choice {
  readonly cluster: string
  /** Increases with each change. The choice with the highest value wins. */
  readonly turn: number
}

type ServersByDatacenter = ReadonlyMap<string, readonly ServerMember[]>
type Tags = Readonly<Record<string, string>>

/** After its start, a server discovers the others one by one. The first to respond need not be the one in use. */
const settledMs = 10_000
/** Gossip can need a few minutes to notice that the servers that a new cluster replaces are gone. */
const newForMs = 300_000
/** One tag for each datacenter name that two clusters share: `asks:west` is `2:` and the ID of the cluster. */
const tagPrefix = 'asks:'

export class DuplicateDatacenters {
  readonly #here: string
  readonly #parts: DuplicateDatacentersParts
  readonly #settledAtMs: number
  /** By datacenter: the cluster that responded last. */
  readonly #choices = new Map<string, Choice>()
  /** By datacenter: the running clusters that a warning was logged about. */
  readonly #warned = new Map<string, string>()
  #servers: ServersByDatacenter = new Map()

  constructor(here: string, parts: DuplicateDatacentersParts) {
    this.#here = here
    this.#parts = parts
    this.#settledAtMs = parts.clock.nowMs() + settledMs
  }

  /**
   * The clusters that a request may try, in order. If the one in use has a live server, it may only be restarting, or
   * behind a firewall. Moving on would send all writes to a cluster that was misnamed or forgotten, for good. So until
   * gossip gives that server up, only a cluster that is new enough to be a rebuild can take over.
   */
  usable(datacenter: string): readonly Cluster[] {
    const clusters = this.#inOrder(datacenter)
    // Only the pool knows that `force-leave` has marked a server as leaving, because that causes no event.
    const isAlive = ({ node }: ServerMember): boolean => this.#parts.pool.member(node)?.status === 'alive'
    const running = clusters.findIndex(({ servers }) => servers.some(isAlive))
    return clusters.filter((cluster, place) => running < 0 || place <= running || this.#isNew(cluster))
  }

  /** Its own clock dated it. A date far in the future says nothing about its age. */
  #isNew({ servers }: Cluster): boolean {
    return Math.abs(this.#parts.wallNowMs() - foundedOf(servers) * 1_000) < newForMs
  }

  /** The cluster to use comes first: the one that responded last or, if unknown, the oldest. */
  #inOrder(datacenter: string): readonly Cluster[] {
    const clusters = byAge(this.#servers.get(datacenter) ?? [])
    const chosen = clusters.find(({ id }) => id === this.#choices.get(datacenter)?.cluster)
    return chosen ? [chosen, ...clusters.filter((cluster) => cluster !== chosen)] : clusters
  }

  /** `cluster` responded and is used from now on. `first` was the first cluster when the request began. */
  noteAnswer(datacenter: string, cluster: string, first: string): void {
    const { clock, log } = this.#parts
    const choice = this.#choices.get(datacenter)
    if (choice?.cluster === cluster) return
    // The choice changed during this request.
    if (choice && choice.cluster !== first) return
    if (cluster === first && clock.nowMs() < this.#settledAtMs) return
    // A change must override the first choice of a server that has not noticed it.
    const turn = cluster === first ? 1 : (choice?.turn ?? 1) + 1
    this.#choices.set(datacenter, { cluster, turn })
    this.#agree()
    if (cluster === first) return
    log.warn('a datacenter is unreachable; using another cluster with the same name', {
      datacenter,
      before: first,
      now: cluster,
    })
  }

  /** Call after each change in the pool, with the servers that have not left. */
  update(servers: ServersByDatacenter): void {
    this.#servers = servers
    this.#agree()
    for (const datacenter of servers.keys()) this.#warn(datacenter)
  }

  /** Adopts newer choices of other servers in this datacenter, and publishes our own. */
  #agree(): void {
    const neighbours = this.#parts.pool.members().filter(({ tags }) => tags['dc'] === this.#here)
    const contested = new Map<string, Choice>()
    for (const [datacenter, servers] of this.#servers) {
      const clusters = byAge(servers)
      const own = this.#choices.get(datacenter)
      const published = neighbours.flatMap(({ tags }) => choiceIn(tags, datacenter))
      const choice = latest(own ? [own, ...published] : published, clusters)
      if (choice) this.#choices.set(datacenter, choice)
      else this.#choices.delete(datacenter)
      if (choice && clusters.length > 1) contested.set(datacenter, choice)
    }
    this.#publish(contested)
  }

  #publish(choices: ReadonlyMap<string, Choice>): void {
    const { pool, log } = this.#parts
    const { tags } = pool.self()
    const published = withChoices(tags, choices)
    if (isDeepStrictEqual(published, tags) || setTagsIfRoom(pool, published)) return
    log.debug('too many datacenters share a name to publish which clusters are used', { asked: [...choices] })
  }

  #warn(datacenter: string): void {
    const living = this.#inOrder(datacenter).flatMap(({ id, servers }) => {
      const nodes = servers.filter(({ status }) => status === 'alive').map(({ node }) => node)
      return nodes.length > 0 ? [{ id, text: `${id} (${nodes.sort().join(', ')})` }] : []
    })
    if (living.length < 2) return void this.#warned.delete(datacenter)
    const ids = living
      .map(({ id }) => id)
      .sort()
      .join()
    if (this.#warned.get(datacenter) === ids) return
    this.#warned.set(datacenter, ids)
    const [asked, ...ignored] = living.map(({ text }) => text)
    this.#parts.log.warn(
      'two clusters have the same -datacenter, and only one of them is used; stop the other, or rename it ' +
        'as described in docs/datacenters.md',
      { datacenter, asked, ignored: ignored.join('; ') },
    )
  }
}

/** Servers without a cluster have no data yet, or are Consul's. */
function byAge(servers: readonly ServerMember[]): Cluster[] {
  const byId = Map.groupBy(servers, ({ cluster }) => cluster)
  byId.delete('')
  return [...byId]
    .map(([id, members]) => ({ id, servers: members }))
    .sort((a, b) => foundedOf(a.servers) - foundedOf(b.servers) || compareText(a.id, b.id))
}

function foundedOf(servers: readonly ServerMember[]): number {
  return Math.min(...servers.map(({ founded }) => founded))
}

/** `clusters` are ordered by age, which decides between simultaneous choices. */
function latest(choices: readonly Choice[], clusters: readonly Cluster[]): Choice | undefined {
  const rank = ({ cluster }: Choice): number => clusters.findIndex(({ id }) => id === cluster)
  const [first] = choices
    .filter((choice) => rank(choice) >= 0)
    .sort((a, b) => b.turn - a.turn || rank(a) - rank(b))
  return first
}

function choiceIn(tags: Tags, datacenter: string): Choice[] {
  const [, turn, cluster] = /^(\d{1,9}):(.+)$/.exec(tags[tagPrefix + datacenter] ?? '') ?? []
  return cluster === undefined ? [] : [{ turn: Number(turn), cluster }]
}

function withChoices(tags: Tags, choices: ReadonlyMap<string, Choice>): Tags {
  const others = Object.entries(tags).filter(([name]) => !name.startsWith(tagPrefix))
  const ours = [...choices].map(([name, { turn, cluster }]) => [tagPrefix + name, `${turn}:${cluster}`])
  return Object.fromEntries([...others, ...ours]) as Tags
}
