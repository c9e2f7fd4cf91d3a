/**
 * Shows whether agents keep more and more: runs three servers and two client agents with every feature under a steady load
 * with ever-new names, while agents fail and return. Prints what each uses every minute, and exits with code 1 unless that
 * ends on a plateau. It builds its own bundle, with the short retention times of `soak/shortened.ts`.
 *
 *     node scripts/run.mjs bench/soak.ts [--minutes=60] [--rate=10]
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { keptMemory, withMemoryProbe } from '../test/support/agent-memory.ts'
import { eventually } from '../test/support/eventually.ts'
import { Receiver } from '../test/support/receiver.ts'
import { bundleWith } from './bundles.ts'
import type { BenchAgent } from './clusters.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { clusterWithEveryFeature } from './soak/cluster.ts'
import { ask, Deployment, oneOf, restarting } from './soak/deployment.ts'
import { plateauOf, type Tolerance } from './soak/plateau.ts'
import { shortenedConstants } from './soak/shortened.ts'

const minutes = option('minutes', 60)
/** Operations per second, of which some are several requests. A deployment comes with every fiftieth. */
const rate = option('rate', 10)
const operationsPerDeployment = 50
const deploymentMs = 90_000
const runningMax = 1_000
/** More would mean that the load has not reached the features. */
const failedShareMax = 0.1
const MiB = 1_048_576

const tolerances: Readonly<Record<string, Tolerance>> = {
  'heap MB': { share: 0.03, amount: 1 },
  'buffers MB': { share: 0.03, amount: 0.5 },
  'resident MB': { share: 0.05, amount: 0 },
  'snapshot KB': { share: 0.05, amount: 0 },
  // They follow the requests in progress, and so the speed of the machine.
  descriptors: { share: 0.5, amount: 0 },
}

const folder = mkdtempSync(join(tmpdir(), 'proconsul-soak-'))
const receiver = await Receiver.start()
const cluster = clusterWithEveryFeature(bundleWith(shortenedConstants), folder, receiver.origin)
const [, , failingServer, , failingClient] = cluster.agents as BenchAgent[] & Record<2 | 4, BenchAgent>
Object.assign(process.env, withMemoryProbe)

const load = { isOver: false, running: 0 }
const outcomes = new Map<string, { done: number; failed: number; lastError: string }>()
const deployed = new Set<Deployment>()

/** Resolves with whether it worked. */
async function attempt(what: string, work: () => Promise<unknown>): Promise<boolean> {
  const outcome = outcomes.get(what) ?? { done: 0, failed: 0, lastError: '' }
  outcomes.set(what, outcome)
  load.running += 1
  try {
    await work()
    outcome.done += 1
    return true
  } catch (error) {
    outcome.failed += 1
    outcome.lastError = String(error).replaceAll(/\s+/g, ' ').slice(0, 160)
    return false
  } finally {
    load.running -= 1
  }
}

async function deployAndRemove(): Promise<void> {
  const deployment = new Deployment(cluster)
  if (await attempt('deploy', () => deployment.deploy())) deployed.add(deployment)
  await sleep(deploymentMs)
  deployed.delete(deployment)
  // For its last operations.
  await sleep(20_000)
  await attempt('remove', () => deployment.remove())
}

async function operateSteadily(): Promise<void> {
  const beganAtMs = performance.now()
  for (let begun = 0; !load.isOver; await sleep(100)) {
    for (const due = ((performance.now() - beganAtMs) / 1_000) * rate; begun < due; begun++) {
      if (load.running >= runningMax) continue
      if (begun % operationsPerDeployment === 0) void deployAndRemove()
      else if (deployed.size > 0) void attempt(...oneOf(Object.entries(oneOf([...deployed]).operations)))
    }
  }
}

async function untilServing({ api, host }: BenchAgent): Promise<void> {
  await eventually(`${host} gets a leaf`, () => ask(api, 'GET /v1/agent/connect/ca/leaf/first'))
}

