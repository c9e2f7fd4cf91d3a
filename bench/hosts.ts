/**
 * Measures what the caches of many hosts cost three servers, and how soon the last host knows of a change.
 *
 *     node bench/hosts.ts [--hosts=2000] [--followed=20] [--services=200] [--instances=10]
 *                                         [--changes=50] [--seconds=16]
 *
 * Each host follows `followed` of the services, and `changes` instances a second change their health. One process simulates all
 * hosts. It shares the machine with the servers, so its own cost is printed too. If it is always busy, it limits the result.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { AgentLink } from '../src/agent/link/index.ts'
import { silentLogger } from '../src/base/logger.ts'
import { seededRandom, shuffle } from '../src/base/random.ts'
import type { Subject } from '../src/features/cache/protocol.ts'
import { apiRequest } from '../src/ports/request.ts'
import { plainText } from '../src/rpc/credentials.ts'
import { eventually } from '../test/support/eventually.ts'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { steadyProduct } from './products.ts'
import { SimulatedHost } from './simulated-host.ts'
import { knownServer, simulatedLink } from './simulated-link.ts'

const hostCount = option('hosts', 2_000)
const followed = option('followed', 20)
const serviceCount = option('services', 200)
const instances = option('instances', 10)
const changesPerSecond = option('changes', 50)
const seconds = option('seconds', 16)
const giveUpMs = 60_000
if (followed > serviceCount) throw new Error(`--followed=${followed} needs at least --services=${followed}`)

const random = seededRandom(1)
const cluster = new BenchCluster(steadyProduct(), 71)
/** Without gossip, the servers always count as alive. */
const known = cluster.servers.map(({ host }) => knownServer(host, host))
const writer = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials: plainText })
const subjects = Array.from({ length: serviceCount }, (_, number): Subject => `service:s${number}`)
const hosts = Array.from({ length: hostCount }, () => {
  const own = shuffle([...subjects], random).slice(0, followed)
  return new SimulatedHost(
    own,
    simulatedLink(() => known, random),
    random,
  )
})

interface Write {
  readonly subject: Subject
  readonly index: number
  readonly sentAtMs: number
}

let revision = 0

/** Registers an instance with a check that differs from the last one. The link, unlike HTTP, tells the index of a write. */
async function write({ host }: BenchAgent, service: number, instance: number): Promise<Write> {
  const node = service * instances + instance
  const Status = ++revision % 2 === 0 ? 'passing' : 'warning'
  const request = apiRequest('PUT', '/v1/catalog/register', {
    Node: `node-${node}`,
    Address: `10.${node >> 16}.${(node >> 8) & 255}.${node & 255}`,
    Service: { Service: `s${service}`, Port: 80, Tags: ['v1'] },
    Check: { CheckID: 'up', Name: 'up', ServiceID: `s${service}`, Status, Output: `probe ${revision}` },
  })
  const sentAtMs = performance.now()
  const { appliedIndex, body } = await writer.request(`${host}:8300`, request)
  if (appliedIndex === undefined) throw new Error(`a registration failed: ${body.toString()}`)
  return { subject: subjects[service] as Subject, index: appliedIndex, sentAtMs }
}

async function changeInstances(leader: BenchAgent): Promise<readonly Write[]> {
  const beganMs = performance.now()
  const writes: Promise<Write>[] = []
  while (writes.length < changesPerSecond * seconds) {
    const leftMs = beganMs + (writes.length * 1_000) / changesPerSecond - performance.now()
    if (leftMs > 0) await sleep(leftMs)
    const written = write(leader, random.below(serviceCount), random.below(instances))
    // `Promise.all` reports it later.
    written.catch(() => {})
    writes.push(written)
  }
  return Promise.all(writes)
}

/** From sending each write until the last of the hosts that follow it has it. */
async function delaysOf(writes: readonly Write[]): Promise<string> {
  const newest = Math.max(...writes.map(({ index }) => index))
  await eventually(
    'all hosts have all changes',
    () => hosts.every(({ position }) => position >= newest),
    giveUpMs,
  )
  const delays = writes.flatMap(({ subject, index, sentAtMs }) => {
    const times = hosts.flatMap((host) => host.learnedAtMs(subject, index) ?? [])
    return times.length > 0 ? [Math.max(...times) - sentAtMs] : []
  })
  delays.sort((a, b) => a - b)
  const at = (share: number): string => `${delays[Math.ceil(share * delays.length) - 1]?.toFixed(0)} ms`
  return `the last host knows after ${at(0.5)} (median), ${at(0.99)} (99 %), ${at(1)} (maximum)`
}

