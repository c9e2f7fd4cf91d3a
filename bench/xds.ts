/**
 * How long a change takes to reach all Envoy sidecars of one client agent, and what that costs the agent, beside Consul.
 * Each sidecar belongs to another service, and all have the same three HTTP upstreams with ten instances each.
 *
 *     CONSUL=FILE node bench/xds.ts [--proxies=200] [--rounds=5] [--warm-up=2] [--limits=1]
 *
 * Both run without their limits on rates, which would hide their speed: 50 certificates a second, and for Consul 250 updates of
 * proxies a second. `--limits=1` keeps these defaults.
 */
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ApiClient } from '../src/api/client/client.ts'
import { eventually } from '../test/support/eventually.ts'
import { findProgram } from '../test/support/find-program.ts'
import { claimNet } from '../test/support/loopback-net.ts'
import { SimulatedEnvoy } from '../test/support/simulated-envoy.ts'
import { ourBundle } from './bundles.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { figureOf, ratioOf } from './rounds.ts'

const [count, rounds, warmUp] = [option('proxies', 200), option('rounds', 5), option('warm-up', 2)]
const upstreams = ['db', 'api', 'cache']
const ids = Array.from({ length: count }, (_, at) => `service-${at}-proxy`)
/** The work of a change is over when no proxy has got anything for this time. Consul gathers changes for 200 ms. */
const quietMs = 300
const withoutLimits = [
  'connect { ca_config { csr_max_per_second = 0 } }',
  'xds { update_max_per_second = 1000000 }',
]
const folder = mkdtempSync(join(tmpdir(), 'proconsul-xds-'))
const children: ChildProcess[] = []

interface Mesh {
  readonly name: string
  readonly server: ApiClient
  readonly agent: ApiClient
  /** Of the client agent. */
  readonly pid: number
  readonly xdsUrl: string
  envoys: readonly SimulatedEnvoy[]
}

interface Change {
  readonly title: string
  make(mesh: Mesh, round: number): Promise<unknown>
  hasArrived(envoy: SimulatedEnvoy, round: number): boolean
}

async function put(api: ApiClient, path: string, json: object): Promise<void> {
  const { status, body } = await api.request('PUT', path, { body: JSON.stringify(json) })
  if (status !== 200) throw new Error(`${path}: ${body.toString()}`)
}

function addInstance({ server }: Mesh, service: string, Address: string): Promise<void> {
  const Proxy = { DestinationServiceName: service }
  const Service = { Kind: 'connect-proxy', Service: `${service}-proxy`, Port: 21_000, Proxy }
  return put(server, '/v1/catalog/register', {
    Node: `host-${Address.replaceAll('.', '-')}`,
    Address,
    Service,
  })
}

const canary = (round: number): string => `canary-${round % 2}`

function split({ server }: Mesh, round: number): Promise<void> {
  const Splits = [{ Weight: 90 }, { Weight: 10, Service: canary(round) }]
  return put(server, '/v1/config', { Kind: 'service-splitter', Name: 'api', Splits })
}

const changes: readonly Change[] = [
  {
    title: 'An instance comes',
    make: (mesh) => addInstance(mesh, 'db', '10.9.9.9'),
    hasArrived: (envoy) => envoy.has('endpoints', '10.9.9.9'),
  },
  {
    title: 'An instance goes',
    make: ({ server }) => put(server, '/v1/catalog/deregister', { Node: 'host-10-9-9-9' }),
    hasArrived: (envoy) => !envoy.has('endpoints', '10.9.9.9'),
  },
  {
    title: 'An intention for all services',
    make({ server }, round) {
      const Sources = [{ Name: `caller-${round}-x`, Action: 'allow' }]
      return put(server, '/v1/config', { Kind: 'service-intentions', Name: '*', Sources })
    },
    hasArrived: (envoy, round) =>
      envoy.has('extension', `caller-${round}-x`) || envoy.has('listener', `caller-${round}-x`),
  },
  {
    title: 'A splitter with a new target',
    make: split,
    hasArrived: (envoy, round) => envoy.has('route', canary(round)) && envoy.has('endpoints', canary(round)),
  },
]

