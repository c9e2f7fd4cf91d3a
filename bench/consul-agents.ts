/**
 * Measures the load that client agents of Consul cause on three servers, ours and Consul's: when they register everything, at
 * rest, and after a restart of all servers. Both clusters run at the same time.
 *
 *     node scripts/executable.ts /tmp/proconsul
 *     node bench/consul-agents.ts /tmp/proconsul [--agents=300] [--settle=40] [--seconds=120]
 *
 * `--seconds` is the time at rest; 0 leaves that part out. Uses CPU time instead of elapsed time, because the machine may be
 * busy.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { BenchCluster } from './clusters.ts'
import { ConsulAgent } from './consul-agent.ts'
import { option } from './option.ts'
import { serversForConsulAgents, type Product } from './products.ts'

const program = process.argv.slice(2).find((argument) => !argument.startsWith('--'))
const count = option('agents', 300)
const seconds = option('seconds', 120)
/** Servers announce a new leader, and each agent compares its records within this time. */
const announcedMs = 3_000
const retryMs = 15_000
const settlingMs = option('settle', 40) * 1_000

interface Stats {
  readonly Stats: { readonly raft: { readonly applied_index: string } }
}

async function lastEntry(cluster: BenchCluster): Promise<number> {
  const { body } = await (await cluster.leader()).api.request('GET', '/v1/agent/self')
  return Number((JSON.parse(body.toString()) as Stats).Stats.raft.applied_index)
}

/** Resolves when every agent knows that the catalog has all of its records. */
async function synchronizeAll(agents: readonly ConsulAgent[]): Promise<void> {
  await Promise.all(
    agents.map(async (agent) => {
      await sleep(Math.random() * announcedMs)
      while (
        !(await agent.synchronize().then(
          () => true,
          () => false,
        ))
      ) {
        await sleep(retryMs * (1 + Math.random()))
      }
    }),
  )
}

const sum = (agents: readonly ConsulAgent[], field: 'calls' | 'writes'): number =>
  agents.reduce((total, agent) => total + agent[field], 0)

class Trial {
  readonly cluster: BenchCluster
  readonly agents: readonly ConsulAgent[]

  constructor(product: Product, net: number) {
    this.cluster = new BenchCluster(product, net)
    const servers = this.cluster.servers.map(({ host }) => host)
    this.agents = Array.from(
      { length: count },
      (_, number) => new ConsulAgent({ number, servers, members: count, services: 4, followed: 4 }),
    )
  }

  report(what: string, ...figures: readonly string[]): void {
    console.log(`| ${[this.cluster.product.name, what, ...figures].join(' | ')} |`)
  }

  async register(): Promise<void> {
    const [began, beganMs] = [this.cluster.processorSeconds(), performance.now()]
    await synchronizeAll(this.agents)
    const time = `${(this.cluster.processorSeconds() - began).toFixed(1)} s of CPU`
    this.report(`first registration, ${sum(this.agents, 'writes')} writes`, time, tookSince(beganMs))
  }

  /** Returns what reports the time since this call. */
  async rest(what: string): Promise<() => Promise<void>> {
    const { cluster, agents } = this
    const [time, beganMs, entry] = [cluster.processorSeconds(), performance.now(), await lastEntry(cluster)]
    const [calls, writes] = [sum(agents, 'calls'), sum(agents, 'writes')]
    return async () => {
      const seconds = (performance.now() - beganMs) / 1_000
      this.report(
        what,
        `${((100 * (cluster.processorSeconds() - time)) / seconds).toFixed(1)} % of a core`,
        `${((sum(agents, 'calls') - calls) / seconds).toFixed(1)} calls/s, ` +
          `${(await lastEntry(cluster)) - entry} log entries, ${sum(agents, 'writes') - writes} registrations`,
      )
    }
  }

  async restart(): Promise<void> {
    const { cluster, agents } = this
    const writes = sum(agents, 'writes')
    await Promise.all(cluster.servers.map((server) => cluster.kill(server)))
    const beganMs = performance.now()
    for (const server of cluster.servers) cluster.startAgent(server)
    await cluster.leader()
    const leads = tookSince(beganMs)
    await synchronizeAll(agents)
    this.report(
      'restart of all servers',
      `${cluster.processorSeconds().toFixed(1)} s of CPU`,
      `leader after ${leads}, all agents in sync after ${tookSince(beganMs)}, ` +
        `${sum(agents, 'writes') - writes} registrations`,
    )
  }

  async stop(): Promise<void> {
    for (const agent of this.agents) agent.stop()
    await this.cluster.stop()
  }
}

/** All of them at the same time, so that the machine is as busy for each. */
async function restTogether(trials: readonly Trial[], what: string, forMs: number): Promise<void> {
  await sleep(settlingMs)
  const reports = await Promise.all(trials.map((trial) => trial.rest(what)))
  await sleep(forMs)
  for (const report of reports) await report()
}

async function measure(trials: readonly Trial[]): Promise<void> {
  await Promise.all(trials.map(({ cluster }) => cluster.start()))
  if (seconds > 0) await restTogether(trials, 'without agents', settlingMs)
  for (const trial of trials) await trial.register()
  if (seconds > 0) {
    for (const agent of trials.flatMap(({ agents }) => agents)) agent.live()
    await restTogether(trials, 'at rest', seconds * 1_000)
  }
  for (const trial of trials) await trial.restart()
}

const tookSince = (beganMs: number): string => `${((performance.now() - beganMs) / 1_000).toFixed(1)} s`

console.log(
  `${count} agents with 4 services each\n\n| | | Three servers together | |\n| --- | --- | --- | --- |`,
)
const trials = serversForConsulAgents(program).map((product, at) => new Trial(product, 45 + at))
try {
  await measure(trials)
} finally {
  await Promise.all(trials.map((trial) => trial.stop()))
}
process.exit()
