/**
 * Compares two peered clusters of ours with two of Consul's, each of three servers.
 *
 *     node bench/peering.ts [--instances=5000] [--changes=20] [--only=proconsul]
 *
 * The exporter accepts and the importer dials. Writers and readers ask the leaders. This needs Consul 1.14 or newer.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ApiClient } from '../src/api/client/client.ts'
import { eventually } from '../test/support/eventually.ts'
import { ourBundle } from './bundles.ts'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { median } from './median.ts'
import { memoryOf } from './memory.ts'
import { option, textOption } from './option.ts'
import { isOurs, products, titleOf, type Product } from './products.ts'
import { longestTurnSince, probeTurns } from './turns.ts'

const instances = option('instances', 5_000)
const changes = option('changes', 20)
const only = textOption('only', '')
const patienceMs = 300_000
/** Longer than the pause after a pass over a large service. */
const settleMs = 500

interface Pair {
  readonly exporter: BenchCluster
  readonly importer: BenchCluster
}

async function send(api: ApiClient, method: string, path: string, body?: unknown): Promise<string> {
  const reply = await api.request(method, `/v1/${path}`, { body: JSON.stringify(body) })
  if (reply.status !== 200) throw new Error(`${path}: ${reply.status} ${reply.body.toString()}`)
  return reply.body.toString()
}

const nodeOf = (number: number): string => `host-${number % 100}`

const checkOf = (service: string, number: number, Status: string): object => ({
  Check: {
    Verb: 'set',
    Check: {
      Node: nodeOf(number),
      CheckID: `${service}-${number}`,
      ServiceID: `${service}-${number}`,
      Name: 'ready',
      Status,
    },
  },
})

async function register({ api }: BenchAgent, service: string, count: number): Promise<void> {
  const nodes = Array.from({ length: Math.min(100, count) }, (_, number) => ({
    Node: { Verb: 'set', Node: { Node: nodeOf(number), Address: `10.0.0.${number + 1}` } },
  }))
  const rest = Array.from({ length: count }, (_, number) => {
    const Service = {
      ID: `${service}-${number}`,
      Service: service,
      Port: 1_024 + number,
      Meta: { version: '1.0' },
    }
    return [{ Service: { Verb: 'set', Node: nodeOf(number), Service } }, checkOf(service, number, 'passing')]
  })
  const operations = [...nodes, ...rest.flat()]
  for (let at = 0; at < operations.length; at += 64)
    await send(api, 'PUT', 'txn', operations.slice(at, at + 64))
}

async function exportServices({ api }: BenchAgent, names: readonly string[]): Promise<void> {
  const Services = names.map((Name) => ({ Name, Consumers: [{ Peer: 'importer' }] }))
  await send(api, 'PUT', 'config', { Kind: 'exported-services', Name: 'default', Services })
}

/** Resolves when a blocking query finds so many imports. The filter keeps the answers of a large service short. */
async function untilImported(
  reader: BenchAgent,
  service: string,
  filter: string,
  count: number,
): Promise<void> {
  const untilMs = performance.now() + patienceMs
  for (let index = '0'; performance.now() < untilMs;) {
    const query = `peer=exporter&index=${index}&wait=2s&filter=${encodeURIComponent(filter)}`
    const reply = await reader.api.request('GET', `/v1/health/service/${service}`, { query })
    if (reply.status === 200 && (JSON.parse(reply.body.toString()) as unknown[]).length === count) return
    if (reply.status !== 200) await sleep(20)
    index = String(reply.headers['x-consul-index'] ?? 0)
  }
  throw new Error(`${service} has not arrived`)
}

/** Polls, because a blocking query would encode the growing service after each log entry. */
async function untilComplete({ api }: BenchAgent, service: string, count: number): Promise<void> {
  const isComplete = async (): Promise<boolean> => {
    const { body } = await api.request('GET', `/v1/catalog/service/${service}`, { query: 'peer=exporter' })
    return body.toString().split('"ServiceID"').length - 1 === count
  }
  await eventually(`${service} is imported`, isComplete, patienceMs)
}

const statusFilter = (service: string): string => `Service.ID == "${service}-0" and Checks.Status == critical`

async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now()
  await work()
  return performance.now() - beganMs
}

/** The median time from the write of a check until the peer shows it. It ends with a passing check. */
async function changeDelayMs({ exporter, importer }: Pair, service: string): Promise<number> {
  const [writer, reader] = await Promise.all([exporter.leader(), importer.leader()])
  const delays: number[] = []
  for (let count = 0; count < changes || count % 2 === 1; count++) {
    const isFailure = count % 2 === 0
    const seen = untilImported(reader, service, statusFilter(service), Number(isFailure))
    await sleep(settleMs)
    const check = checkOf(service, 0, isFailure ? 'critical' : 'passing')
    delays.push(await elapsedMs(() => Promise.all([send(writer.api, 'PUT', 'txn', [check]), seen])))
  }
  return median(delays)
}

