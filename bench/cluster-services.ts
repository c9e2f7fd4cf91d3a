/**
 * Measures what healthy services cost three servers that own them: some send a heartbeat every 10 s, through all servers in
 * turn, and as many have a TCP check with that interval. Exits with code 1 if they write to the log or change their status.
 *
 *     node bench/cluster-services.ts [--instances=5000] [--seconds=20]
 */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../test/support/eventually.ts'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { withClusterServices } from './products.ts'

/** Of each kind. */
const instances = option('instances', 5_000)
const seconds = option('seconds', 20)
const intervalMs = 10_000
const hosts = Array.from({ length: 250 }, (_, at) => `127.0.78.${at + 1}`)
const port = 18_080
const cluster = new BenchCluster(withClusterServices('127.0.78.0/24'), 77)
const counts = { probes: 0, heartbeats: 0, failures: 0 }

const serverFor = (turn: number): BenchAgent => cluster.servers[turn % 3] as BenchAgent

async function send(turn: number, method: string, target: string, body?: object): Promise<string> {
  const [path = '', query = ''] = target.split('?')
  const reply = await serverFor(turn).api.request(method, path, {
    query,
    body: body ? JSON.stringify(body) : '',
  })
  if (reply.status !== 200) throw new Error(`${method} ${target}: ${reply.status} ${reply.body.toString()}`)
  return reply.body.toString()
}

async function register(kind: string, checkOf: (host: string) => object): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    for (let at = next++; at < instances; at = next++) {
      const Address = hosts[at % hosts.length] as string
      const service = { ID: `${kind}-${at}`, Name: `${kind}-${at % 100}`, Address, Port: port }
      await send(at, 'PUT', '/v1/agent/service/register', { ...service, Check: checkOf(Address) })
    }
  }
  await Promise.all(Array.from({ length: 96 }, work))
}

/** Spreads the heartbeats evenly, each with an output of its own. */
async function beat(forMs: number): Promise<void> {
  const beganMs = performance.now()
  const pending = new Set<Promise<unknown>>()
  for (let sent = 0; performance.now() - beganMs < forMs; await sleep(5)) {
    for (const due = ((performance.now() - beganMs) / intervalMs) * instances; sent < due; sent++) {
      const done: Promise<unknown> = send(
        sent,
        'PUT',
        `/v1/agent/check/pass/service:ttl-${sent % instances}?note=${sent}`,
      )
        .then(
          () => (counts.heartbeats += 1),
          () => (counts.failures += 1),
        )
        .finally(() => pending.delete(done))
      pending.add(done)
    }
  }
  await Promise.all(pending)
}

interface Stats {
  readonly Stats: { readonly raft: { readonly last_log_index: string } }
}

const pidOf = ({ process }: BenchAgent): number => process?.pid ?? 0
const unhealthy = async (): Promise<number> =>
  (JSON.parse(await send(0, 'GET', '/v1/health/state/critical')) as []).length
const logIndex = async (): Promise<number> =>
  Number((JSON.parse(await send(0, 'GET', '/v1/agent/self')) as Stats).Stats.raft.last_log_index)

async function measure(): Promise<void> {
  const emptyMb = cluster.servers.map((server) => memoryOf(pidOf(server)).unshared)
  const beganMs = performance.now()
  await register('tcp', (host) => ({ TCP: `${host}:${port}`, Interval: '10s' }))
  await register('ttl', () => ({ TTL: '2m', Status: 'passing' }))
  await eventually('all instances are passing', async () => (await unhealthy()) === 0)
  console.log(
    `All were registered and passing after ${((performance.now() - beganMs) / 1_000).toFixed(0)} s.`,
  )
  // Warms the servers up.
  await beat(intervalMs / 2)
  const before = {
    ...counts,
    index: await logIndex(),
    times: cluster.servers.map((each) => processorTime(pidOf(each))),
  }
  await beat(seconds * 1_000)
  const times = cluster.servers.map((each, at) => processorTime(pidOf(each)) - (before.times[at] ?? 0))
  const [entries, critical, leader] = [
    (await logIndex()) - before.index,
    await unhealthy(),
    await cluster.leader(),
  ]
  console.log(`${instances} instances with a heartbeat and ${instances} with a TCP check, for ${seconds} s:`)
  console.log(
    `${counts.heartbeats - before.heartbeats} heartbeats (${counts.failures} failed), ${counts.probes - before.probes} probes`,
  )
  console.log(`${entries} log entries, ${critical} critical checks\n`)
  console.log('| Server | % of a core | MB empty | MB now |\n| --- | --- | --- | --- |')
  for (const [at, server] of cluster.servers.entries()) {
    const figures = [(100 * (times[at] ?? 0)) / seconds, emptyMb[at] ?? 0, memoryOf(pidOf(server)).unshared]
    console.log(
      `| ${server === leader ? 'leader' : 'follower'} | ${figures.map((each) => each.toFixed(0)).join(' | ')} |`,
    )
  }
  if (entries + critical + counts.failures > 0) process.exitCode = 1
}

const targets = hosts.map((host) =>
  createServer((socket) => {
    counts.probes += 1
    socket.destroy()
  }).listen(port, host),
)
try {
  await Promise.all(targets.map((target) => once(target, 'listening')))
  await cluster.start()
  await measure()
} finally {
  await cluster.stop()
  for (const target of targets) target.close()
}
