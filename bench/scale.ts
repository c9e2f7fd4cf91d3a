/**
 * Shows what three servers need for a large registry: fills it through the API, then measures memory, starts, elections,
 * and the delay of a change to thousands of blocking queries. Gossip takes no part, because the nodes are only records.
 *
 *     node scripts/executable.ts /tmp/proconsul
 *     node bench/scale.ts /tmp/proconsul [--nodes=10000] [--instances=20] [--watchers=4000] [--rounds=5]
 */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../test/support/eventually.ts'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { failoverMs } from './failover.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { steadyProduct } from './products.ts'
import { wakeUps } from './wake-ups.ts'

const nodes = option('nodes', 10_000)
/** On each node. */
const instances = option('instances', 20)
const watchers = option('watchers', 4_000)
/** Of updates, and of kills of the leader. */
const rounds = option('rounds', 5)
const services = 1_000
const writers = 16
/** Consul's limit is 128 operations per transaction. */
const nodesAtOnce = Math.max(1, Math.floor(128 / (1 + 2 * instances)))

const product = steadyProduct(process.argv.slice(2).find((argument) => !argument.startsWith('--')))
const cluster = new BenchCluster(product, 47)
/** For a transaction, on a busy machine. */
const timeoutMs = 600_000

function operationsFor(node: number): object[] {
  const Node = `node-${node}`
  const Address = `10.${node >> 16}.${(node >> 8) & 255}.${node & 255}`
  const operations: object[] = [{ Node: { Verb: 'set', Node: { Node, Address } } }]
  for (let number = 0; number < instances; number++) {
    const ID = `instance-${number}`
    const Service = `service-${(node * instances + number) % services}`
    const service = { ID, Service, Port: 8_000 + number, Tags: ['v1', 'production'], Meta: { rack: 'a1' } }
    const check = { Node, CheckID: `alive-${number}`, Name: 'alive', Status: 'passing', ServiceID: ID }
    operations.push({ Service: { Verb: 'set', Node, Service: service } })
    operations.push({ Check: { Verb: 'set', Check: check } })
  }
  return operations
}

async function fill({ api }: BenchAgent): Promise<void> {
  let next = 0
  const write = async (): Promise<void> => {
    while (next < nodes) {
      const first = next
      next += nodesAtOnce
      const numbers = Array.from({ length: Math.min(nodesAtOnce, nodes - first) }, (_, at) => first + at)
      const body = JSON.stringify(numbers.flatMap(operationsFor))
      await eventually(
        'the transaction is accepted',
        async () => {
          const reply = await api.request('PUT', '/v1/txn', { body })
          if (reply.status === 200) return true
          throw new Error(reply.body.toString().slice(0, 300))
        },
        timeoutMs,
      )
    }
  }
  await Promise.all(Array.from({ length: writers }, write))
}

/** Of a process, in megabytes. */
function memory(agent: BenchAgent): { readonly now: number; readonly most: number } {
  const { unshared, residentPeak } = memoryOf(agent.process?.pid)
  return { now: Math.round(unshared), most: Math.round(residentPeak) }
}

const print = (...cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`)

function printMemory(): void {
  const each = cluster.servers.map((server) => memory(server))
  const [least, most] = [Math.min, Math.max].map((pick) => pick(...each.map(({ now }) => now)))
  const ever = Math.max(...each.map((server) => server.most))
  print('Memory of a server', `${least} to ${most} MB, at most ${ever} MB with the program file`)
}

const workedOf = ({ process }: BenchAgent): number => processorTime(process?.pid ?? 0)
const seconds = (sinceMs: number): string => `${((performance.now() - sinceMs) / 1_000).toFixed(1)} s`

/** Starts a stopped server, and waits until it has the latest write. */
async function startAgain(server: BenchAgent, what: string): Promise<void> {
  const leader = await cluster.leader()
  await product.put(leader.api, 'mark', what)
  const index = await appliedIndexOf(leader)
  const beganAtMs = performance.now()
  cluster.startAgent(server)
  // A read would not tell, because a server forwards reads until it has caught up.
  while ((await appliedIndexOf(server).catch(() => 0)) < index) await sleep(100)
  const worked = workedOf(server).toFixed(1)
  print(what, `${seconds(beganAtMs)}, with ${worked} s of processor time`)
}

async function appliedIndexOf({ url }: BenchAgent): Promise<number> {
  const self = (await (await fetch(`${url}/v1/agent/self`)).json()) as {
    Stats: { raft: { applied_index: string } }
  }
  return Number(self.Stats.raft.applied_index)
}

try {
  await cluster.start()
  const beganAtMs = performance.now()
  await fill(await cluster.leader())
  print(
    `${(nodes * instances).toLocaleString('en')} instances on ${nodes.toLocaleString('en')} nodes`,
    'Result',
  )
  print('---', '---')
  const busiest = Math.max(...cluster.servers.map(workedOf)).toFixed(0)
  const registered = `${seconds(beganAtMs)}, with ${busiest} s of processor time on the busiest server`
  printMemory()
  print('Registration of everything', registered)

  // The first server has no address to join, so with an empty disk it would wait until the others try it again.
  const first = await cluster.leader()
  const follower = cluster.servers.findLast((server) => server !== first) as BenchAgent
  await cluster.kill(follower)
  await startAgain(follower, 'Start of a server from its disk')
  await cluster.kill(follower)
  rmSync(cluster.dataDir(follower), { recursive: true })
  await startAgain(follower, 'Start with an empty disk, with a snapshot from the leader')

  const leader = await cluster.leader()
  const times = await wakeUps(leader, product.port, { watchers, rounds })
  const sorted = times.toSorted((a, b) => a - b).map((ms) => `${(ms / 1_000).toFixed(1)} s`)
  print(
    `The last of ${watchers.toLocaleString('en-US')} blocking queries has its answer after one update`,
    `median ${sorted[sorted.length >> 1]}, worst ${sorted.at(-1)}`,
  )
  const [middle, worst] = await failoverMs(cluster, rounds)
  print('Writes again after `kill -9` of the leader', `median ${middle} ms, worst ${worst} ms`)
} finally {
  await cluster.stop()
}
process.exit()