/** From the kill until a change that is written right after it has arrived. The server then returns. */
async function failoverMs(pair: Pair, side: BenchCluster): Promise<number> {
  const victim = await side.leader()
  const [writer, reader] = [pair.exporter, pair.importer].map(
    ({ servers }) => servers.find((server) => server !== victim) as BenchAgent,
  ) as [BenchAgent, BenchAgent]
  const change = async (status: string): Promise<void> => {
    await eventually(
      'the write',
      () => send(writer.api, 'PUT', 'txn', [checkOf('small', 0, status)]),
      patienceMs,
    )
    await untilImported(reader, 'small', statusFilter('small'), Number(status === 'critical'))
  }
  const tookMs = await elapsedMs(() => side.kill(victim).then(() => change('critical')))
  side.startAgent(victim)
  await change('passing')
  const health = async (): Promise<boolean> =>
    (await send((await side.leader()).api, 'GET', 'operator/autopilot/health')).includes(
      '"FailureTolerance":1',
    )
  await eventually('the server has returned', health, patienceMs)
  return tookMs
}

async function peer({ exporter, importer }: Pair): Promise<void> {
  const [acceptor, dialer] = await Promise.all([exporter.leader(), importer.leader()])
  await eventually('the clusters are peered', async () => {
    const token = JSON.parse(
      await send(acceptor.api, 'POST', 'peering/token', { PeerName: 'importer' }),
    ) as object
    return send(dialer.api, 'POST', 'peering/establish', { PeerName: 'exporter', ...token })
  })
  await register(acceptor, 'small', 3)
  await exportServices(acceptor, ['small'])
  await untilComplete(dialer, 'small', 3)
}

const ms = (value: number): string => `${value.toFixed(0)} ms`
const seconds = (value: number): string => `${(value / 1_000).toFixed(1)} s`

async function measure(product: Product, pair: Pair): Promise<Record<string, string>> {
  await peer(pair)
  // The warm-up.
  await changeDelayMs(pair, 'small')
  const small = await changeDelayMs(pair, 'small')
  const failovers = [await failoverMs(pair, pair.exporter), await failoverMs(pair, pair.importer)]
  const [writer, reader] = await Promise.all([pair.exporter.leader(), pair.importer.leader()])
  const before = memoryOf(reader.process?.pid).unshared
  const growth = (): string => `${(memoryOf(reader.process?.pid).unshared - before).toFixed(0)} MB`
  await register(writer, 'large', instances)
  const firstImport = await elapsedMs(async () => {
    await exportServices(writer, ['small', 'large'])
    await untilComplete(reader, 'large', instances)
  })
  const memory = growth()
  await changeDelayMs(pair, 'large')
  const beganAtMs = Date.now()
  const large = await changeDelayMs(pair, 'large')
  const rows = {
    'A change reaches the peer': ms(small),
    "Changes flow again after the death of the exporter's / the importer's leader": failovers
      .map(seconds)
      .join(' / '),
    [`First import of ${instances} instances`]: seconds(firstImport),
    'A change among them reaches the peer': ms(large),
    'Longest turn of the event loop meanwhile': isOurs(product) ? longestTurnSince(beganAtMs) : '',
    "Their memory on the importer's leader": memory,
  }
  // Consul would take a quarter of an hour.
  if (isOurs(product)) await importMore(writer, reader)
  return { ...rows, 'The same with ten times the instances': isOurs(product) ? growth() : '' }
}

async function importMore(writer: BenchAgent, reader: BenchAgent): Promise<void> {
  const more = Array.from({ length: 9 }, (_, at) => `more-${at}`)
  for (const service of more) await register(writer, service, instances)
  await exportServices(writer, ['small', 'large', ...more])
  for (const service of more)
    await untilImported(reader, service, `Service.ID == "${service}-${instances - 1}"`, 1)
}

probeTurns()
const compared = products(process.env['PROCONSUL'] ?? ourBundle()).filter(
  ({ name }) => name !== 'etcd' && [name, ''].includes(only),
)
const columns: Record<string, string>[] = []
for (const product of compared) {
  const pair = { exporter: new BenchCluster(product, 74), importer: new BenchCluster(product, 75) }
  try {
    await Promise.all([pair.exporter.start(), pair.importer.start()])
    columns.push(await measure(product, pair))
  } finally {
    await Promise.all([pair.exporter.stop(), pair.importer.stop()])
  }
}
console.log(`| | ${compared.map(titleOf).join(' | ')} |\n|${' --- |'.repeat(compared.length + 1)}`)
for (const row of Object.keys(columns[0] ?? {}))
  console.log(`| ${[row, ...columns.map((column) => column[row])].join(' | ')} |`)
