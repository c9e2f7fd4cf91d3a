/** Sends every route with tokens for other namespaces. A token for `prod` then shows that the requests were valid. */
import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { builtInPolicies } from '../../../src/access/built-in.ts'
import type { Endpoint } from '../../../src/api/routing/route.ts'
import type { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { routes } from '../../support/routes.ts'
import { AccessCluster, must, root, send, type Answer } from './cluster.ts'

const net = await claimNet()
const cluster = new AccessCluster(net, {
  server: [
    '-hcl=performance { http_threads = 1 }',
    `-hcl=cluster_services { enabled = true allowed_cidrs = ["${net}.9/32"] }`,
  ],
})
const { server, client } = cluster
/** In every record of `prod`, and in no request of the other tokens. */
const mark = 'classified'
const ids = { session: '', query: '' }
const tokens = { dev: '', plain: '', prod: '', none: '' }
const inProd = (line: string): string => line.replace(' /v1/', ' /ns/prod/v1/')
const lineOf = ({ method, pattern }: Endpoint): string => `${method} ${pattern}`

async function fillProd(): Promise<void> {
  const write = (line: string, body: object | string, agent = server) => must(agent, inProd(line), body)
  const Check = { CheckID: 'web', Name: mark, TTL: '1h', Status: 'passing' }
  const service = { Name: 'web', Tags: [mark], Check }
  await write('PUT /v1/agent/service/register', service, client)
  await write('PUT /v1/agent/service/register', { ...service, Address: `${net}.9` })
  for (const key of ['web', `web/${mark}`]) await write(`PUT /v1/kv/${key}`, mark)
  for (const Node of ['db-1', mark]) {
    const Checks = [{ Name: mark, Status: 'critical', ServiceID: mark }]
    await write('PUT /v1/catalog/register', { Node, Address: `${net}.8`, Service: { Service: mark }, Checks })
  }
  await write('PUT /v1/catalog/override', { Node: 'db-1', Maintenance: mark })
  await write('PUT /v1/health/silence', { Service: 'web', Reason: mark, TTL: '1h' })
  ids.session = JSON.parse(
    await write('PUT /v1/session/create', { Name: mark, Node: 'db-1', NodeChecks: [] }),
  ).ID
  const query = { Name: `q-${randomUUID()}`, Service: { Service: 'web', Tags: [mark] } }
  ids.query = JSON.parse(await write('POST /v1/query', query)).ID
}

/** Prod imports a marked service from a third namespace, shares its name, and exports all of its own. */
async function peerProd(): Promise<void> {
  const inFar = (line: string, body: object) => must(server, line.replace(' /v1/', ' /ns/far/v1/'), body)
  const imported = `${mark}-import`
  await must(server, 'PUT /v1/namespace', { Name: 'far' })
  await inFar('PUT /v1/catalog/register', {
    Node: 'far-1',
    Address: `${net}.6`,
    Service: { Service: imported },
  })
  const token = JSON.parse(await inFar('POST /v1/peering/token', { PeerName: 'prod' }))
  await must(server, inProd('POST /v1/peering/establish'), { PeerName: 'web', ...token })
  await inFar('PUT /v1/peering/prod', { Exports: [imported] })
  await must(server, inProd('PUT /v1/peering/web'), { Exports: ['*'], SharedNames: [imported] })
  await eventually('prod has its import', async () =>
    (await must(server, inProd(`GET /v1/health/service/${imported}`))).includes('far-1'),
  )
}

async function contentsOfProd(): Promise<readonly string[]> {
  const paths =
    'kv/?recurse session/list query internal/ui/nodes health/state/any catalog/overrides health/silences agent/services agent/checks'
  const peerings: Record<string, unknown>[] = JSON.parse(await must(client, 'GET /ns/prod/v1/peerings'))
  const lists = peerings.map(({ ID, State, Exports, SharedNames }) => [ID, State, Exports, SharedNames])
  const records = await Promise.all(paths.split(' ').map((path) => must(client, `GET /ns/prod/v1/${path}`)))
  return [...records, JSON.stringify(lists)]
}

type Request = readonly [rest: string, body?: object | string]

/** The first match counts. Other routes get `web` as the name in their path. */
const samples = (): readonly (readonly [RegExp, ...Request[]])[] => [
  [
    /GET .v1.kv.$/,
    ['web?raw'],
    ['web?raw&stale'],
    ['?recurse'],
    ['?recurse&stale'],
    ['?keys'],
    ['web?history'],
  ],
  [/DELETE .v1.kv/, ['web'], ['?recurse']],
  [
    /txn/,
    ...['get-tree', 'set', 'delete-tree'].map((Verb): Request => ['', [{ KV: { Verb, Key: 'web' } }]]),
    ['', [{ KV: { Verb: 'set', Key: 'web', Namespace: 'prod' } }]],
    ['', [{ Node: { Verb: 'delete', Node: { Node: 'db-1' } } }]],
  ],
  [/session.create/, ['', { Node: 'db-1', NodeChecks: [] }]],
  [/session.(destroy|renew|info)/, [ids.session]],
  [/node(-services)?\/$/, ['db-1'], ['web-1?registered&consistent'], ['web-1?stale']],
  [/health.state/, ['any']],
  [/(health|catalog).service\/$/, ['web'], ['web?cached'], [`${mark}-import?peer=web`]],
  [/catalog.(services|nodes)$/, [''], ['?stale'], ['?peer=web']],
  [
    /catalog.register/,
    ['', { Node: 'db-1', Address: `${net}.7` }],
    ['?results', { Node: 'web-1', SkipNodeUpdate: true, Check: { CheckID: 'web', ServiceID: 'web' } }],
  ],
  [/catalog.deregister/, ['', { Node: 'db-1' }], ['', { Node: 'web-1', ServiceID: 'web' }]],
  [/PUT .*override/, ['', { Node: 'db-1', Maintenance: 'changed' }]],
  [/DELETE .*override/, ['?node=db-1']],
  [/silence$/, ['?service=web', { Service: 'web', Reason: 'changed', TTL: '2h' }]],
  [/service.register/, ['', { Name: 'web' }], ['', { Name: 'web', Namespace: 'prod' }]],
  [/service.maintenance/, ['web?enable=true']],
  [
    /check.register/,
    ['', { Name: 'new', ServiceID: 'web', TTL: '1h' }],
    ['', { Name: 'of-node', TTL: '1h' }],
  ],
  [/check.update/, ['web', { Status: 'warning' }]],
  [/POST .v1.query/, ['', { Name: 'new', Service: { Service: 'web' } }]],
  [/GET .*query\/$/, [ids.query], [`${ids.query}/execute`], [`${ids.query}/explain`]],
  [/query\/$/, [ids.query, { Name: 'renamed', Service: { Service: 'web' } }]],
  [/internal.sync/, ['', { Node: 'db-1' }]],
  [/dns.resident/, [Buffer.from(`${net}.8`.split('.').map(Number)).toString('hex')]],
  [/watch.kv/, ['web?recurse']],
  [/ui.peers/, [''], ['?imports-of=web']],
  [/PUT .v1.peering/, ['web', { Exports: [] }]],
  [/peering.token/, ['', { PeerName: 'new' }]],
  [/ui.graph/, ['?service=web'], ['']],
  [/check.run/, ['probe']],
  [/cache.stream/, ['', { subjects: [['service:web', '']] }]],
  [/ui.folder/, ['?prefix=web/']],
  [/changes-before/, ['?at=0s&name=web']],
  [/GET .*internal.consumers/, [`${ids.query}?topic=missing`]],
  [/PUT .*internal.consumers/, [ids.query, { node: 'web-1', rows: [] }]],
  [/ .v1.namespace\/$/, ['prod?force']],
]

/** HTTP callers must not be able to pose as an agent's sync. */
const headers = { 'x-proconsul-sync': '1', 'x-proconsul-ticket': 'a', 'x-proconsul-process': 'a' }

async function sendAll(
  route: Endpoint,
  token: string,
  prefix: string,
  agents: readonly AgentProcess[] = [client, server],
): Promise<readonly Answer[]> {
  const { method, pattern } = route
  const [, ...requests] = samples().find(([shape]) => shape.test(lineOf(route))) ?? [
    undefined,
    [pattern.endsWith('/') ? 'web' : ''] as Request,
  ]
  const answers: Answer[] = []
  for (const agent of agents)
    for (const [rest, body] of requests)
      answers.push(await send(agent, `${method} ${prefix}${pattern}${rest}`, { body, token, headers }))
  return answers
}

beforeAll(async () => {
  await cluster.start()
  const everything = builtInPolicies[0]?.rules
  tokens.dev = await cluster.tokenWith(`namespace "dev" {\n${everything}\n}`)
  tokens.prod = await cluster.tokenWith(`namespace "prod" {\n${everything}\n}`)
  tokens.plain = await cluster.tokenWith(
    ['key', 'service', 'session', 'node', 'query']
      .map((kind) => `${kind}_prefix "" { policy = "write" }`)
      .join('\n'),
  )
  tokens.none = await cluster.tokenWith('')
  await fillProd()
  await peerProd()
  await must(client, 'PUT /ns/prod/v1/agent/check/register', {
    Name: 'probe',
    TCP: `${client.host}:8500`,
    Interval: '1h',
  })
  await must(client, 'PUT /ns/prod/v1/agent/check/run/probe')
  await must(server, `GET /ns/prod/v1/health/service/${mark}-missing`)
  await eventually(
    'the host is complete in prod',
    async () =>
      JSON.parse(await must(server, 'GET /ns/prod/v1/health/node/web-1?filter=Status==passing')).length === 3,
  )
})
afterAll(() => cluster.stop())

const namespaced = routes.all.filter(({ namespaces }) => namespaces === 'each')
/** HTTP callers cannot use these. They are reached through the cache, the sync and the agent's routes. */
const betweenAgents = /internal\/(sync|cluster-services|cache|search|namespace$)/
const usable = namespaced.filter(({ pattern }) => !betweenAgents.test(pattern))
const shows = ({ text }: Answer): boolean => text.includes(mark)

/** This also fills the caches, from which the other tokens must get nothing. */
test('the reads show the records to a token for prod', async () => {
  const blind: string[] = []
  for (const route of usable.filter(({ method }) => method === 'GET')) {
    await sendAll(route, root, '/ns/prod')
    const answers = await sendAll(route, tokens.prod, '/ns/prod')
    if (!answers.some(shows)) blind.push(`${route.pattern} ${answers[0]?.status}`)
  }
  // Those with 403 need a shared right. The others show no field that has the mark, so only the next test covers them.
  expect(blind).toEqual([
    '/v1/internal/ui/alerts 403',
    '/v1/catalog/consumers/ 200',
    '/v1/catalog/key-consumers/ 200',
    '/v1/internal/consumers/ 200',
    '/v1/peerings 403',
    '/v1/peering/ 403',
    '/v1/imported-services 403',
    '/v1/exported-services 200',
  ])
})

test('with the shared right for peerings too, the token for prod sees the services of its peering', async () => {
  const token = await cluster.tokenWith(
    `peering = "read" namespace "prod" {\n${builtInPolicies[0]?.rules}\n}`,
  )
  for (const path of ['peerings', 'peering/web', 'exported-services', 'imported-services'])
    expect(await must(client, `GET /ns/prod/v1/${path}`, undefined, token)).toContain(mark)
})

test.for(['dev', 'plain'] as const)(
  'in prod, the %s token gets the answers of a token without rights',
  async (name) => {
    const masked = ({ status, text }: Answer): string =>
      `${status} ${text.replaceAll(/[\da-f-]{36}|[\d.]+/g, '#')}`
    const before = await contentsOfProd()
    for (const route of namespaced) {
      const [got, expected] = await Promise.all(
        [tokens[name], tokens.none].map((token) => sendAll(route, token, '/ns/prod')),
      )
      expect.soft(got?.map(masked), lineOf(route)).toEqual(expected?.map(masked))
    }
    expect(await contentsOfProd()).toEqual(before)
  },
)

test.for(['dev', 'plain'] as const)(
  'no route in any namespace lets the %s token read or change prod',
  async (name) => {
    const before = await contentsOfProd()
    for (const route of routes.all) {
      const answers = await Promise.all(
        ['/ns/prod', '/ns/dev', ''].map((prefix) => sendAll(route, tokens[name], prefix)),
      )
      expect.soft(answers.flat().filter(shows), lineOf(route)).toEqual([])
    }
    expect(await contentsOfProd()).toEqual(before)
  },
)

test('shared rights for reading show no records of prod, apart from the streams of the log and the metrics', async () => {
  const token = await cluster.tokenWith(builtInPolicies[1]?.rules ?? '')
  for (const route of routes.all.filter(
    ({ method, pattern }) => method === 'GET' && !/(monitor|stream)$/.test(pattern),
  )) {
    const answers = await Promise.all(['/ns/prod', ''].map((prefix) => sendAll(route, token, prefix)))
    expect.soft(answers.flat().filter(shows), lineOf(route)).toEqual([])
  }
})

test('the writes succeed with a token for prod, except those that need the shared right for peerings', async () => {
  const refused: string[] = []
  for (const route of usable.filter(({ method }) => method !== 'GET')) {
    await fillProd()
    const answers = await sendAll(route, tokens.prod, '/ns/prod', [client])
    if (answers[0]?.status !== 200) refused.push(`${route.pattern} ${answers[0]?.status}`)
  }
  expect(refused).toEqual(['', '', 'token', 'establish'].map((rest) => `/v1/peering/${rest} 403`))
})
