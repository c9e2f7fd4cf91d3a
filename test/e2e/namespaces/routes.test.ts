/** Every route fails closed: in `dev`, it is declared shared, or is refused, or neither shows nor changes the decoys in `default`. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { isSharedRoute } from '../../../src/namespaces/api/rules.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { routes } from '../../support/routes.ts'
import { create, send } from './world.ts'

const agent = new AgentProcess(`${await claimNet()}.1`, 'host', ['-dev'])
const ids = { session: '', query: '' }
const decoy = /decoy|ZGVjb3k/
type Route = (typeof routes.all)[number]
const nameOf = ({ method, pattern }: Route) => `${method} ${pattern}`

/** Everything is called `x`, so one name reaches it from any route. */
const bodiesWith = (mark: string): Record<string, unknown> => ({
  'kv/': mark,
  txn: [{ KV: { Verb: 'set', Key: `x/${mark}` } }, { KV: { Verb: 'get-tree', Key: 'x' } }],
  'catalog/register': {
    Node: 'x',
    Address: '10.0.0.1',
    NodeMeta: { mark },
    Service: { Service: 'x', Tags: [mark] },
    Check: { Name: mark, ServiceID: 'x' },
  },
  'agent/service/register': {
    Name: 'x',
    Tags: [mark],
    Check: { CheckID: 'x', TTL: '1h', Notes: mark, Status: 'warning' },
  },
  'agent/check/register': { Name: mark, TTL: '1h', Status: 'passing' },
  'catalog/override': { Node: 'x', Maintenance: mark },
  'health/silence': { Node: 'x', Reason: mark, TTL: '1h' },
})
const bodies: Record<string, unknown> = {
  ...bodiesWith('other'),
  'catalog/deregister': { Node: 'x' },
  'agent/check/update/': { Status: 'passing' },
  query: { Name: 'x', Service: { Service: 'x' } },
  'query/': { Name: 'y', Service: { Service: 'x' } },
}

async function call({ method, pattern, isEndless }: Route, namespace: string) {
  const names = { 'session/node': 'x', session: ids.session, query: ids.query, 'health/state': 'any' }
  const name = Object.entries(names).find(([part]) => pattern.includes(part))?.[1] ?? 'x'
  const target = `/ns/${namespace}${pattern}${pattern.endsWith('/') ? name : ''}?node=x&enable=true&recurse`
  if (!isEndless)
    return send(agent, `${method} ${target}`, method === 'GET' ? undefined : bodies[pattern.slice(4)])
  let text = ''
  for await (const piece of (await fetch(`http://${agent.host}:8500${target}`)).body ?? [])
    if ((text += Buffer.from(piece).toString()).includes('event: ready')) break
  return { text, code: undefined }
}

const lists =
  'kv/?recurse internal/ui/nodes session/list query catalog/overrides health/silences agent/services agent/checks'.split(
    ' ',
  )
const decoys = () =>
  Promise.all(
    lists.map((list) => send(agent, `GET /v1/${list}`).then(({ text, index }) => ({ text, index }))),
  )

beforeAll(async () => {
  await agent.start()
  await create(agent, 'dev')
  await eventually(
    'the server is in its catalog',
    async () => (await agent.get<object[]>('/v1/health/service/consul')).length,
  )
  for (const [path, body] of Object.entries(bodiesWith('decoy')))
    await agent.put(`/v1/${path.replace(/\/$/, '/x')}`, body as object)
  ids.session = JSON.parse(
    await agent.put('/v1/session/create', { Name: 'decoy', Node: 'x', NodeChecks: [] }),
  ).ID
  ids.query = (await send(agent, 'POST /v1/query', { Name: 'decoy', Service: { Service: 'x' } })).json.ID
  await eventually(
    'the agent has synced',
    async () => (await send(agent, 'GET /v1/health/node/host')).json.length === 3,
  )
})
afterAll(() => agent.kill())

test('only routes about the cluster, its agents and its ACLs are shared', () => {
  const areas = [
    '(internal/)?acl/|internal/ui/(oidc-auth-methods|leaders|namespaces)|namespace',
    'status/|operator/|snapshot|coordinate/|catalog/datacenters|internal/(raft/|conditions|consul-agents)|peering|imported-services',
    'agent/(self|version|host|metrics|monitor|leave|reload|maintenance|members|join/|force-leave/|token/)',
    '(internal/)?connect/ca/|agent/connect/(ca/roots|authorize)',
  ]
  const shared = routes.all.filter(isSharedRoute)
  expect(shared.map(nameOf).filter((name) => !new RegExp(` /v1/(${areas.join('|')})`).test(name))).toEqual([])
})

test('no other route shows or changes anything of default', async () => {
  const before = await decoys()
  for (const { text } of before) expect(text).toMatch(decoy)
  let revealing = 0
  // The second round finds records of the same names in `dev`.
  for (const route of [...routes.all, ...routes.all].filter((each) => !isSharedRoute(each))) {
    const { text, code } = await call(route, 'dev')
    expect(code === 'namespace.unsupported', nameOf(route)).toBe(route.namespaces === 'default-only')
    expect(text, nameOf(route)).not.toMatch(decoy)
    if (route.isWrite) expect(await decoys(), nameOf(route)).toEqual(before)
    else if (route.namespaces === 'each' && decoy.test((await call(route, 'default')).text)) revealing++
  }
  // The same reads do find the decoys in `default`.
  expect(revealing / 2).toBeGreaterThanOrEqual(30)
})

test('no such route serves an unknown namespace', async () => {
  for (const route of routes.all.filter(({ namespaces }) => namespaces === 'each'))
    expect((await call(route, 'typo')).text, nameOf(route)).toContain('Namespace "typo" does not exist')
})