/** Waits for every host, and tells how many of them opened a stream since then, and when the last one had it confirmed. */
async function untilFollowing(sinceMs: number): Promise<string> {
  // A confirmation of a killed server may still be under way for a moment.
  const isFollowing = (host: SimulatedHost): boolean => host.isConfirmedSince(sinceMs + 1_000)
  await eventually('all hosts follow a server', () => hosts.every(isFollowing), giveUpMs)
  const times = hosts.map(({ resumedAtMs }) => resumedAtMs - sinceMs).filter((ms) => ms > 0)
  return `${times.length} hosts are current after ${(Math.max(0, ...times) / 1_000).toFixed(1)} s`
}

async function restart(servers: readonly BenchAgent[]): Promise<string> {
  const killedAtMs = performance.now()
  await Promise.all(servers.map((server) => cluster.kill(server)))
  for (const server of servers) cluster.startAgent(server)
  if (servers.length === 1) return untilFollowing(killedAtMs)
  await cluster.leader()
  const electedMs = performance.now() - killedAtMs
  return `${await untilFollowing(killedAtMs)}; a leader answers after ${(electedMs / 1_000).toFixed(1)} s`
}

const updates = (): number => hosts.reduce((sum, host) => sum + host.updates, 0)

/** Prints a row. `run` returns its last cell. A restarted server counts from its start. */
async function measure(what: string, run: () => Promise<string>): Promise<void> {
  const pids = (): number[] => [
    ...cluster.servers.map((server) => server.process?.pid as number),
    process.pid,
  ]
  const before = new Map(pids().map((pid) => [pid, processorTime(pid)]))
  const beganMs = performance.now()
  const [loop, updatesBefore] = [performance.eventLoopUtilization(), updates()]
  const result = await run()
  const busy = (100 * performance.eventLoopUtilization(loop).utilization).toFixed(0)
  const tookMs = performance.now() - beganMs
  const loads = pids().map((pid) => ((processorTime(pid) - (before.get(pid) ?? 0)) * 100_000) / tookMs)
  const memories = pids().map((pid) => memoryOf(pid).unshared)
  const ofServers = (values: readonly number[]): string =>
    values
      .slice(0, -1)
      .map((value) => value.toFixed(0))
      .join(', ')
  const simulator = `${loads.at(-1)?.toFixed(0)} %, busy ${busy} %, ${memories.at(-1)?.toFixed(0)} MB`
  const rate = (((updates() - updatesBefore) * 1_000) / tookMs).toFixed(0)
  const cells = [what, `${ofServers(loads)} %`, `${ofServers(memories)} MB`, rate, simulator, result]
  console.log(`| ${cells.join(' | ')} |`)
}

const rest = (): Promise<string> => sleep((seconds * 1_000) / 4, '')
const ticker = setInterval(() => hosts.forEach((host) => host.tick()), 1_000)
try {
  await cluster.start()
  const leader = await cluster.leader()
  for (let instance = 0; instance < instances; instance++) {
    await Promise.all(subjects.map((_, service) => write(leader, service, instance)))
  }
  console.log(
    `${hostCount} hosts follow ${followed} of ${serviceCount} services with ${instances} instances each.\n`,
  )
  console.log(
    '| | Each server, of a core | Their memory | Updates a second | Simulator | Result |\n| --- | --- | --- | --- | --- | --- |',
  )
  await measure('Without hosts', rest)
  await measure('All hosts start', () => {
    const beganMs = performance.now()
    for (const host of hosts) host.start()
    return untilFollowing(beganMs)
  })
  await measure('No changes', rest)
  await measure(`${changesPerSecond} changes a second`, async () => {
    const writes = await changeInstances(await cluster.leader())
    return delaysOf(writes)
  })
  await measure('A follower is killed and restarted', async () => restart([await cluster.follower()]))
  await measure('All servers are killed and restarted', () => restart(cluster.servers))
} finally {
  clearInterval(ticker)
  for (const host of hosts) host.stop()
  writer.close()
  await cluster.stop()
}
