/**
 * What recording denials costs the callers that are allowed: alone, and while another caller floods the same agent.
 *
 *     node bench/denials.ts --release=0.12.0    takes --seconds=3 --rounds=5 --warm-up=3
 *     node bench/denials.ts flood               only the rows whose titles contain a word
 */
import { eventually } from '../test/support/eventually.ts'
import { bundlesWithAccessControl } from './bundles.ts'
import { withClusters, type BenchAgent, type BenchCluster } from './clusters.ts'
import { dnsperf, speedOf } from './dns.ts'
import { load } from './load.ts'
import { planOf } from './option.ts'
import { managementToken, titleOf, withServerSettings, type Product } from './products.ts'
import { figureOf, inRandomOrder, ratioOf } from './rounds.ts'
import { registerPatiently } from './wake-ups.ts'

/** Resolves with the requests per second. */
type Work = (agent: BenchAgent, seconds: number) => Promise<number>

interface Row {
  readonly title: string
  readonly at: 'leader' | 'client'
  readonly measured: Work
  readonly flood?: Work
}

const get =
  (path: string): Work =>
  async ({ url }, seconds) => {
    const { perSecond, failed } = await load({ url: url + path, connections: 32, seconds })
    if (failed > 0) throw new Error(`${failed} requests for ${url}${path} failed`)
    return perSecond
  }
const lookUp =
  (name: string): Work =>
  (agent, seconds) =>
    speedOf({ question: `${name}.service.consul A`, edns: false }, agent, seconds)

const deniedKeys: Work = async ({ url }, seconds) =>
  (await load({ url, connections: 32, seconds, script: 'get-denied.lua' })).perSecond

/** More names than a token has rows. The rate is fixed, or a faster product would get the heavier flood. */
const deniedNames: Work = async ({ host }, seconds) => {
  const questions = Array.from({ length: 500 }, (_, at) => `denied-${at}.service.consul A`).join('\n')
  await dnsperf(host, questions, [`-l${seconds}`, '-Q10000'])
  return 10_000
}

const rows: readonly Row[] = [
  { title: 'Key', at: 'leader', measured: get('/v1/kv/read') },
  { title: 'Key through a client agent', at: 'client', measured: get('/v1/kv/read') },
  { title: 'Health, 10 instances', at: 'leader', measured: get('/v1/health/service/ten') },
  { title: 'Health, no instance', at: 'leader', measured: get('/v1/health/service/absent') },
  { title: 'Health, no instance, cached', at: 'client', measured: get('/v1/health/service/absent?stale') },
  { title: 'DNS, 10 instances', at: 'leader', measured: lookUp('ten') },
  { title: 'DNS, no such name', at: 'leader', measured: lookUp('absent') },
  { title: 'Key, in a flood of denied keys', at: 'leader', measured: get('/v1/kv/read'), flood: deniedKeys },
  {
    title: 'DNS, in a flood of 10,000 denied names a second',
    at: 'leader',
    measured: lookUp('ten'),
    flood: deniedNames,
  },
]

const Rules = `key "read" { policy = "read" } node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" } service_prefix "denied-" { policy = "deny" }`

/** Fills the registry, and then gives requests without a token only the rules above. */
async function restricted(cluster: BenchCluster): Promise<Record<Row['at'], BenchAgent>> {
  const agents = { leader: await cluster.leader(), client: await cluster.client() }
  const put = async ({ api }: BenchAgent, path: string, json: object): Promise<string> => {
    const { status, body } = await api.request('PUT', path, { body: JSON.stringify(json) })
    if (status !== 200) throw new Error(`PUT ${path}: ${status} ${body.toString()}`)
    return body.toString()
  }
  await put(agents.leader, '/v1/kv/read', { value: 'x'.repeat(116) })
  for (let at = 1; at <= 10; at++)
    await registerPatiently(agents.leader.api, {
      Node: `node-${at}`,
      Address: `10.0.0.${at}`,
      Service: { Service: 'ten' },
    })
  await put(agents.leader, '/v1/acl/policy', { Name: 'reader', Rules })
  const made = await put(agents.leader, '/v1/acl/token', { Policies: [{ Name: 'reader' }] })
  const { SecretID: Token } = JSON.parse(made) as { SecretID: string }
  for (const agent of Object.values(agents)) {
    await put(agent, '/v1/agent/token/agent', { Token: managementToken })
    await put(agent, '/v1/agent/token/default', { Token })
    await eventually(
      'other keys are denied',
      async () => (await agent.api.request('GET', '/v1/kv/a')).status === 403,
    )
  }
  return agents
}

const words = process.argv.slice(2).filter((argument) => !argument.startsWith('--'))
const chosen = rows.filter(
  ({ title }) => words.length === 0 || words.some((word) => title.toLowerCase().includes(word)),
)
// A flood must not cause an election.
const bundles = bundlesWithAccessControl().map((each) =>
  withServerSettings(each, ['performance { raft_multiplier = 5 }']),
)
// The first product once more. Its ratio shows what the run can resolve.
const products = [...bundles, { ...(bundles[0] as Product), name: 'control' }]

await withClusters(products, { hasClient: true }, async (clusters) => {
  const places = await Promise.all(clusters.map(restricted))
  const plan = planOf({ seconds: 3, rounds: 5, warmUpSeconds: 3 })
  const table = await inRandomOrder(chosen, places, plan, async ({ at, measured, flood }, place, seconds) => {
    const [perSecond] = await Promise.all([measured(place[at], seconds), flood?.(place[at], seconds)])
    return perSecond
  })
  console.log(
    `| Allowed request | ${products.map(titleOf).join(' | ')} |\n|${' --- |'.repeat(products.length + 1)}`,
  )
  for (const { row, results } of table) {
    const [ours = []] = results
    const cells = results.map(
      (each) =>
        `${figureOf(each).toLocaleString('en')}/s${each === ours ? '' : `: **${ratioOf(ours, each)}**`}`,
    )
    console.log(`| ${[row.title, ...cells].join(' | ')} |`)
  }
})
