/** Takes the hosts of one product through their phases, and works out what each event costs the servers. */
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../test/support/eventually.ts'
import { BenchCluster } from '../clusters.ts'
import { median } from '../median.ts'
import { RealHost } from './real-host.ts'
import { instancesOf, prepare, securedProduct, serviceOf, type Variant } from './secured-product.ts'

export interface Plan {
  readonly hosts: number
  readonly idleMs: number
  /** How long the work of a phase may take to end. */
  readonly restMs: number
  /** A phase is left out if its number is 0. */
  readonly workMs: number
  readonly changes: number
  readonly kills: number
}

export type Rows = Readonly<Record<string, string>>

interface Run {
  readonly plan: Plan
  readonly cluster: BenchCluster
  /** The same servers without hosts. They run at the same time, so that a change in the machine's speed affects both. */
  readonly control: BenchCluster
  readonly hosts: readonly RealHost[]
}

/** All in seconds. */
interface Usage {
  /** The servers' processor time, without that of the control. */
  readonly extra: number
  readonly control: number
  /** The sum of the time for which each host has run. */
  readonly hosts: number
}

const [net, controlNet] = [74, 75]
/** Events are apart, so that they share no Raft entry. */
const pauseMs = 250

async function usageOf(
  { cluster, control, hosts }: Run,
  name: string,
  phase: () => Promise<unknown>,
): Promise<Usage> {
  const sample = (): Usage => {
    const own = control.serverSeconds()
    const runningMs = hosts.reduce((sum, host) => sum + host.runningMs, 0)
    return { extra: cluster.serverSeconds() - own, control: own, hosts: runningMs / 1_000 }
  }
  const before = sample()
  await phase()
  const after = sample()
  const extra = after.extra - before.extra
  console.error(
    `${cluster.product.name}, ${name}: the servers took ${extra.toFixed(2)} s more than the control`,
  )
  return { extra, control: after.control - before.control, hosts: after.hosts - before.hosts }
}

const running = ({ hosts }: Run): readonly RealHost[] => hosts.filter(({ isRunning }) => isRunning)
const instanceCount = (run: Run, service: string): number =>
  running(run).filter(({ number }) => instancesOf(number).includes(service)).length

/** It asks no server, so waiting costs them nothing. */
async function settle(run: Run): Promise<void> {
  const isCurrent = ({ seen, followed }: RealHost): boolean => seen?.healthy === instanceCount(run, followed)
  await eventually('each host sees exactly the running instances', () => running(run).every(isCurrent))
  await sleep(run.plan.restMs)
}

async function inTurn(run: Run, hosts: readonly RealHost[], action: 'start' | 'kill'): Promise<void> {
  for (const host of hosts) {
    await host[action]()
    await sleep(pauseMs)
  }
  await settle(run)
}

async function idle(run: Run): Promise<void> {
  await sleep(run.plan.idleMs)
  // Failed lookups would be cheap.
  const hasInstances = ({ number }: RealHost): boolean => instanceCount(run, serviceOf(number + 4)) > 0
  await eventually('DNS lookups succeed', () =>
    run.hosts.filter(hasInstances).every(({ resolves }) => resolves),
  )
}

/** Each host uses the services of another. */
function work({ hosts }: Run, forMs: number): Promise<unknown> {
  return Promise.all(hosts.map((host) => host.work(instancesOf((host.number + 3) % hosts.length), forMs)))
}

/** Fails an instance and restores it, again and again. Resolves with the delays until each blocking query had a change. */
async function change(run: Run): Promise<readonly number[]> {
  const { hosts, plan } = run
  const delaysMs: number[] = []
  // An even number leaves all instances healthy.
  for (let at = 0; at < plan.changes || at % 2 === 1; at++) {
    const host = hosts[(at >> 1) % hosts.length] as RealHost
    const [service, isFailing] = [serviceOf(host.number), at % 2 === 0]
    const followers = hosts.filter(({ followed }) => followed === service)
    const healthy = instanceCount(run, service) - Number(isFailing)
    const beganMs = performance.now()
    await host.setHealth(service, isFailing ? 'fail' : 'pass')
    await eventually('the change is known', () => followers.every(({ seen }) => seen?.healthy === healthy))
    delaysMs.push(...followers.map(({ seen }) => (seen?.atMs as number) - beganMs))
    await sleep(pauseMs)
  }
  return delaysMs
}

async function runPhases(run: Run): Promise<Rows> {
  const { plan, hosts } = run
  const started = await usageOf(run, 'start', () => inTurn(run, hosts, 'start'))
  await sleep(plan.restMs)
  const idled = await usageOf(run, 'idle', () => idle(run))
  const idleShare = idled.extra / idled.hosts
  const costOf = (usage: Usage, events: number): string =>
    `${((1_000 * (usage.extra - idleShare * usage.hosts)) / events).toFixed(1)} ms`
  const rows: Record<string, string> = {
    'Servers without hosts, each second': `${((1_000 * idled.control * hosts.length) / idled.hosts).toFixed(0)} ms`,
    'An idle host, each second': `${(1e6 * idleShare).toFixed(0)} µs`,
  }
  if (plan.workMs > 0) {
    await work(run, plan.workMs / 2)
    const worked = await usageOf(run, 'work', () => work(run, plan.workMs))
    rows['A working host, each second'] = `${((1e6 * worked.extra) / worked.hosts).toFixed(0)} µs`
  }
  rows['A first start'] = costOf(started, hosts.length)
  if (plan.changes > 0) {
    let delaysMs: readonly number[] = []
    const changed = await usageOf(run, 'changes', async () => (delaysMs = await change(run)))
    rows['A changed instance'] = costOf(changed, plan.changes + (plan.changes % 2))
    rows['… its median delay'] = `${median(delaysMs).toFixed(0)} ms`
  }
  if (plan.kills > 0) {
    const victims = hosts.slice(0, plan.kills)
    rows['A kill'] = costOf(await usageOf(run, 'kills', () => inTurn(run, victims, 'kill')), victims.length)
    rows['A return'] = costOf(
      await usageOf(run, 'returns', () => inTurn(run, victims, 'start')),
      victims.length,
    )
  }
  return rows
}

export async function measure(title: string, program: string, plan: Plan, variant?: Variant): Promise<Rows> {
  const product = securedProduct(title.toLowerCase(), program, variant)
  const [cluster, control] = [
    new BenchCluster(product, net, plan.hosts),
    new BenchCluster(product, controlNet),
  ]
  const stop = (): Promise<unknown> => Promise.all([cluster.stop(), control.stop()])
  process.once('exit', () => void stop())
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
  const hosts = Array.from({ length: plan.hosts }, (_, number) => new RealHost(cluster, number))
  const run = { plan, cluster, control, hosts }
  try {
    for (const each of [cluster, control]) each.servers.forEach((server) => each.startAgent(server))
    await Promise.all([prepare(cluster, hosts, variant), control.leader()])
    await sleep(2 * plan.restMs)
    return await runPhases(run)
  } finally {
    await stop()
  }
}
