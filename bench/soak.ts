/**
 * Shows whether agents keep more and more: runs three servers and two client agents with every feature under a steady load
 * with ever-new names, while agents are killed and return. Prints what each uses every minute, and each failure. Exits with
 * code 0 if it passed, 1 if it failed, and 2 if it has no verdict (`soak/verdict.ts`). It builds its own bundle, with the short
 * retention times of `soak/shortened.ts`.
 *
 *     node bench/soak.ts [--minutes=60] [--rate=10] [--kill-every=5]
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { loadavg, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { keptMemory, withMemoryProbe } from '../test/support/agent-memory.ts'
import { eventually, timeoutMs } from '../test/support/eventually.ts'
import { Receiver } from '../test/support/receiver.ts'
import { bundleWith } from './bundles.ts'
import type { BenchAgent } from './clusters.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { clusterWithEveryFeature, lockNet } from './soak/cluster.ts'
import { Deployment, oneOf, restarting } from './soak/deployment.ts'
import { prepareNamespaces } from './soak/namespaces.ts'
import { Outcomes, type Failure, type Outage } from './soak/outcomes.ts'
import { describe, printGrowth, printHead, printLoad, printRow, timeOf } from './soak/report.ts'
import { AgentError, ask, askJson, using } from './soak/requests.ts'
import { fixedRotation } from './soak/rotation.ts'
import { shortenedConstants } from './soak/shortened.ts'
import { columns, fullPlan, usageOf, verdictOf, type Plan, type Run, type Usage } from './soak/verdict.ts'

const plan: Plan = {
  minutes: option('minutes', fullPlan.minutes),
  rate: option('rate', fullPlan.rate),
  killEveryMinutes: option('kill-every', fullPlan.killEveryMinutes),
}
if (!Object.values(plan).every((value) => Number.isInteger(value) && value > 0))
  throw new Error('--minutes, --rate and --kill-every take whole numbers above 0')

const operationsPerDeployment = 50
const deploymentMs = 90_000
const runningMax = 1_000

await lockNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-soak-'))
const receiver = await Receiver.start()
const cluster = clusterWithEveryFeature(
  bundleWith(shortenedConstants, fixedRotation),
  folder,
  receiver.origin,
)
const [, , failingServer, , failingClient] = cluster.agents as BenchAgent[] & Record<2 | 4, BenchAgent>
Object.assign(process.env, withMemoryProbe)

const load = { beganAtMs: performance.now(), isOver: false, isInterrupted: false }
const outcomes = new Outcomes()
const running = new Set<Promise<unknown>>()
/** With the operations that are running on each. */
const deployed = new Map<Deployment, Set<Promise<unknown>>>()
const samples = new Map(cluster.agents.map((agent): [BenchAgent, (Usage | undefined)[]] => [agent, []]))
const leaders: string[] = []
let secondsOfKilledAgents = 0

const nowMs = (): number => performance.now() - load.beganAtMs
const isServer = (agent: BenchAgent): boolean => cluster.servers.includes(agent)
const nameOf = (agent: BenchAgent): string =>
  `${isServer(agent) ? 'server' : 'client'} ${cluster.agents.indexOf(agent) + 1}`

function noteFailure(operation: string, fromMs: number, error: Error): void {
  // Ctrl-C also stops the agents.
  if (load.isInterrupted) return
  const agent = error instanceof AgentError ? error.agent : undefined
  const failure: Failure = {
    operation,
    agent: agent && { name: nameOf(agent), isServer: isServer(agent) },
    fromMs,
    untilMs: nowMs(),
    error: error.message.replaceAll(/\s+/g, ' ').slice(0, 300),
  }
  if (outcomes.noteFailure(failure)) return console.log('expected', describe(failure))
  console.log('UNEXPLAINED', describe(failure))
  // Distinguishes an overloaded machine from one agent's fault.
  console.log(`  ${running.size} operations are running, at a load average of ${loadavg()[0]?.toFixed(1)}`)
}

function track<T>(work: Promise<T>, among: Set<Promise<unknown>>): Promise<T> {
  among.add(work)
  return work.finally(() => among.delete(work))
}

/** Resolves with whether it worked. */
async function attempt(operation: string, work: () => Promise<unknown>): Promise<boolean> {
  const fromMs = nowMs()
  try {
    await track(work(), running)
    outcomes.noteDone(operation)
    return true
  } catch (error) {
    noteFailure(operation, fromMs, error as Error)
    return false
  }
}

/** Repeats each step until it works, since what is left behind would look like a leak. */
async function remove({ removals }: Deployment): Promise<void> {
  const untilMs = nowMs() + timeoutMs
  for (const removal of removals)
    while (!load.isOver && !(await attempt('step of a removal', removal)) && nowMs() < untilMs)
      await sleep(3_000)
}

async function deployAndRemove(): Promise<void> {
  const [deployment, operations] = [new Deployment(cluster), new Set<Promise<unknown>>()]
  if (await attempt('deploy', () => deployment.deploy())) deployed.set(deployment, operations)
  await sleep(deploymentMs)
  deployed.delete(deployment)
  // The pause keeps the number of services steady, however long the last operations take.
  await Promise.all([sleep(20_000), ...operations])
  await remove(deployment)
}

