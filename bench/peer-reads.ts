/**
 * Compares reads of a peer's service and of a shared name with those of a local service, at the leader of three servers.
 *
 *     node bench/peer-reads.ts [--release=0.12.0] [--rounds=5] [--seconds=2] [--warm-up=3]
 *
 * Each service has ten instances, and the peer is a namespace. With a release, its local reads are measured too.
 */
import type { ApiClient } from '../src/api/client/client.ts'
import { DnsClient } from '../test/support/dns-client.ts'
import { eventually } from '../test/support/eventually.ts'
import { chosenRelease, ourBundle } from './bundles.ts'
import { withClusters, type BenchAgent } from './clusters.ts'
import { speedOf } from './dns.ts'
import { load } from './load.ts'
import { planOf } from './option.ts'
import { consulLike } from './products.ts'
import { figureOf, inRandomOrder, ratioOf } from './rounds.ts'

interface Column {
  readonly title: string
  readonly agent: BenchAgent
  readonly path: string
  readonly name: string
}

const instances = 10
const plan = planOf({ rounds: 5, seconds: 2, warmUpSeconds: 3 })
const local = { path: '/v1/health/service/home?passing', name: 'home.service.consul' }

const rows = {
  'HTTP, passing instances': async ({ agent, path }: Column, seconds: number) => {
    const { perSecond, failed } = await load({ url: agent.url + path, connections: 64, seconds })
    if (failed > 0) throw new Error(`${failed} requests for ${path} have failed`)
    return perSecond
  },
  'DNS, A records': ({ agent, name }: Column, seconds: number) =>
    speedOf({ question: `${name} A`, edns: false }, agent, seconds),
}

async function ask<T>(api: ApiClient, method: 'PUT' | 'POST', path: string, json: object): Promise<T> {
  const { status, body } = await api.request(method, path, { body: JSON.stringify(json) })
  if (status !== 200) throw new Error(`${method} ${path}: ${status} ${body.toString()}`)
  return JSON.parse(body.toString()) as T
}

async function register({ api }: BenchAgent, prefix: string, Service: string): Promise<void> {
  for (let number = 1; number <= instances; number++) {
    const Address = `10.0.0.${number}`
    await ask(api, 'PUT', `${prefix}/v1/catalog/register`, {
      Node: `node-${number}`,
      Address,
      Service: { Service, Address, Port: 80 },
      Check: { CheckID: Service, Name: 'up', ServiceID: Service, Status: 'passing' },
    })
  }
}

/** Imports `away` and `mail` from the namespace `prod`, and shares the name `mail`. */
async function peer(agent: BenchAgent): Promise<void> {
  const { api } = agent
  for (const name of ['away', 'mail']) await register(agent, '/ns/prod', name)
  const token = await eventually('a token', () =>
    ask<object>(api, 'POST', '/ns/prod/v1/peering/token', { PeerName: 'west' }),
  )
  await ask(api, 'POST', '/v1/peering/establish', { PeerName: 'east', ...token })
  await ask(api, 'PUT', '/ns/prod/v1/peering/west', { Exports: ['*'] })
  await ask(api, 'PUT', '/v1/peering/east', { SharedNames: ['mail'] })
}

/** An empty answer would be faster. */
async function isComplete({ agent, path, name }: Column): Promise<boolean> {
  const listed = (await (await fetch(agent.url + path)).json()) as unknown[]
  const { answers } = await new DnsClient(agent.host).ask({ name, type: 'A', tcp: true })
  return listed.length === instances && answers.length === instances
}

const releases = Object.entries(chosenRelease()).map(([version, program]) => consulLike(version, program))
const products = [consulLike('proconsul', ourBundle(), [], ['prod']), ...releases]

await withClusters(products, { hasClient: false }, async (clusters) => {
  const leaders = await Promise.all(clusters.map((cluster) => cluster.leader()))
  const [agent, ...earlier] = leaders as [BenchAgent, ...BenchAgent[]]
  for (const leader of leaders) await register(leader, '', 'home')
  await peer(agent)
  const columns: Column[] = [
    { title: 'Local', agent, ...local },
    {
      title: "A peer's",
      agent,
      path: '/v1/health/service/away?passing&peer=east',
      name: 'away.service.east.peer.consul',
    },
    { title: 'Shared', agent, path: '/v1/health/service/mail?passing', name: 'mail.service.consul' },
    ...earlier.map((leader, at) => ({ title: `Local, ${releases[at]?.name}`, agent: leader, ...local })),
  ]
  for (const column of columns) await eventually(`${column.name} is complete`, () => isComplete(column))
  const table = await inRandomOrder(Object.entries(rows), columns, plan, ([, measure], column, seconds) =>
    measure(column, seconds),
  )
  console.log(`| Read | ${columns.map(({ title }) => title).join(' | ')} |`)
  console.log(`|${' --- |'.repeat(columns.length + 1)}`)
  for (const { row, results } of table) {
    const [ofLocal = []] = results
    const cells = results.map((rates) => {
      const text = `${figureOf(rates).toLocaleString('en')}/s`
      return rates === ofLocal ? text : `${text}: **${ratioOf(rates, ofLocal)}**`
    })
    console.log(`| ${[row[0], ...cells].join(' | ')} |`)
  }
})
