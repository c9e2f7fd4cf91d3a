/** Three real servers and a real client agent, among simulated hosts. */
import { getPriority, setPriority } from 'node:os'
import type { Tags } from '../../src/gossip/wire/serf-messages.ts'
import type { BenchAgent, BenchCluster } from '../clusters.ts'
import { identityOf } from '../identity.ts'
import { processorTime } from '../processor-time.ts'
import { isOurs } from '../products.ts'
import type { Security } from './orders.ts'
import { timing } from './set-ups.ts'
import { SimulatedHosts } from './simulated-hosts.ts'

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
  /** The same agents without simulated hosts. Only the idle phase needs it, and stops it. */
  readonly control: BenchCluster
  readonly hosts: SimulatedHosts
  #killedServerSeconds = 0

  private constructor(cluster: BenchCluster, control: BenchCluster, hosts: SimulatedHosts) {
    this.cluster = cluster
    this.control = control
    this.hosts = hosts
  }

  static async open(
    { cluster, control }: Pick<Datacenter, 'cluster' | 'control'>,
    size: number,
    security: Security | undefined,
  ): Promise<Datacenter> {
    const { product, agents, servers } = cluster
    const { Tags: consulTags } = (await selfOf(await cluster.client())).Member
    const hosts = await SimulatedHosts.open({
      setup: {
        size,
        isConsul: !isOurs(product),
        servers: servers.map(({ host }) => host),
        security,
        namespaces: product.namespaces ?? [],
        flags: [timing],
      },
      identities: Array.from({ length: size }, (_, number) => identityOf(number)),
      reals: agents.map(({ host }) => host),
      consulTags,
    })
    // Real hosts take no processor time from the servers.
    setPriority(hosts.simulator.pid as number, Math.min(19, getPriority() + 3))
    return new Datacenter(cluster, control, hosts)
  }

  get size(): number {
    return this.hosts.pool.members.length
  }

  /** The pool learns of it at once. */
  async killServer(server: BenchAgent): Promise<void> {
    this.#killedServerSeconds += processorTime(server.process?.pid as number)
    await this.cluster.kill(server)
    this.hosts.pool.failReal(server.host)
  }

  /** The processor time of all servers so far. */
  serverSeconds(): number {
    return this.#killedServerSeconds + this.cluster.serverSeconds()
  }
}