function operate(): void {
  const [deployment, operations] = oneOf([...deployed])
  void track(attempt(...oneOf(Object.entries(deployment.operations))), operations)
}

async function operateSteadily(): Promise<void> {
  for (let begun = 0; !load.isOver; await sleep(100)) {
    for (const due = (nowMs() / 1_000) * plan.rate; begun < due; begun++) {
      if (running.size >= runningMax)
        noteFailure('begin', nowMs(), new Error(`${runningMax} operations are still running`))
      else if (begun % operationsPerDeployment === 0) void deployAndRemove()
      else if (deployed.size > 0) operate()
    }
  }
}

/** A session needs a leader, and a node that the catalog holds to be alive. */
async function serve(agent: BenchAgent): Promise<true> {
  await ask(agent, 'GET /v1/agent/connect/ca/leaf/first')
  const { ID } = await askJson<{ ID: string }>(agent, 'PUT /v1/session/create', { body: { TTL: '10s' } })
  await ask(agent, `PUT /v1/session/destroy/${ID}`)
  return true
}

async function untilAllServe(): Promise<void> {
  for (const agent of cluster.agents) await eventually(`${nameOf(agent)} serves`, () => serve(agent))
}

function processorSecondsOf({ process }: BenchAgent): number {
  const isRunning = process?.exitCode === null && process.signalCode === null
  return isRunning && process.pid ? processorTime(process.pid) : 0
}

async function killAndRestart(agent: BenchAgent): Promise<void> {
  const role = agent === (await cluster.leader()) ? 'leader' : isServer(agent) ? 'follower' : 'client'
  const outage: Outage = { agent: nameOf(agent), role, fromMs: nowMs(), untilMs: Infinity }
  outcomes.outages.push(outage)
  console.log(`${timeOf(outage.fromMs)} ${outage.agent} is killed, as ${role}`)
  secondsOfKilledAgents += processorSecondsOf(agent)
  restarting.add(agent)
  await cluster.kill(agent)
  await sleep(5_000)
  if (load.isOver) return
  cluster.startAgent(agent)
  const isBack = await attempt('restart', untilAllServe)
  restarting.delete(agent)
  outage.untilMs = nowMs()
  if (isBack) console.log(`${timeOf(outage.untilMs)} all agents serve`)
}

async function usedBy(agent: BenchAgent): Promise<Usage> {
  const pid = agent.process?.pid
  await ask(agent, 'GET /v1/agent/metrics?format=prometheus')
  const kept = await using(agent, () => keptMemory(pid))
  // All servers have the same state.
  const snapshot = agent === cluster.servers[0] ? await ask(agent, 'GET /v1/snapshot?stale') : undefined
  const snapshotBytes = snapshot ? gunzipSync(snapshot.body).length : 0
  return usageOf(kept, snapshotBytes, readdirSync(`/proc/${pid}/fd`).length)
}

async function sample(minute: number): Promise<void> {
  const leader = await cluster.leader()
  for (const [agent, series] of samples) {
    let usage: Usage | undefined
    await attempt('measure', async () => (usage = await usedBy(agent)))
    series.push(usage)
    const values = [...columns.map((column) => usage?.[column] ?? NaN), processorSecondsOf(agent)]
    const name = agent === leader ? `${nameOf(agent)}, leader` : nameOf(agent)
    printRow(minute, name, ...values.map((value) => value.toFixed(1)))
  }
  leaders.push(nameOf(leader))
}

async function soak(): Promise<void> {
  await cluster.start()
  await untilAllServe()
  await eventually('the cluster has namespaces', () => prepareNamespaces(failingServer))
  printHead('minute', 'agent', ...columns, 'processor s')
  load.beganAtMs = performance.now()
  void operateSteadily()
  for (let minute = 1; minute <= plan.minutes; minute++) {
    await sleep(Math.max(0, minute * 60_000 - nowMs()))
    await sample(minute)
    const kills = minute / plan.killEveryMinutes
    // Always the same two agents, so that the others grow old.
    if (Number.isInteger(kills) && minute < plan.minutes)
      await killAndRestart(kills % 2 === 0 ? failingServer : failingClient)
  }
  load.isOver = true
  // An operation that hangs must count as a failure.
  await Promise.allSettled(running)
}

function printProcessorTime(): void {
  const agents = cluster.agents.reduce((sum, agent) => sum + processorSecondsOf(agent), secondsOfKilledAgents)
  const own = processorTime(process.pid)
  console.log(`Processor time: ${agents.toFixed(0)} s for the agents, ${own.toFixed(0)} s for the load`)
}

const interrupted = new Promise<void>((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve))

try {
  await Promise.race([soak(), interrupted.then(() => (load.isInterrupted = true))])
  const run: Run = {
    plan,
    isInterrupted: load.isInterrupted,
    series: [...samples].map(([agent, samples]) => ({
      agent: nameOf(agent),
      isServer: isServer(agent),
      samples,
    })),
    leaders,
    outcomes,
    notifications: receiver.requests.length,
  }
  printGrowth(run)
  printLoad(run)
  printProcessorTime()
  const { text, exitCode } = verdictOf(run)
  console.log(text)
  process.exitCode = exitCode
} finally {
  load.isOver = true
  await cluster.stop()
  rmSync(folder, { recursive: true })
}
process.exit()