/** Consul's agents begin to follow the data of a proxy at its registration, so that counts too. */
const firstConfiguration: Change = {
  title: 'Registration and first configuration',
  async make({ agent }) {
    const Upstreams = upstreams.map((DestinationName, at) => ({ DestinationName, LocalBindPort: 9_000 + at }))
    const left = ids.entries()
    const register = async (): Promise<void> => {
      for (const [at, Name] of left) {
        const Proxy = { DestinationServiceName: `service-${at}`, LocalServicePort: 8_080, Upstreams }
        await put(agent, '/v1/agent/service/register', {
          Kind: 'connect-proxy',
          Name,
          Port: 21_000 + at,
          Proxy,
        })
      }
    }
    await Promise.all(Array.from({ length: 16 }, register))
  },
  hasArrived: (envoy) =>
    envoy.isComplete &&
    upstreams.every(
      (name, at) => envoy.has('endpoints', `10.0.${at}.1`) && envoy.has('listener', `upstream.${name}.`),
    ),
}

const restart: Change = { ...firstConfiguration, title: 'All proxies start again', make: async () => {} }

async function startMesh(name: string, program: string, hosts: readonly [string, string]): Promise<Mesh> {
  const start = (host: string, ...flags: readonly string[]): number => {
    const place = [
      `-bind=${host}`,
      `-client=${host}`,
      `-node=agent-${children.length}`,
      `-data-dir=${join(folder, host)}`,
    ]
    const settings = [
      'disable_update_check = true',
      'default_intention_policy = "deny"',
      'connect { enabled = true }',
      ...(option('limits', 0) ? [] : withoutLimits),
    ]
    const args = ['agent', ...place, ...settings.map((text) => `-hcl=${text}`), ...flags]
    const child = spawn(program, args, { stdio: 'ignore' })
    children.push(child)
    return child.pid as number
  }
  const apiOf = (host: string): ApiClient => new ApiClient({ address: `http://${host}:8500` })
  const [server, agent] = [apiOf(hosts[0]), apiOf(hosts[1])]
  const hasLeaf = async (api: ApiClient): Promise<boolean> =>
    (await api.request('GET', '/v1/agent/connect/ca/leaf/first')).status === 200
  start(hosts[0], '-server', '-bootstrap-expect=1')
  await eventually(`the server of ${name} signs`, () => hasLeaf(server))
  const pid = start(hosts[1], `-retry-join=${hosts[0]}`, '-grpc-port=8502')
  await eventually(`the client agent of ${name} gets a certificate`, () => hasLeaf(agent))
  const mesh = { name, server, agent, pid, xdsUrl: `http://${hosts[1]}:8502`, envoys: [] }
  await put(server, '/v1/config', { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } })
  for (const [at, service] of [...upstreams, canary(0), canary(1)].entries())
    for (let number = 1; number <= 10; number++) await addInstance(mesh, service, `10.0.${at}.${number}`)
  await split(mesh, 1)
  return mesh
}

interface Result {
  readonly ms: number
  readonly processorMs: number
  readonly bytes: number
}

async function measure(mesh: Mesh, change: Change, round: number): Promise<Result> {
  const bytesOf = (): number => mesh.envoys.reduce((sum, envoy) => sum + envoy.receivedBytes, 0)
  const [beganMs, used, bytes] = [performance.now(), processorTime(mesh.pid), bytesOf()]
  const made = change.make(mesh, round)
  if (mesh.envoys.length === 0) {
    await made
    mesh.envoys = ids.map((id) => new SimulatedEnvoy(mesh.xdsUrl, id))
  }
  const waiting = new Set(mesh.envoys)
  const arrival = Promise.withResolvers<number>()
  let lastMs = 0
  for (const envoy of mesh.envoys)
    envoy.onChange = (error) => {
      lastMs = performance.now()
      if (error) return arrival.reject(error)
      if (waiting.has(envoy) && change.hasArrived(envoy, round)) waiting.delete(envoy)
      if (waiting.size === 0) arrival.resolve(lastMs)
    }
  const late = (): Error => new Error(`${mesh.name}: ${waiting.size} proxies still wait in "${change.title}"`)
  const timer = setTimeout(() => arrival.reject(late()), 60_000)
  const [arrivedMs] = await Promise.all([arrival.promise, made])
  clearTimeout(timer)
  await eventually('the proxies get nothing more', () => performance.now() > lastMs + quietMs)
  const processorMs = 1_000 * (processorTime(mesh.pid) - used)
  return { ms: arrivedMs - beganMs, processorMs, bytes: bytesOf() - bytes }
}

