/** Three servers of one product on loopback addresses, and client agents if wanted. */
import { spawn, type ChildProcess } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ApiClient } from '../src/api/client/client.ts'
import { eventually } from '../test/support/eventually.ts'
import { processorTime } from './processor-time.ts'
import type { Product } from './products.ts'

/** The machine may be busy. */
const startWithinMs = 300_000

export interface BenchAgent {
  readonly host: string
  /** Base of its HTTP API. */
  readonly url: string
  readonly api: ApiClient
  /** At the ordinary port, even if `api` uses a listener. */
  readonly admin: ApiClient
  process: ChildProcess | undefined
}

export class BenchCluster {
  readonly product: Product
  readonly servers: readonly BenchAgent[]
  /** The servers first. */
  readonly agents: readonly BenchAgent[]
  /** As root, client agents run in this group, by which the firewall knows their packets. */
  readonly clientGroup: number
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))

  constructor(product: Product, net: number, clients = 0) {
    this.product = product
    this.clientGroup = 60_000 + net
    const { servers = 3 } = product
    this.agents = Array.from({ length: servers + clients }, (_, index) => {
      const host = `127.0.${net}.${index + 1}`
      const url = `http://${host}:${product.loadPort ?? product.port}`
      const admin = new ApiClient({ address: `http://${host}:${product.port}` })
      return {
        host,
        url,
        admin,
        api: product.loadPort ? new ApiClient({ address: url }) : admin,
        process: undefined,
      }
    })
    this.servers = this.agents.slice(0, servers)
  }

  async start(): Promise<void> {
    for (const agent of this.agents) this.startAgent(agent)
    const { admin: api } = await this.leader()
    for (const Name of this.product.namespaces ?? []) {
      const create = async () =>
        (await api.request('PUT', '/v1/namespace', { body: JSON.stringify({ Name }) })).status === 200
      await eventually(`the namespace ${Name} exists`, create)
    }
  }

  dataDir(agent: BenchAgent): string {
    return join(this.#folder, String(this.agents.indexOf(agent) + 1))
  }

  /** Has the agent's standard output. */
  outputFile(agent: BenchAgent): string {
    return `${this.dataDir(agent)}.out`
  }

  startAgent(agent: BenchAgent): void {
    const number = this.agents.indexOf(agent) + 1
    const hosts = this.agents.map(({ host }) => host)
    const args = this.product.args({ number, hosts, dataDir: this.dataDir(agent) })
    const output = openSync(this.outputFile(agent), 'a')
    const gid = number > 3 && process.getuid?.() === 0 ? this.clientGroup : undefined
    agent.process = spawn(this.product.program, args, { gid, stdio: ['ignore', output, 'ignore'] })
    closeSync(output)
  }

  async leader(): Promise<BenchAgent> {
    const untilMs = performance.now() + startWithinMs
    while (performance.now() < untilMs) {
      for (const server of this.servers.filter(({ process }) => process !== undefined)) {
        if (await this.product.leads(server.admin, server.host).catch(() => false)) return server
      }
      if (this.servers.every(({ process }) => process?.exitCode)) {
        const command = this.servers[0]?.process?.spawnargs.join(' ')
        throw new Error(`all servers of ${this.product.name} have ended; to see why, run ${command}`)
      }
      await sleep(20)
    }
    throw new Error(`${this.product.name} has no leader after ${startWithinMs / 1_000} s`)
  }

  async follower(): Promise<BenchAgent> {
    const leader = await this.leader()
    return this.servers.find((server) => server !== leader) as BenchAgent
  }

  /** The first client agent, once it reaches the servers. */
  async client(): Promise<BenchAgent> {
    const client = this.agents[3] as BenchAgent
    const isReady = async (): Promise<boolean> =>
      (await client.api.request('GET', '/v1/catalog/service/consul')).body.includes('"ServiceName"')
    await eventually(`the client agent of ${this.product.name} reaches the servers`, isReady, startWithinMs)
    return client
  }

  /** Of all agents that run. */
  processorSeconds(): number {
    return this.agents.reduce((sum, { process }) => sum + (process?.pid ? processorTime(process.pid) : 0), 0)
  }

  /** Of the servers that run. */
  serverSeconds(): number {
    return this.servers.reduce((sum, { process }) => sum + (process?.pid ? processorTime(process.pid) : 0), 0)
  }

  kill(agent: BenchAgent): Promise<void> {
    const { process } = agent
    agent.process = undefined
    if (!process || process.exitCode !== null || process.signalCode !== null) return Promise.resolve()
    const gone = new Promise<void>((resolve) => process.once('exit', () => resolve()))
    process.kill('SIGKILL')
    return gone
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => this.kill(agent)))
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

/** Runs `use` with a fresh cluster of each product. */
export async function withClusters(
  products: readonly Product[],
  { hasClient }: { readonly hasClient: boolean },
  use: (clusters: readonly BenchCluster[]) => Promise<void>,
): Promise<void> {
  const clusters = products.map(
    (product, at) => new BenchCluster(product, 41 + at, hasClient && product.name !== 'etcd' ? 1 : 0),
  )
  const stop = (): Promise<unknown> => Promise.all(clusters.map((cluster) => cluster.stop()))
  // A frozen server would outlive Ctrl-C.
  const interrupt = (): void => void stop().finally(() => process.exit(130))
  process.once('SIGINT', interrupt)
  try {
    await Promise.all(clusters.map((cluster) => cluster.start()))
    await use(clusters)
  } finally {
    process.off('SIGINT', interrupt)
    await stop()
  }
}
