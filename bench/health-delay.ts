/**
 * Measures the time from a TTL update on one client agent until another client agent shows it.
 *
 *     node bench/health-delay.ts [--changes=40]
 *
 * The result depends on whether the reader uses the leader, so each server leads in turn. This needs Consul 1.15 or newer.
 */
import { Resolver } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../test/support/eventually.ts'
import { ourBundle } from './bundles.ts'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { option } from './option.ts'
import { products, titleOf } from './products.ts'
import { indexOf, register } from './wake-ups.ts'

const changes = option('changes', 40)
/** It is not visible from outside when a query is waiting. */
const settleMs = 100

/** Resolves when the reader lists so many healthy instances. `isSent` resolves at the update. */
type Observer = (reader: BenchAgent, count: number, isSent: Promise<void>) => Promise<void>

const observers: Readonly<Record<string, Observer>> = {
  async 'Blocking query'({ api }, count) {
    for (let index = '0'; ;) {
      const { body, headers } = await api.request('GET', '/v1/health/service/watched', {
        query: `passing&index=${index}`,
      })
      if ((JSON.parse(body.toString()) as unknown[]).length === count) return
      index = String(headers['x-consul-index'])
    }
  },
  async DNS({ host }, count, isSent) {
    const resolver = new Resolver()
    resolver.setServers([`${host}:8600`])
    await isSent
    while ((await resolver.resolve4('watched.service.consul')).length !== count) await sleep(1)
  },
}

async function delaysOf(
  [writer, reader]: readonly [BenchAgent, BenchAgent],
  observe: Observer,
): Promise<readonly number[]> {
  const delays: number[] = []
  while (delays.length < changes) {
    for (const [verb, count] of [
      ['pass', 2],
      ['fail', 1],
    ] as const) {
      const isSent = sleep(settleMs)
      const seenAtMs = observe(reader, count, isSent).then(() => performance.now())
      await isSent
      const sentAtMs = performance.now()
      await writer.api.request('PUT', `/v1/agent/check/${verb}/service:watched`)
      delays.push((await seenAtMs) - sentAtMs)
    }
  }
  return delays
}

async function makeLeader(cluster: BenchCluster, server: BenchAgent): Promise<void> {
  const { Config } = JSON.parse((await server.api.request('GET', '/v1/agent/self')).body.toString()) as {
    Config: { NodeID: string }
  }
  await eventually(`${server.host} leads`, async () => {
    if ((await cluster.leader()) === server) return true
    await server.api.request('POST', '/v1/operator/raft/transfer-leader', { query: `id=${Config.NodeID}` })
    return false
  })
}

function summaryOf(delays: readonly number[]): string {
  const sorted = delays.toSorted((a, b) => a - b)
  return `${[0.5, 0.95].map((share) => sorted[Math.ceil(share * sorted.length) - 1]?.toFixed(0)).join(' / ')} ms`
}

console.log(`| Median / 95th percentile | ${Object.keys(observers).join(' | ')} |\n| --- | --- | --- |`)
for (const product of products(process.env['PROCONSUL'] ?? ourBundle()).filter(
  ({ name }) => name !== 'etcd',
)) {
  const cluster = new BenchCluster(product, 73, 2)
  try {
    await cluster.start()
    const clients = [await cluster.client(), cluster.agents[4] as BenchAgent] as const
    await register(clients[0].api, 'watched', { node: 0 })
    await clients[0].api.request('PUT', '/v1/agent/service/register', {
      body: '{ "Name": "watched", "Check": { "TTL": "1h" } }',
    })
    await eventually(
      'the reader reaches the servers',
      async () => Number(await indexOf(clients[1].api, 'watched')) > 0,
    )
    const columns = Object.values(observers).map((observe) => ({ observe, delays: [] as number[] }))
    // The warm-up.
    for (const { observe } of columns) await delaysOf(clients, observe)
    for (const server of cluster.servers) {
      await makeLeader(cluster, server)
      for (const { observe, delays } of columns) delays.push(...(await delaysOf(clients, observe)))
    }
    console.log(`| ${[titleOf(product), ...columns.map(({ delays }) => summaryOf(delays))].join(' | ')} |`)
  } finally {
    await cluster.stop()
  }
}
