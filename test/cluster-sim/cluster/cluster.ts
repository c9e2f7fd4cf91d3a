/** The hosts of a run, as their operator knows them. */
import { Dice } from '../../model/run/dice.ts'
import type { World } from '../host/world.ts'
import type { Run } from '../run.ts'
import type { Settings } from '../settings.ts'
import { joinNames, westJoinName } from './config.ts'
import { Host, nodeIdFile, type Datacenter, type Role } from './host.ts'
import type { Reply, Sending } from './http.ts'

/** Steps name hosts by their role, which keeps its meaning when other steps are left out. */
export type Target = 'a' | 'b' | 'leader' | 'follower' | 'first-server' | 'last-server' | 'west'

export interface RaftServer {
  readonly ID: string
  readonly Address: string
  readonly Voter: boolean
}

export class Cluster {
  readonly world: World
  readonly settings: Settings
  /** Also the retired ones. */
  readonly everyHost: Host[] = []
  /** The servers on which a majority may depend, also those that are off but may still be members. */
  readonly group = new Set<Host>()
  readonly serverStartsMs: number[] = []
  /** When an operator last transferred the leadership. */
  transferredMs = Number.NEGATIVE_INFINITY
  /** When a server last learned of a new leader. */
  electedMs = Number.NEGATIVE_INFINITY
  /** The operator is changing the set of servers, or their state. */
  isChanging = false
  /** The operator knows that empty servers may found a cluster now. */
  expectsFounding = true
  /** The `format_level` in the files of the servers in `east`. */
  heldLevel: number | undefined
  /** Called after a host was added. */
  readonly onNewHost = new Set<() => void>()
  readonly #run: Run
  readonly #dice: Dice
  #addresses = 0

  constructor(run: Run) {
    this.#run = run
    this.world = run.world
    this.settings = run.settings
    this.#dice = new Dice(run.seed)
  }

  get hosts(): Host[] {
    return this.everyHost.filter(({ isRetired }) => !isRetired)
  }

  /** Of the primary datacenter. */
  get servers(): Host[] {
    return this.hosts.filter(({ isServer, datacenter }) => isServer && datacenter === 'east')
  }

  get west(): Host | undefined {
    return this.hosts.find(({ datacenter }) => datacenter === 'west')
  }

  voters(datacenter: Datacenter): Host[] {
    return [...this.group].filter((host) => host.datacenter === datacenter)
  }

  newAddress(datacenter: Datacenter): string {
    return `10.${datacenter === 'east' ? 1 : 2}.0.${++this.#addresses}`
  }

  /** A host that has its tokens, but has not started. */
  add(name: string, role: Role, address = this.newAddress(role.datacenter)): Host {
    const host = new Host(this.#run, name, role, this.world.addMachine(address))
    const { tokens } = this.#run
    Object.assign(host.tokens, { agent: tokens.issue('agent'), dns: tokens.issue('dns') })
    this.everyHost.push(host)
    for (const notify of this.onNewHost) notify()
    return host
  }

  addServer(address?: string): Host {
    const number = this.everyHost.filter(({ name }) => name.startsWith('s')).length + 1
    const host = this.add(`s${number}`, { isServer: true, datacenter: 'east' }, address)
    const { servers, firstServerBootstraps, hasAscendingIds } = this.settings
    if (hasAscendingIds) host.machine.disk.write(nodeIdFile, this.#run.tokens.newSecret())
    const isAlone = servers === 1 || firstServerBootstraps
    if (!isAlone || number === 1) host.config['bootstrap_expect'] = isAlone ? 1 : servers
    return host
  }

  /** Points the names in `retry_join` at the first of these servers. */
  publishServers(servers: readonly Host[] = this.servers): void {
    for (const [at, name] of joinNames.entries())
      this.world.network.addressByName.set(name, (servers[at % servers.length] as Host).address)
    this.publishWest()
  }

  publishWest(): void {
    if (this.west) this.world.network.addressByName.set(westJoinName, this.west.address)
  }

  async find(target: Target): Promise<Host | undefined> {
    const { servers } = this
    if (target === 'a' || target === 'b') return this.hosts.find(({ name }) => name.startsWith(target))
    if (target === 'west') return this.west
    if (target === 'first-server' || target === 'last-server')
      return servers.at(target === 'first-server' ? 0 : -1)
    if (target !== 'leader' && target !== 'follower')
      throw new Error(`a step cannot name the host "${String(target)}"; see the type Target`)
    const views = await Promise.all(
      servers.map((host) => host.get<string>('/v1/status/leader', { timeoutMs: 50 })),
    )
    const leader = servers.find(({ address }, at) => views[at] === `${address}:8300`)
    return target === 'leader' ? leader : servers.find((host) => host !== leader)
  }

  /** Any running agent of the primary datacenter. */
  anyHost(): Host {
    const hosts = this.hosts.filter(({ datacenter }) => datacenter === 'east')
    const running = hosts.filter(({ runningSinceMs }) => runningSinceMs < Infinity)
    return this.#dice.pick(running.length > 0 ? running : hosts)
  }

  /** Repeats a request at changing agents until it succeeds, or is refused with a text that matches `done`. */
  async insist(line: string, sending: Sending = {}, done?: RegExp): Promise<Reply> {
    for (; ; await this.world.sleep(500)) {
      const reply = await this.anyHost().ask(line, sending)
      if (reply.status === 200 || done?.test(reply.body.toString())) return reply
    }
  }

  async raftServers(): Promise<RaftServer[] | undefined> {
    const target = '/v1/operator/raft/configuration'
    return (await this.anyHost().get<{ Servers: RaftServer[] }>(target, { timeoutMs: 2_000 }))?.Servers
  }

  /** Exactly the present servers vote, and autopilot calls them healthy. */
  async isHealthy(): Promise<boolean> {
    const health = await this.anyHost().get<{ Servers: RaftServer[] }>('/v1/operator/autopilot/health', {
      timeoutMs: 2_000,
    })
    const members = health?.Servers.map(({ Address, Voter }) => `${Address} ${Voter}`)
    return (
      members?.toSorted().join() ===
      this.servers
        .map(({ address }) => `${address}:8300 true`)
        .toSorted()
        .join()
    )
  }
}