/** Always the same two agents fail, so that the others grow old. */
async function failAndReturn(minute: number): Promise<void> {
  if (minute % 5 !== 0) return
  const failing = minute % 10 === 0 ? failingServer : failingClient
  restarting.add(failing)
  await cluster.kill(failing)
  await sleep(5_000)
  cluster.startAgent(failing)
  await attempt('restart', () => untilServing(failing))
  restarting.delete(failing)
}

async function snapshotBytes({ api }: BenchAgent): Promise<number> {
  return gunzipSync((await api.request('GET', '/v1/snapshot', { query: 'stale' })).body).length
}

/** In the order of `tolerances`, and then the processor time. */
async function usedBy(agent: BenchAgent): Promise<number[]> {
  const pid = agent.process?.pid
  await ask(agent.api, 'GET /v1/agent/metrics?format=prometheus')
  const { heap, buffers, resident } = await keptMemory(pid)
  // All servers have the same state.
  const snapshot = agent === cluster.servers[0] ? await snapshotBytes(agent) : 0
  const descriptors = readdirSync(`/proc/${pid}/fd`).length
  return [heap / MiB, buffers / MiB, resident / MiB, snapshot / 1_024, descriptors, processorTime(pid ?? 0)]
}

const samples = new Map(cluster.agents.map((agent): [BenchAgent, number[][]] => [agent, []]))
const printRow = (...cells: readonly unknown[]): void => console.log(`| ${cells.join(' | ')} |`)
const nameOf = (agent: BenchAgent): string =>
  `${cluster.servers.includes(agent) ? 'server' : 'client'} ${cluster.agents.indexOf(agent) + 1}`

async function sample(minute: number): Promise<void> {
  for (const [agent, series] of samples) {
    let used: number[] = []
    await attempt('measure', async () => (used = await usedBy(agent)))
    series.push(used)
    printRow(minute, nameOf(agent), ...used.map((value) => value.toFixed(1)))
  }
}

/** Returns what has grown. */
function judgeGrowth(): string[] {
  console.log()
  printRow('Median of the second and the last third', ...Object.keys(tolerances))
  return [...samples].flatMap(([agent, series]) => {
    const plateaus = Object.entries(tolerances).map(([column, tolerance], at) => ({
      column,
      ...plateauOf(
        series.map((used) => used[at] ?? NaN),
        tolerance,
      ),
    }))
    printRow(
      nameOf(agent),
      ...plateaus.map(({ earlier, later }) => `${earlier.toFixed(1)}, ${later.toFixed(1)}`),
    )
    return plateaus.filter(({ isFlat }) => !isFlat).map(({ column }) => `${column} of ${nameOf(agent)} grew`)
  })
}

/** Returns what has not worked. */
function judgeLoad(): string[] {
  console.log()
  printRow('Operation', 'Done', 'Failed', 'Last error')
  for (const [what, { done, failed, lastError }] of outcomes) printRow(what, done, failed, lastError)
  console.log(`\n${receiver.requests.length} notifications`)
  const failing = [...outcomes].filter(([, { done, failed }]) => failed > failedShareMax * (done + failed))
  const silent = receiver.requests.length === 0 ? ['no notification arrived'] : []
  return [...failing.map(([what]) => `"${what}" failed too often`), ...silent]
}

const interrupted = new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve))

async function soak(): Promise<void> {
  await cluster.start()
  for (const agent of cluster.agents) await untilServing(agent)
  printRow('minute', 'agent', ...Object.keys(tolerances), 'processor s')
  void operateSteadily()
  const beganAtMs = performance.now()
  for (let minute = 1; minute <= minutes; minute++) {
    await sleep(Math.max(0, beganAtMs + minute * 60_000 - performance.now()))
    await sample(minute)
    if (minute < minutes) await failAndReturn(minute)
  }
}

try {
  await Promise.race([soak(), interrupted])
  load.isOver = true
  const findings = [...judgeGrowth(), ...judgeLoad()]
  console.log(findings.length === 0 ? 'Verdict: a plateau' : `Verdict: ${findings.join('; ')}`)
  process.exitCode = findings.length === 0 ? 0 : 1
} finally {
  await cluster.stop()
  rmSync(folder, { recursive: true })
}
process.exit()
