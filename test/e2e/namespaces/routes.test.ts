/** Every route fails closed at every kind of port: it is declared shared, or is refused, or neither shows nor changes the decoys in `default`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { isSharedRoute } from '../../../src/namespaces/api/rules.ts'
import { AgentProcess, agentFlags, run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { routes } from '../../support/routes.ts'
import { becomes, conditionsOf, create, dig, send } from './world.ts'

const net = await claimNet()
// Listeners have their own addresses here, so that all can use the usual port numbers.
const [listener, listenerOnClient, listenerOfDefault] = [
  { host: `${net}.11` },
  { host: `${net}.12` },
  { host: `${net}.13` },
]
const listening = (namespace: string, { host }: { host: string }) =>
  `-hcl=namespace_listeners = [{ namespace = "${namespace}", http = "${host}:8500", dns = "${host}:8600" }]`
const agent = new AgentProcess(`${net}.1`, 'host', ['-dev', listening('dev', listener)])
const folder = mkdtempSync(join(tmpdir(), 'proconsul-ports-'))
const strict = (at: number, ...flags: string[]) =>
  new AgentProcess(`${net}.${at}`, `strict-${at}`, [
    `-retry-join=${agent.host}`,
    `-data-dir=${folder}/${at}`,
    '-hcl=strict_namespaces = true',
    ...flags,
  ])
const fixed = strict(2, '-hcl=default_namespace = "dev"')
const naming = strict(3, listening('dev', listenerOnClient), listening('default', listenerOfDefault))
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
  'peering/': { Exports: [mark] },
})
const bodies: Record<string, unknown> = {
  ...bodiesWith('other'),
  'catalog/deregister': { Node: 'x' },
  'peering/token': { PeerName: 'x' },
  'agent/check/update/': { Status: 'passing' },
  query: { Name: 'x', Service: { Service: 'x' } },
  'query/': { Name: 'y', Service: { Service: 'x' } },
}

async function call(
  { method, pattern, isEndless }: Route,
  namespace: string | undefined,
  port: { host: string } = agent,
) {
  const names = { 'session/node': 'x', session: ids.session, query: ids.query, 'health/state': 'any' }
  const name = Object.entries(names).find(([part]) => pattern.includes(part))?.[1] ?? 'x'
  const target = `${namespace ? `/ns/${namespace}` : ''}${pattern}${pattern.endsWith('/') ? name : ''}?node=x&enable=true&recurse`
  if (!isEndless)
    return send(port, `${method} ${target}`, method === 'GET' ? undefined : bodies[pattern.slice(4)])
  let text = ''
  const { body, headers } = await fetch(`http://${port.host}:8500${target}`)
  for await (const piece of body ?? [])
    if ((text += Buffer.from(piece).toString()).includes('event: ready')) break
  return { text, code: headers.get('x-proconsul-error') ?? undefined }
}

const lists =
  'kv/?recurse internal/ui/nodes session/list query catalog/overrides health/silences agent/services agent/checks peerings'.split(
    ' ',
  )
const decoys = () =>
  Promise.all(
    lists.map((list) => send(agent, `GET /v1/${list}`).then(({ text, index }) => ({ text, index }))),
  )

beforeAll(async () => {
  await agent.start()
  await create(agent, 'dev')
  await Promise.all([fixed.start(), naming.start()])
  await becomes(
    async () =>
      (await agent.get<object[]>('/v1/health/state/passing?node-meta=consul-network-segment:')).length,
    3,
  )
  await agent.put('/v1/catalog/register', {
    Node: 'y',
    Address: '10.0.0.66',
    Service: { Service: 'y', Tags: ['t'], Port: 1 },
  })
  await send(agent, 'POST /v1/query', { Name: 'of-y', Service: { Service: 'y' } })
  await eventually(
    'the server is in its catalog',
    async () => (await agent.get<object[]>('/v1/health/service/consul')).length,
  )
  await send(agent, 'POST /v1/peering/token', { PeerName: 'x' })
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
afterAll(async () => {
  await Promise.all([agent, fixed, naming].map((each) => each.kill()))
  rmSync(folder, { recursive: true })
})

test('only routes about the cluster, its agents and its ACLs are shared', () => {
  const areas = [
    '(internal/)?acl/|internal/ui/(oidc-auth-methods|leaders|namespaces)|namespace',
    'status/|operator/|snapshot|coordinate/|catalog/datacenters|internal/(raft/|conditions|consul-agents)',
    'agent/(self|version|host|metrics|monitor|leave|reload|maintenance|members|join/|force-leave/|token/)',
    'invitation|host',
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

const guarded = [
  ["a server's listener", listener, undefined, 'default', 'namespace.not-served'],
  ["a client agent's listener", listenerOnClient, undefined, 'default', 'namespace.not-served'],
  ['a fixed port', fixed, undefined, 'default', 'namespace.not-served'],
  ['a naming port', naming, 'dev', undefined, 'namespace.required'],
] as const

test.each(guarded)(
  '%s serves dev, and refuses every route that would reach default',
  async (_, port, right, wrong, refusal) => {
    const before = await decoys()
    for (const route of routes.all.filter((each) => !isSharedRoute(each))) {
      expect((await call(route, wrong, port)).code, nameOf(route)).toBe(refusal)
      const { text, code = '' } = await call(route, right, port)
      expect(code.startsWith('namespace.'), nameOf(route)).toBe(route.namespaces === 'default-only')
      expect(text, nameOf(route)).not.toMatch(decoy)
    }
    expect(await decoys()).toEqual(before)
  },
)

const forPrograms =
  /acl\/(login|logout|oidc|authorize|explain|templated-policy\/preview)|connect\/authorize|coordinate/

test.each(guarded)('%s refuses only the shared writes that the manual lists', async (_, port) => {
  const before = await decoys()
  const needsName = [
    'PUT /v1/snapshot',
    'DELETE /v1/namespace/',
    port === naming && 'PUT /v1/agent/maintenance',
  ]
  for (const route of routes.all.filter((each) => isSharedRoute(each) && !each.isEndless)) {
    const isRefused =
      port === fixed || port === naming
        ? needsName.includes(nameOf(route))
        : route.isWrite && !forPrograms.test(route.pattern)
    // These would stop or drain the agent, or dial a name. The unit test of the guard has them.
    if (!isRefused && /agent\/(leave|join|maintenance)/.test(route.pattern)) continue
    expect(((await call(route, undefined, port)).code ?? '').startsWith('namespace.'), nameOf(route)).toBe(
      isRefused,
    )
  }
  expect(await decoys()).toEqual(before)
})

test.each([
  ['y.service#.consul', 'A'],
  ['t.y.service#.consul', 'SRV'],
  ['y.service#.dc1.dc.consul', 'A'],
  ['_y._tcp#.consul', 'SRV'],
  ['_y._t.service#.consul', 'SRV'],
  ['y.node#.consul', 'A'],
  ['of-y.query#.consul', 'A'],
  ['66.0.0.10.in-addr.arpa', 'PTR'],
] as const)('%s resolves in default only where it is meant', async (form, type) => {
  const [plain, labelled] = [form.replace('#', ''), form.replace('#', '.default.ns')]
  const found = /10\.0\.0\.66|y\.node/
  for (const port of [agent, listenerOfDefault]) expect(await dig(port, plain, type)).toMatch(found)
  for (const [kind, port] of guarded) {
    expect(await dig(port, plain, type), kind).toBe('NXDOMAIN')
    expect(await dig(port, labelled, type), kind).toMatch(
      port === naming && labelled !== plain ? found : /NXDOMAIN/,
    )
  }
})

test.each(['connect', 'ingress', 'virtual'])('a naming port refuses and reports .%s', async (label) => {
  for (const [, port] of guarded) expect(await dig(port, `y.${label}.consul`)).toBe('NXDOMAIN')
  await becomes(async () => (await conditionsOf(naming)).includes(`DNS y.${label}.consul`), true)
})

test.each(guarded)('%s resolves dev, the servers and the agents', async (_, port, label) => {
  await agent.put('/ns/dev/v1/catalog/register', {
    Node: 'z',
    Address: '10.0.1.1',
    Service: { Service: 'z' },
  })
  await becomes(() => dig(port, `z.service${label ? '.dev.ns' : ''}.consul`), '10.0.1.1')
  for (const name of ['consul.service', 'host.node'])
    expect(await dig(port, `${name}.consul`)).toBe(agent.host)
})

test.each(['http', 'dns'])('a busy address for %s stops the start', async (protocol) => {
  const busy = `-hcl=namespace_listeners = [{ namespace = "dev", ${protocol} = "${listener.host}:8500" }]`
  const outcome = await run(['agent', '-dev', ...agentFlags(`${net}.4`, 'late'), busy])
  expect(outcome.code).toBe(1)
  expect(Object.values(outcome).join()).toContain(`free ${listener.host}:8500, or give "dev" another address`)
})
