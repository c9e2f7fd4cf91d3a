/** The servers known from gossip: their identity, address and status. */
import { Listeners } from '../../base/listeners.ts'
import type { GossipPool, PoolMember } from '../../gossip/index.ts'
import { serverOf, type ServerMember } from './tags.ts'

/** Consul servers from 1.8 on publish feature tags, which ours never do. */
const isForeign = ({ tags }: PoolMember): boolean =>
  tags['ft_fs'] !== undefined || tags['ft_si'] !== undefined

/** Consul servers are excluded: they accept neither our requests nor our log. */
export class ServerDirectory {
  /** Notified of each server of this datacenter that gossip does not admit. */
  readonly refused = new Listeners<[server: ServerMember]>()
  /** Notified of each server that claims this agent's name from another address. */
  readonly namesakes = new Listeners<[server: ServerMember]>()
  /** Notified of the servers behind each `retry_join` address that answers, even if the join is then refused. */
  readonly reached = new Listeners<[servers: readonly ServerMember[]]>()
  readonly changes = new Listeners()
  #foreign: readonly string[] = []
  #servers: ReadonlyMap<string, ServerMember> = new Map()
  /** Includes servers that gossip has removed, or whose name now belongs to another. */
  readonly #lastKnown = new Map<string, ServerMember>()

  readonly #isServer: (member: PoolMember) => boolean

  /** `isServer` tests the claim of a member's tags. */
  constructor(isServer: (member: PoolMember) => boolean = () => true) {
    this.#isServer = isServer
  }

  /** Empty before this call: Raft starts before gossip, with the addresses in its configuration. */
  follow(pool: GossipPool): void {
    this.#read(pool)
    pool.onEvent(({ member }) => {
      const server = serverOf(member)
      // A pruned member is gone before the pool is read again.
      if (server && !isForeign(member) && this.#isServer(member)) this.#lastKnown.set(server.id, server)
      // Thousands of clients may join simultaneously, and each event would otherwise scan all members.
      if (server || this.#isKnown(member)) this.#read(pool)
    })
  }

  /** A former server may now be a client. */
  #isKnown({ name }: PoolMember): boolean {
    return [...this.#servers.values()].some(({ node }) => node === name)
  }

  #read(pool: GossipPool): void {
    const servers = new Map<string, ServerMember>()
    const foreign: string[] = []
    for (const member of pool.members()) {
      const server = serverOf(member)
      if (!server || !this.#isServer(member)) continue
      if (isForeign(member)) {
        if (server.status === 'alive') foreign.push(server.node)
        continue
      }
      // A server that was reinstalled with its old name leaves its old ID behind as failed.
      if (servers.get(server.id)?.status !== 'alive') servers.set(server.id, server)
    }
    for (const [id, server] of servers) this.#lastKnown.set(id, server)
    this.#servers = servers
    this.#foreign = foreign
    this.changes.notify()
  }

  all(): Iterable<ServerMember> {
    return this.#servers.values()
  }

  /** Servers that have left, and that gossip no longer lists. After `force-leave -prune`, that is the case immediately. */
  pruned(): ServerMember[] {
    return [...this.#lastKnown.values()].filter(
      ({ id, status }) => status === 'left' && !this.#servers.has(id),
    )
  }

  alive(): ServerMember[] {
    return [...this.#servers.values()].filter(({ status }) => status === 'alive')
  }

  /** Names of Consul servers that are alive in our pool. */
  foreign(): readonly string[] {
    return this.#foreign
  }

  /** Returns the server at this address, preferring the live one if the address has been reused. */
  at(address: string): ServerMember | undefined {
    const there = [...this.#servers.values()].filter((server) => server.address === address)
    return there.find(({ status }) => status === 'alive') ?? there[0]
  }

  byId(id: string): ServerMember | undefined {
    return this.#servers.get(id)
  }

  nameOf(id: string): string | undefined {
    return this.#lastKnown.get(id)?.node
  }

  /**
   * Current address of a server. Gossip is more up to date than Raft's configuration: restarted containers come back at other addresses,
   * possibly all at the same time.
   */
  addressOf(id: string, configured: string): string {
    return this.#servers.get(id)?.address ?? configured
  }
}
