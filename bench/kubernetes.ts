/**
 * Measures the sync with a real API server, in a client agent beside three servers. The slices are written directly, because
 * the agent lists no pods. Exits with code 1 if anything is written to the log while nothing changes.
 *
 *     node bench/kubernetes.ts [--services=500] [--pods=10] [--changes=100] [--seconds=65]
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { anEndpoint, aSlice, type PodState } from '../test/features/kubernetes/objects.ts'
import { ApiServer } from '../test/interop/kubernetes/api-server.ts'
import { eventually } from '../test/support/eventually.ts'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { steadyProduct, type Product } from './products.ts'

const services = option('services', 500)
/** Of each Service. */
const pods = option('pods', 10)
const changes = option('changes', 100)
/** Long enough for the comparison of each minute. */
const seconds = option('seconds', 65)
const net = 79
const slicesPath = '/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices'

/** Only the fourth agent has the sync. Network coordinates would be in the log. */
function withSync(kubeconfig: string): Product {
  const product = steadyProduct()
  const sync = `-hcl=kubernetes { register = true, node = "k8s", kubeconfig = "${kubeconfig}" }`
  return {
    ...product,
    args: (place) => [
      ...product.args(place),
      '-hcl=disable_coordinates = true',
      ...(place.number === 4 ? [sync] : []),
    ],
  }
}

/** `first` is the state of its first pod. */
function sliceOf(service: number, first: PodState): object {
  const endpoints = Array.from({ length: pods }, (_, at) =>
    anEndpoint(`app-${service * pods + at + 1}`, at === 0 ? first : 'ready'),
  )
  return aSlice(`app${service}`, endpoints)
}

async function fill(): Promise<void> {
  await kube.ask('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } })
  for (let at = 0; at < services; at++) {
    const service = { metadata: { name: `app${at}` }, spec: { ports: [{ name: 'http', port: 80 }] } }
    await kube.ask('POST', '/api/v1/namespaces/shop/services', service)
    await kube.ask('POST', slicesPath, sliceOf(at, 'ready'))
  }
}

async function get<T>({ api }: BenchAgent, path: string, query = ''): Promise<{ json: T; index: number }> {
  const { status, headers, body } = await api.request('GET', path, { query })
  if (status !== 200) throw new Error(`${path}: ${status} ${body.toString()}`)
  return { json: JSON.parse(body.toString()) as T, index: Number(headers['x-consul-index']) }
}

/** Resolves when a blocking query shows so many healthy instances. */
async function hasHealthy(server: BenchAgent, service: number, count: number): Promise<void> {
  for (let index = 0; ;) {
    const reply = await get<[]>(server, `/v1/health/service/app${service}-shop`, `passing&index=${index}`)
    if (reply.json.length === count) return
    index = reply.index
  }
}

/** From the request to the API server until a reader has the result, in milliseconds. */
async function delayOf(server: BenchAgent, service: number, state: PodState): Promise<number> {
  const beganMs = performance.now()
  await Promise.all([
    hasHealthy(server, service, state === 'ready' ? pods : pods - 1),
    kube.ask('PUT', `${slicesPath}/app${service}-a`, sliceOf(service, state)),
  ])
  return performance.now() - beganMs
}

async function delays(server: BenchAgent): Promise<string> {
  const all: number[] = []
  for (let at = 0; at < changes / 2; at++) {
    for (const state of [at % 2 === 0 ? 'unready' : 'terminating', 'ready'] as const)
      all.push(await delayOf(server, at % services, state))
  }
  const sorted = all.toSorted((a, b) => a - b)
  return `${sorted[sorted.length >> 1]?.toFixed(0)} ms, at most ${sorted.at(-1)?.toFixed(0)} ms`
}

const pidOf = ({ process }: BenchAgent): number => process?.pid ?? 0
const megabytes = (agent: BenchAgent): string => `${memoryOf(pidOf(agent)).unshared.toFixed(0)} MB`

async function logIndex(server: BenchAgent): Promise<number> {
  const { json } = await get<{ Stats: { raft: { last_log_index: string } } }>(server, '/v1/agent/self')
  return Number(json.Stats.raft.last_log_index)
}

async function measure(): Promise<void> {
  const [writer, plain] = cluster.agents.slice(3) as [BenchAgent, BenchAgent]
  for (const agent of [...cluster.servers, plain]) cluster.startAgent(agent)
  const leader = await cluster.leader()
  await fill()
  const emptyLeader = megabytes(leader)
  cluster.startAgent(writer)
  await eventually('the agent answers', () => get(writer, '/v1/agent/self'))
  const beganMs = performance.now()
  for (let at = 0; at < services; at++) await hasHealthy(leader, at, pods)
  const firstSeconds = (performance.now() - beganMs) / 1_000
  const delay = await delays(leader)
  const before = { index: await logIndex(leader), time: processorTime(pidOf(writer)) }
  await sleep(seconds * 1_000)
  const share = (100 * (processorTime(pidOf(writer)) - before.time)) / seconds
  const entries = (await logIndex(leader)) - before.index
  const rows = [
    [`${services * pods} pods in ${services} Services`, 'Result'],
    ['---', '---'],
    ['The first sync, from when the agent answers', `${firstSeconds.toFixed(1)} s`],
    [`From a change of a slice to a blocking query: the median of ${changes}`, delay],
    ['Memory of the client agent', `${megabytes(writer)}; ${megabytes(plain)} without the sync`],
    ['Memory of the leader', `${megabytes(leader)}; ${emptyLeader} before`],
    [
      `${seconds} s without a change`,
      `${entries} log entries; the agent uses ${share.toFixed(1)} % of a core`,
    ],
  ]
  for (const row of rows) console.log(`| ${row.join(' | ')} |`)
  if (entries > 0) process.exitCode = 1
}

const kube = await ApiServer.start(`127.0.${net}.100`, { controllers: [] })
const cluster = new BenchCluster(withSync(kube.kubeconfig), net, 2)
try {
  await measure()
} finally {
  await Promise.all([cluster.stop(), kube.stop()])
}
