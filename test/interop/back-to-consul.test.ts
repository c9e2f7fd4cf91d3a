/** The way back: Consul restores what we saved, and answers the same to the same tokens. */
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'
import { endOf, Folder } from './program.ts'

const net = await claimNet()
const samples = join(import.meta.dirname, '../releases/consul')
const { tokens, answers } = JSON.parse(readFileSync(join(samples, '1.8.7.json'), 'utf8')) as {
  readonly tokens: Readonly<Record<string, string>>
  readonly answers: readonly { readonly path: string; readonly token: string }[]
}
const first = '11111111-2222-3333-4444-555555555555'
const folder = new Folder()
const serverFlags = ['-server', '-bootstrap-expect=1']
const ours = new AgentProcess(`${net}.1`, 'new-1', [
  ...serverFlags,
  `-data-dir=${join(folder.path, 'ours')}`,
  `-hcl=acl { enabled = true, tokens { initial_management = "${first}" } }`,
])
const theirs = new ConsulProcess(`${net}.2`, 'old-1', [
  ...serverFlags,
  `-data-dir=${join(folder.path, 'theirs')}`,
  `-hcl=acl { enabled = true tokens { master = "${first}" } } disable_update_check = true`,
])

beforeAll(() => Promise.all([ours, theirs].map((agent) => agent.start())))
afterAll(async () => {
  await Promise.all([ours, theirs].map((agent) => agent.kill()))
  folder.remove()
})

const management = { 'X-Consul-Token': tokens['management'] as string }

async function write(path: string, body: object): Promise<string> {
  const reply = await ours.api.request('PUT', path, { headers: management, body: JSON.stringify(body) })
  expect([path, reply.status, reply.body.toString()]).toEqual([path, 200, expect.anything()])
  return reply.body.toString()
}

/** Everything that the sample does not have. */
async function fill(): Promise<void> {
  const node = { Node: 'extra-1', Address: '10.0.0.9', ID: '99999999-0000-0000-0000-000000000001' }
  const Definition = {
    HTTP: 'http://10.0.0.9/',
    Header: { A: ['b', 'c'] },
    Interval: '90s',
    Timeout: '500ms',
  }
  await write('/v1/catalog/register', {
    ...node,
    NodeMeta: { größe: '日本' },
    Service: { ID: 'shop-1', Service: 'shop', Port: 1, Weights: { Passing: 3, Warning: 0 } },
    Checks: [
      { CheckID: 'shop-1', Name: 'answers', Status: 'warning', ServiceID: 'shop-1', Definition },
      { CheckID: 'node', Name: 'runs', Status: 'passing', Output: 'x'.repeat(5_000) },
    ],
  })
  const session = { Node: 'extra-1', NodeChecks: ['node'], TTL: '24h', LockDelay: '1ms', Behavior: 'delete' }
  const { ID } = JSON.parse(await write('/v1/session/create', session)) as { ID: string }
  await write(`/v1/kv/extra/lock?acquire=${ID}&flags=18446744073709551615`, { held: true })
  await write('/v1/kv/extra/gone', {})
  await ours.api.request('DELETE', '/v1/kv/extra/gone', { headers: management })
  const Service = { Service: 'shop', Near: '_agent', Tags: ['a', '!b'], Failover: { NearestN: 2 } }
  const query = { Name: 'extra-', Template: { Type: 'name_prefix_match' }, Service, DNS: { TTL: '7s' } }
  const reply = await ours.api.request('POST', '/v1/query', {
    headers: management,
    body: JSON.stringify(query),
  })
  expect(reply.status).toBe(200)
  const policy = { Name: 'extra', Rules: 'node_prefix "" { policy = "read" }', Datacenters: ['dc1'] }
  await write('/v1/acl/policy', policy)
  await write('/v1/acl/token', { Policies: [{ Name: 'extra' }], Description: 'ünïcode', Local: true })
}

/** The agents of each cluster, and the policy that each leader replaces by its own. */
const isAgent = /^(?:new-1|old-1|invented-server|invented-client|consul|global-management)$/
/** Differs between the releases or products: the mesh, and fields that one of them leaves out. */
const isOwn = /^(?:Proxy|ServiceProxy|ServiceConnect|Connect|Rules|Hash|Namespace|Checks)$/

/** What both show, in the same order. Fields without a value may be absent. */
function content(value: unknown): unknown {
  if (Array.isArray(value)) {
    const kept = value.filter(({ Node, Name }) => !isAgent.test(Node ?? Name))
    return kept.map(content).toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
  }
  if (typeof value !== 'object' || value === null) return value
  const fields = Object.entries(value)
    .filter(([name, each]) => !isOwn.test(name) && !isAgent.test(name) && !isVoid(each))
    .map(([name, each]) => [name, content(each)] as const)
  return Object.fromEntries(fields.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

const isVoid = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.values(value).every(isVoid) : !value

test('Consul restores an archive of ours, and answers as we did', async () => {
  onTestFailed(() => console.log(ours.output, theirs.output))
  const reach = (agent: AgentProcess): string[] => [`-http-addr=${agent.host}:8500`, `-token=${first}`]
  for (const agent of [ours, theirs]) {
    await eventually('the first token exists', async () => {
      const headers = { 'X-Consul-Token': first }
      return (await agent.api.request('GET', '/v1/acl/token/self', { headers })).status === 200
    })
  }
  const sample = join(folder.path, 'sample.snap')
  copyFileSync(join(samples, '1.8.7.snap'), sample)
  expect(await run(['snapshot', 'restore', ...reach(ours), sample])).toMatchObject({ code: 0 })
  await fill()

  const archive = join(folder.path, 'back.snap')
  const saved = ['snapshot', 'save', '-format=consul', `-http-addr=${ours.host}:8500`, archive]
  expect(await run(saved, { CONSUL_HTTP_TOKEN: management['X-Consul-Token'] })).toMatchObject({ code: 0 })
  expect(await endOf('consul', ['snapshot', 'inspect', archive])).toMatchObject({ code: 0 })
  const restored = await endOf('consul', ['snapshot', 'restore', ...reach(theirs), archive])
  expect(restored).toMatchObject({ code: 0, output: expect.stringContaining('Restored snapshot') })

  const lists = [
    '/v1/catalog/nodes',
    '/v1/catalog/services',
    '/v1/catalog/service/shop',
    '/v1/health/state/any',
    '/v1/health/service/shop',
    '/v1/session/list',
    '/v1/query',
    '/v1/coordinate/nodes',
    '/v1/acl/policies',
  ].map((path) => ({ path, token: 'management' }))
  for (const { path, token } of [...answers, ...lists]) {
    // Only later releases of Consul show all fields in this list, and the leader replaces this policy.
    if (path === '/v1/acl/auth-methods' || path.endsWith('-000000000001')) continue
    const [bare = '', query = ''] = path.split('?')
    const headers = { 'X-Consul-Token': tokens[token] as string }
    const [mine, their] = await Promise.all(
      [ours, theirs].map(async (agent) => {
        const { status, body } = await agent.api.request('GET', bare, { query, headers })
        return [path, token, status, status === 200 ? content(JSON.parse(body.toString())) : '']
      }),
    )
    expect(their).toEqual(mine)
  }
})
