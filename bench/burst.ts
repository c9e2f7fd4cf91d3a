/**
 * Registers a thousand services at the same moment, as after a power failure: through one client agent, which is then killed and
 * started again with an empty catalog, and through a thousand client agents with one service each. These are simulated in
 * one process, with the product's own parts except gossip.
 *
 *     node bench/burst.ts [proconsul | consul] [--services=1000] [--agents=1000]
 *
 * Also prints the processor time of all agents and servers, because the machine may be busy.
 */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { AgentLink } from '../src/agent/link/index.ts'
import type { LocalServices } from '../src/agent/local/local-services.ts'
import { openLocalAgent } from '../src/agent/local/open.ts'
import { systemClock } from '../src/agent/system-clock.ts'
import { silentLogger } from '../src/base/logger.ts'
import { seededRandom } from '../src/base/random.ts'
import { serviceBodyFields, serviceOf } from '../src/consul-json/service.ts'
import { object } from '../src/records/decode.ts'
import { replyOf } from '../src/ports/request.ts'
import { plainText } from '../src/rpc/credentials.ts'
import { BenchCluster } from './clusters.ts'
import { products, titleOf } from './products.ts'

const option = (name: string, usual: number): number => {
  const given = process.argv.find((argument) => argument.startsWith(`--${name}=`))
  return given ? Number(given.slice(name.length + 3)) : usual
}
const chosen = process.argv.slice(2).filter((argument) => !argument.startsWith('--'))
const services = option('services', 1_000)
const agents = option('agents', 1_000)
const giveUpMs = 120_000

/** Milliseconds until the catalog has this many instances of the service. */
async function untilThere(cluster: BenchCluster, service: string, count: number): Promise<number> {
  const { api } = await cluster.leader()
  const beganMs = performance.now()
  for (;;) {
    const { body } = await api.request('GET', `/v1/catalog/service/${service}`, { query: 'stale' })
    const tookMs = performance.now() - beganMs
    if ((JSON.parse(body.toString()) as unknown[]).length === count) return tookMs
    if (tookMs > giveUpMs) throw new Error(`${cluster.product.name} has only a part of ${service}`)
    // Long lists cost the servers more than the registrations.
    await sleep(50)
  }
}

/** Runs something until the catalog has all instances, and prints a row. */
async function measure(
  cluster: BenchCluster,
  what: string,
  { service, count, run }: { readonly service: string; readonly count: number; readonly run: () => unknown },
): Promise<void> {
  await cluster.leader()
  const cpuBefore = cluster.processorSeconds()
  const there = untilThere(cluster, service, count)
  await Promise.all([there, run()])
  const cells = [titleOf(cluster.product), what, `${((await there) / 1_000).toFixed(2)} s`]
  console.log(`| ${[...cells, `${(cluster.processorSeconds() - cpuBefore).toFixed(1)} s`].join(' | ')} |`)
}

async function throughOneAgent(cluster: BenchCluster): Promise<void> {
  const client = await cluster.client()
  const register = async (number: number): Promise<void> => {
    const body = JSON.stringify({ ID: `burst-${number}`, Name: 'burst', Port: 1 + number, Tags: ['v1'] })
    const { status } = await client.api.request('PUT', '/v1/agent/service/register', { body })
    if (status !== 200) throw new Error(`a registration got status ${status}`)
  }
  const burst = { service: 'burst', count: services }
  const all = Array.from({ length: services }, (_, number) => number)
  const run = (): Promise<unknown> => Promise.all(all.map(register))
  await measure(cluster, `${services} services, one client agent`, { ...burst, run })
  await cluster.kill(client)
  const { api } = await cluster.leader()
  const { body } = await api.request('GET', '/v1/catalog/service/burst')
  const [{ Node } = { Node: '' }] = JSON.parse(body.toString()) as { readonly Node: string }[]
  await api.request('PUT', '/v1/catalog/deregister', { body: JSON.stringify({ Node }) })
  await measure(cluster, 'the same after its restart', { ...burst, run: () => cluster.startAgent(client) })
}

/** Each has its own connection to one of the servers. */
async function throughManyAgents(cluster: BenchCluster): Promise<void> {
  const links: AgentLink[] = []
  const open = async (number: number): Promise<LocalServices> => {
    const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials: plainText })
    links.push(link)
    const server = `${cluster.servers[number % cluster.servers.length]?.host}:8300`
    const service = serviceOf(
      object(serviceBodyFields)({ Service: 'spread', Port: 1 + number, Tags: ['v1'] }),
    )
    return openLocalAgent(
      {
        clock: systemClock,
        random: seededRandom(number),
        log: silentLogger,
        wallNowMs: Date.now,
        catalog: (request) => link.request(server, request).catch(replyOf),
        clusterSize: () => agents,
      },
      {
        nodeId: randomUUID(),
        nodeName: `agent-${number}`,
        datacenter: 'dc1',
        address: '127.0.0.1',
        taggedAddresses: {},
        nodeMeta: {},
        dataDir: undefined,
        checks: { scripts: 'none', outputBytesMax: 4_096, outputsEveryMs: 300_000, discardOutput: false },
        definitions: { services: [{ service, checks: [] }], checks: [] },
      },
    )
  }
  const all = await Promise.all(Array.from({ length: agents }, (_, number) => open(number)))
  const run = (): void => {
    for (const agent of all) agent.start()
  }
  try {
    await measure(cluster, `${agents} client agents with one service`, {
      service: 'spread',
      count: agents,
      run,
    })
  } finally {
    await Promise.all(all.map((agent) => agent.stop()))
    for (const link of links) link.close()
  }
}

console.log('| | | All in the catalog after | Processor time |\n| --- | --- | --- | --- |')
for (const [at, product] of products().entries()) {
  if (product.name === 'etcd' || (chosen.length > 0 && !chosen.includes(product.name))) continue
  const cluster = new BenchCluster(product, 61 + at, 1)
  try {
    await cluster.start()
    await throughOneAgent(cluster)
    if (product.name === 'proconsul') await throughManyAgents(cluster)
  } finally {
    await cluster.stop()
  }
}
