/**
 * Divides what one changed instance costs three servers, by leaving out or adding one thing at a time. This needs root.
 *
 *     CONSUL=FILE node bench/change-cost.ts [--only=secured,consul] [--rounds=6] [--warm-up=200]
 *                                                           [--release=0.12.0] [--beside=FILE,FILE]
 *
 * Each set-up has the real hosts of `real-hosts.ts` that a change concerns: its own, and eight followers. All
 * set-ups run at the same time, and each needs about 1.2 GB. `--beside` adds other builds in the secured set-up.
 */
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../test/support/eventually.ts'
import { findProgram } from '../test/support/find-program.ts'
import { chosenRelease, ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { alertWatch, receiverPort } from './datacenter/set-ups.ts'
import { median } from './median.ts'
import { option, textOption } from './option.ts'
import { enterOwnNetwork } from './own-network.ts'
import { RealHost } from './real-hosts/real-host.ts'
import { prepare, securedProduct, serviceOf, type Variant } from './real-hosts/secured-product.ts'

interface SetUp {
  readonly title: string
  readonly program?: string
  readonly variant?: Variant
  readonly withoutFollowers?: boolean
}

/** These follow the first service of host 0: four with a blocking query, and four in DNS. */
const followerNumbers = [7, 17, 27, 37, 6, 16, 26, 36]
const service = serviceOf(0)
const [changesPerRound, pauseMs] = [20, 250]

class Subject {
  readonly setUp: SetUp
  readonly cluster: BenchCluster
  readonly delaysMs: number[] = []
  /** For each round, in milliseconds. */
  readonly costs: number[] = []
  readonly #hosts: readonly RealHost[]
  #isPassing = true

  constructor(setUp: SetUp, program: string, net: number) {
    this.setUp = setUp
    this.cluster = new BenchCluster(securedProduct('change', program, setUp.variant), net, 40)
    const numbers = [0, ...(setUp.withoutFollowers ? [] : followerNumbers)]
    this.#hosts = numbers.map((number) => new RealHost(this.cluster, number))
  }

  async start(): Promise<void> {
    for (const server of this.cluster.servers) this.cluster.startAgent(server)
    await prepare(this.cluster, this.#hosts, this.setUp.variant)
    for (const host of this.#hosts) await host.start()
  }

  /** Resolves with the delays until each blocking query has it. */
  async change(): Promise<readonly number[]> {
    const followers = this.#hosts.filter(({ followed }) => followed === service)
    const beganMs = performance.now()
    this.#isPassing = !this.#isPassing
    await this.#hosts[0]?.setHealth(service, this.#isPassing ? 'pass' : 'fail')
    const hasChange = ({ seen }: RealHost): boolean => seen?.healthy === Number(this.#isPassing)
    await eventually(`${this.setUp.title}: the change is known`, () => followers.every(hasChange))
    return followers.map(({ seen }) => (seen?.atMs as number) - beganMs)
  }

  /** Idles, and then changes for as long. The difference is the cost. */
  async measureRound(): Promise<void> {
    const idleRate = await this.#rateDuring(() => sleep(changesPerRound * pauseMs))
    const beganMs = performance.now()
    const busyRate = await this.#rateDuring(async () => {
      for (let count = 0; count < changesPerRound; count++) {
        const [delaysMs] = await Promise.all([this.change(), sleep(pauseMs)])
        this.delaysMs.push(...delaysMs)
      }
    })
    this.costs.push(((busyRate - idleRate) * (performance.now() - beganMs)) / changesPerRound)
  }

  async #rateDuring(work: () => Promise<unknown>): Promise<number> {
    const [beganMs, before] = [performance.now(), this.cluster.serverSeconds()]
    await work()
    return (1_000 * (this.cluster.serverSeconds() - before)) / (performance.now() - beganMs)
  }
}

function chosenSetUps(): readonly SetUp[] {
  const consul = findProgram('consul')
  const known: Readonly<Record<string, SetUp>> = {
    secured: { title: 'Secured' },
    tls: { title: 'Without TLS', variant: { withoutTls: true } },
    acls: { title: 'Without ACLs', variant: { withoutAcls: true } },
    history: {
      title: 'Without history',
      variant: { serverSettings: ['limits { health_history_size = 0 }'] },
    },
    followers: { title: 'Without followers', withoutFollowers: true },
    alerts: { title: 'With alerts', variant: { serverSettings: [alertWatch] } },
    namespace: { title: 'In a namespace', variant: { namespace: 'prod' } },
    ...(consul && { consul: { title: 'Consul', program: consul } }),
  }
  const names = textOption('only', Object.keys(known).join()).split(',')
  if (names.some((name) => !known[name]))
    throw new Error(`--only=${names.join()} may name only ${Object.keys(known).join(', ')}`)
  const others = textOption('beside', '').split(',').filter(Boolean)
  return [
    ...names.map((name) => known[name] as SetUp),
    ...Object.entries(chosenRelease()).map(([title, program]) => ({ title, program })),
    ...others.map((program) => ({ title: program, program })),
  ]
}

/** Each begins a moment after the last, so that their changes do not compete for the cores. */
function inAll(subjects: readonly Subject[], run: (subject: Subject) => Promise<void>): Promise<unknown> {
  return Promise.all(subjects.map((each, at) => sleep((at * pauseMs) / subjects.length, each).then(run)))
}

enterOwnNetwork()
const ours = process.env['PROCONSUL'] ?? ourBundle()
const subjects = chosenSetUps().map((setUp, at) => new Subject(setUp, setUp.program ?? ours, 80 + at))
process.once('exit', () => subjects.forEach(({ cluster }) => void cluster.stop()))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
createServer((request, response) => request.resume().on('end', () => response.end())).listen(
  receiverPort,
  '127.0.0.1',
)
await inAll(subjects, (subject) => subject.start())
await inAll(subjects, async (subject) => {
  for (let count = option('warm-up', 200); count > 0; count--) await subject.change()
})
for (let round = option('rounds', 6); round > 0; round--) await inAll(subjects, (each) => each.measureRound())
console.log('| Set-up | A changed instance | Its median delay |\n| --- | --- | --- |')
for (const { setUp, costs, delaysMs } of subjects) {
  const delay = delaysMs.length > 0 ? `${median(delaysMs).toFixed(0)} ms` : ''
  console.log(`| ${setUp.title} | ${median(costs).toFixed(1)} ms | ${delay} |`)
}
await Promise.all(subjects.map(({ cluster }) => cluster.stop()))
process.exit()
