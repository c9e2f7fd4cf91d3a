/** Three real servers and a real client agent, among simulated hosts. */
import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { getPriority, setPriority } from 'node:os'
import { join } from 'node:path'
import { Joiner, rejoinStaggerMs } from '../../src/agent/membership/joiner.ts'
import { processTag, processTagOf } from '../../src/agent/membership/sync-requests.ts'
import { systemClock as clock } from '../../src/agent/system-clock.ts'
import { silentLogger as log } from '../../src/base/logger.ts'
import { seededRandom } from '../../src/base/random.ts'
import { Secret } from '../../src/base/secret.ts'
import { Envelope } from '../../src/gossip/driver/envelope.ts'
import { openKeyring } from '../../src/gossip/index.ts'
import type { Tags } from '../../src/gossip/wire/serf-messages.ts'
import { eventually } from '../../test/support/eventually.ts'
import type { BenchAgent, BenchCluster } from '../clusters.ts'
import { identityOf } from '../identity.ts'
import { option } from '../option.ts'
import { processorTime } from '../processor-time.ts'
import { isOurs } from '../products.ts'
import { processSecretOf, type ClientSetup, type Order, type Security } from './orders.ts'
import { SimulatedPool } from './simulated-pool.ts'

/**
 * Every real host joins through the servers, each of which then sends it the whole pool. Three servers and the simulator have no
 * time for that on a small machine, so the others appear by gossip. The phase `joins` measures joins alone.
 */
const joinEvery = option('join-every', 20)

interface Self {
  readonly Member: { readonly Tags: Tags }
  readonly Stats: Readonly<Record<'raft' | 'serf_lan', Readonly<Record<string, string>>>>
}

export async function read<T>({ api }: BenchAgent, path: string, query = ''): Promise<T> {
  const { status, body } = await api.request('GET', path, { query })
  if (status !== 200) throw new Error(`${path} answered ${status}: ${body.toString()}`)
  return JSON.parse(body.toString()) as T
}

export const selfOf = (agent: BenchAgent): Promise<Self> => read(agent, '/v1/agent/self')

export class Datacenter {
  readonly cluster: BenchCluster
  readonly pool: SimulatedPool
  readonly simulator: ChildProcess
  /** The hosts that sent their inventory while the leader was waiting for it. */
  readonly confirmed = new Set<number>()
  #starts = 0
  #killedServerSeconds = 0

  private constructor(cluster: BenchCluster, pool: SimulatedPool, simulator: ChildProcess) {
    this.cluster = cluster
    this.pool = pool
    this.simulator = simulator
    simulator.on('message', (number: number) => this.confirmed.add(number))
    pool.syncRequests.add((number, namespace) => this.#order({ kind: 'sync', number, namespace }))
    pool.newLeaders.add(() => this.#order({ kind: 'new-leader' }))
    pool.changes.add(() => this.#order({ kind: 'servers', alive: this.#liveServers() }))
  }

  static async open(
    cluster: BenchCluster,
    size: number,
    security: Security | undefined,
  ): Promise<Datacenter> {
    const { Tags } = (await selfOf(await cluster.client())).Member
    const isConsul = !isOurs(cluster.product)
    const tagsOf = (number: number): Tags => ({
      ...Tags,
      id: identityOf(number).id,
      ...(!isConsul && { [processTag]: processTagOf(processSecretOf(number)) }),
    })
    const strict = { verifyIncoming: true, verifyOutgoing: true }
    const ring = await openKeyring(
      { key: security && new Secret(security.key), keyringFile: undefined, ...strict },
      log,
    )
    const pool = new SimulatedPool(size, tagsOf, new Envelope({ label: '', ring, ...strict }))
    for (const { host } of cluster.agents) await eventually(`${host} gossips`, () => pool.pushPull(host))
    const servers = await Promise.all(
      cluster.servers.map(async (server) => ({
        id: (await selfOf(server)).Member.Tags['id'] as string,
        host: server.host,
      })),
    )
    const setup: ClientSetup = {
      size,
      isConsul,
      servers,
      security,
      namespaces: cluster.product.namespaces ?? [],
    }
    const simulator = fork(join(import.meta.dirname, 'clients.ts'), [JSON.stringify(setup)], {
      execArgv: ['--max-semi-space-size=64', `--import=${join(import.meta.dirname, 'light-link.ts')}`],
    })
    // Real hosts take no processor time from the servers.
    setPriority(simulator.pid as number, Math.min(19, getPriority() + 3))
    await once(simulator, 'message')
    return new Datacenter(cluster, pool, simulator)
  }

  get size(): number {
    return this.pool.members.length
  }

  /** For a new host, and for one that returns. Resolves when it has joined. */
  async startHost(number: number): Promise<void> {
    this.pool.start(number)
    this.#order({ kind: 'start', number })
    if (this.#starts++ % joinEvery === 0)
      await Promise.all(this.#liveServers().map((host) => this.pool.join(number, host)))
  }

  failHost(number: number): void {
    this.pool.fail(number)
    this.#order({ kind: 'stop', number })
  }

  /** The pool learns of it at once. */
  async killServer(server: BenchAgent): Promise<void> {
    this.#killedServerSeconds += processorTime(server.process?.pid as number)
    await this.cluster.kill(server)
    this.pool.failReal(server.host)
  }

  /** The processor time of all servers so far. */
  serverSeconds(): number {
    const running = this.cluster.servers.flatMap((server) => server.process?.pid ?? [])
    return running.reduce((sum, pid) => sum + processorTime(pid), this.#killedServerSeconds)
  }

  /** Gives each host the product's join loop, with all servers in `retry_join`. Consul's agents join only once. */
  keepJoined(): void {
    if (!isOurs(this.cluster.product)) return
    const random = seededRandom(1)
    const joining = {
      retryJoin: this.cluster.servers.map(({ host }) => host),
      retryIntervalMs: 30_000,
      retryMax: 0,
    }
    const hasServers = (): boolean => this.#liveServers().length > 0
    const pool = {
      members: () => [],
      onEvent: (update: (event: never) => void) => this.pool.changes.add(() => update(undefined as never)),
      // The join at the start has been made already.
      join: async (hosts: readonly string[]) =>
        hasServers()
          ? 1
          : (await Promise.all(hosts.map((host) => this.pool.rejoin(host)))).filter(Boolean).length,
    }
    const parts = {
      pool,
      clock,
      log,
      isComplete: hasServers,
      giveUp: () => {},
      staggerMs: () => rejoinStaggerMs(this.size, random),
    }
    for (let number = 0; number < this.size; number++) {
      const joiner = new Joiner(parts, joining)
      joiner.add(() => (hasServers() ? [] : [{ name: 'a server' }]))
      joiner.start()
    }
  }

  #liveServers(): readonly string[] {
    return this.cluster.servers.map(({ host }) => host).filter((host) => this.pool.isAlive(host))
  }

  #order(order: Order): void {
    this.simulator.send(order)
  }
}