/** In a round of its own, because the requests cost processor time. */
async function slowestAnswerMs(mesh: Mesh, round: number): Promise<number> {
  const progress = { isDone: false }
  const ask = async (): Promise<number> => {
    let slowestMs = 0
    while (!progress.isDone) {
      const beganMs = performance.now()
      await mesh.agent.request('GET', '/v1/agent/members')
      slowestMs = Math.max(slowestMs, performance.now() - beganMs)
      await sleep(2)
    }
    return slowestMs
  }
  const asking = ask()
  for (const change of changes) await measure(mesh, change, round)
  progress.isDone = true
  return asking
}

async function startAgain(mesh: Mesh): Promise<Result> {
  for (const envoy of mesh.envoys) envoy.close()
  mesh.envoys = []
  await sleep(quietMs)
  return measure(mesh, restart, 0)
}

type Pair<T> = readonly [ours: T, theirs: T]

function row(title: string, pairs: readonly Pair<number>[]): void {
  const [ours, theirs] = [pairs.map((pair) => pair[0]), pairs.map((pair) => pair[1])]
  console.log(`| ${[title, figureOf(ours), figureOf(theirs), ratioOf(ours, theirs)].join(' | ')} |`)
}

function rows({ title }: Change, results: readonly Pair<Result>[]): void {
  const figures = (key: keyof Result, divisor = 1): Pair<number>[] =>
    results.map(([ours, theirs]) => [ours[key] / divisor, theirs[key] / divisor])
  row(`**${title}**: until the last proxy has it, ms`, figures('ms'))
  row('Processor time of the agent, ms', figures('processorMs'))
  row('Bytes for each proxy', figures('bytes', count))
}

async function compare([ours, theirs]: Pair<Mesh>): Promise<void> {
  const inTurn = async <T>(work: (mesh: Mesh) => T | Promise<T>): Promise<Pair<T>> => [
    await work(ours),
    await work(theirs),
  ]
  console.log(`| ${count} proxies | ${ours.name} | ${theirs.name} | Ratio |\n| --- | ---: | ---: | ---: |`)
  const idle = await inTurn(({ pid }) => memoryOf(pid).resident)
  rows(firstConfiguration, [await inTurn((mesh) => measure(mesh, firstConfiguration, 0))])
  const results = new Map(changes.map((change) => [change, [] as Pair<Result>[]]))
  for (let round = 0; round < warmUp + rounds; round++)
    for (const [change, pairs] of results) pairs.push(await inTurn((mesh) => measure(mesh, change, round)))
  for (const [change, pairs] of results) rows(change, pairs.slice(warmUp))
  const slowest = await inTurn((mesh) => slowestAnswerMs(mesh, warmUp + rounds))
  const memory = await inTurn(({ pid }) => memoryOf(pid))
  const restarts: Pair<Result>[] = []
  while (restarts.length < Math.min(rounds, 3)) restarts.push(await inTurn(startAgain))
  rows(restart, restarts)
  row('**Slowest HTTP answer** of the agent during the four changes, ms', [slowest])
  row('**Memory of the agent** without proxies, MB', [idle])
  row('With proxies, after the changes, MB', [[memory[0].resident, memory[1].resident]])
  row('Of that its own, MB', [[memory[0].unshared, memory[1].unshared]])
}

const consul = findProgram('consul')
if (!consul) throw new Error('Consul is missing; run scripts/get-peers.sh, or set CONSUL=FILE')
const net = await claimNet()
try {
  const program = process.env['PROCONSUL'] ?? ourBundle()
  await compare(
    await Promise.all([
      startMesh('Proconsul', program, [`${net}.1`, `${net}.2`]),
      startMesh('Consul', consul, [`${net}.3`, `${net}.4`]),
    ]),
  )
} finally {
  await Promise.all(children.flatMap((child) => (child.kill('SIGKILL') ? once(child, 'exit') : [])))
  rmSync(folder, { recursive: true, force: true })
}
process.exit(0)
