import { describe, expect, test } from 'vitest'
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { tokens } from '../../../support/access-control.ts'
import { defaults, entryWorld, router } from './entry-world.ts'
import { accepted, refused } from './recorded.ts'

const indexes = { CreateIndex: expect.any(Number), ModifyIndex: expect.any(Number) }

test('entries read back as in Consul, and writing an answer again changes nothing', async () => {
  const { put, send } = entryWorld()
  for (const { given, answer } of accepted) {
    await put(given)
    const read = (): ReturnType<typeof send> => send(`GET /v1/config/${answer.Kind}/${answer.Name ?? 'mesh'}`)
    const { json } = await read()
    expect(json).toEqual({ ...answer, ...indexes })
    await put(json as object)
    expect((await read()).json).toEqual(json)
  }
})

test.each(refused)(
  'as in Consul, an entry is refused with $status: $names',
  async ({ given, status, names }) => {
    const { send, labels } = entryWorld()
    expect(await send('PUT /v1/config', given)).toMatchObject({
      status,
      text: expect.stringContaining(names),
    })
    expect(labels()).toEqual([])
  },
)

const web = (fields: object): object => ({ ...defaults('web'), ...fields })
const source = (fields: object): object => ({
  Kind: 'service-intentions',
  Name: 'db',
  Sources: [{ Name: 'web', ...fields }],
})
const permission = (fields: object): object =>
  source({ Permissions: [{ Action: 'allow', HTTP: { PathExact: '/' }, ...fields }] })
const resolver = (fields: object): object => ({ Kind: 'service-resolver', Name: 'web', ...fields })
const JWT = { Providers: [{ Name: 'okta' }] }

test.each([
  ['Mode = "transparent" is not supported', web({ Mode: 'transparent' })],
  ['MutualTLSMode = "permissive" is not supported', web({ MutualTLSMode: 'permissive' })],
  ['EnvoyExtensions = ["builtin/lua"] is not supported', web({ EnvoyExtensions: [{ Name: 'builtin/lua' }] })],
  ['Destination = {"Addresses":["a.example"],"Port":0}', web({ Destination: { Addresses: ['a.example'] } })],
  ['RateLimits = {"config":null,"a":1}', web({ RateLimits: { config: null, a: 1 } })],
  ['Overrides[0].Peer = "p"', web({ UpstreamConfig: { Overrides: [{ Name: 'db', Peer: 'p' }] } })],
  ['Defaults.EnvoyClusterJSON = "{}"', web({ UpstreamConfig: { Defaults: { envoy_cluster_json: '{}' } } })],
  [
    'Config.envoy_public_listener_json = "{}"',
    { Kind: 'proxy-defaults', Config: { envoy_public_listener_json: '{}' } },
  ],
  ['PeerThroughMeshGateways = true', { Kind: 'mesh', Peering: { PeerThroughMeshGateways: true } }],
  ['Redirect.Peer = "p"', resolver({ Redirect: { Service: 'a', Peer: 'p' } })],
  ['Failover["*"].SamenessGroup = "g"', resolver({ Failover: { '*': { SamenessGroup: 'g' } } })],
  ['Targets[0].Namespace = "team"', resolver({ Failover: { '*': { Targets: [{ Namespace: 'team' }] } } })],
  ['Sources[0].Peer = "p"', source({ Action: 'allow', Peer: 'p' })],
  ['db: JWT = {"Providers"', { ...source({ Action: 'allow' }), JWT }],
  ['Sources[0].Permissions[0].JWT = ', permission({ JWT })],
  ['Kind = "jwt-provider" is not supported: proxies do not verify', { Kind: 'jwt-provider', Name: 'a' }],
  [
    'PathRegex "(?!a)" cannot be used: it is not a regular expression',
    permission({ HTTP: { PathRegex: '(?!a)' } }),
  ],
  [
    'cannot change "Host"',
    { ...router('a', ''), Routes: { Destination: { RequestHeaders: { Set: { Host: 'b' } } } } },
  ],
  ['MaxInboundConnections: expected at most 4294967295', web({ MaxInboundConnections: 2 ** 32 })],
  ['Protocol is given twice', web({ protocol: 'tcp' })],
  ['cannot both be keys', '{"Kind":"proxy-defaults","Config":{"a":{"constructor":1,"toJSON":1}}}'],
  ['"__proto__" cannot be a key', '{"Kind":"proxy-defaults","Config":{"a":{"__proto__":1}}}'],
  ['the limit is 524288', { Kind: 'proxy-defaults', Config: { a: 'x'.repeat(530_000) } }],
])('what would have no effect, or break a proxy, is refused: %s', async (message, entry) => {
  const { send, labels } = entryWorld()
  expect((await send('PUT /v1/config', entry)).text).toContain(message)
  expect(labels()).toEqual([])
})

test('the empty forms of unsupported fields are accepted, and not stored', async () => {
  const { put, send } = entryWorld()
  await put(
    web({
      Namespace: 'default',
      Partition: '',
      Destination: {},
      EnvoyExtensions: [],
      RateLimits: { InstanceLevel: {} },
    }),
  )
  await put({ ...source({ Action: 'allow', Peer: '', SamenessGroup: '' }), JWT: { Providers: null } })
  expect((await send('GET /v1/config/')).text).not.toMatch(/Destination|Envoy|Rate|JWT|Peer|Namespace/)
})

test('cas compares the ModifyIndex, and 0 means absent', async () => {
  const { send, labels } = entryWorld()
  expect((await send('PUT /v1/config?cas=0', defaults('web'))).json).toBe(true)
  expect((await send('PUT /v1/config?cas=0', defaults('web', 'tcp'))).json).toBe(false)
  const { ModifyIndex } = (await send('GET /v1/config/service-defaults/web')).json as { ModifyIndex: number }
  expect((await send(`DELETE /v1/config/service-defaults/web?cas=${ModifyIndex + 1}`)).json).toBe(false)
  expect((await send('DELETE /v1/config/service-defaults/web?cas=x')).status).toBe(500)
  expect(labels()).toHaveLength(1)
  expect((await send(`DELETE /v1/config/service-defaults/web?cas=${ModifyIndex}`)).json).toBe(true)
  expect((await send('DELETE /v1/config/service-defaults/web')).json).toEqual({})
  expect(labels()).toEqual([])
})

test('a list has one kind, and takes a filter', async () => {
  const { put, send } = entryWorld()
  await put(defaults('b'), defaults('a'), defaults('c', 'tcp'), router('a', 'b'))
  expect((await send('GET /v1/config/service-defaults?filter=Protocol==http')).json).toMatchObject([
    { Name: 'a' },
    { Name: 'b' },
  ])
  expect((await send('GET /v1/config/service-defaults?filter=MutualTLSMode==%22%22')).json).toHaveLength(3)
  expect((await send('GET /v1/config/jwt-provider')).json).toEqual([])
})

test('a read of an absent entry waits for that entry alone', async () => {
  const { put, send, clock } = entryWorld()
  const absent = await send('GET /v1/config/service-defaults/web')
  expect(absent).toMatchObject({ status: 404, text: 'Config entry not found for "service-defaults" / "web"' })
  const waiting = send(`GET /v1/config/service-defaults/web?index=${absent.headers['X-Consul-Index']}`)
  await clock.advanceUntil(() => clock.pending > 0, 0)
  await put(defaults('db'))
  await new Promise(setImmediate)
  await put(defaults('web'))
  expect((await waiting).json).toMatchObject({ Name: 'web' })
})

describe('a batch', () => {
  const entries = [router('web', 'api'), defaults('api'), defaults('web')]

  test('writes and deletes entries in an order that would fail one by one', async () => {
    const { send, labels } = entryWorld()
    expect((await send('PUT /v1/config', entries[0])).status).toBe(500)
    expect(
      (
        await send(
          'PUT /v1/config-batch',
          entries.map((Set) => ({ Set })),
        )
      ).json,
    ).toBe(true)
    expect((await send('DELETE /v1/config/service-defaults/web')).text).toContain('service-router/web')
    expect(
      (
        await send(
          'PUT /v1/config-batch',
          entries.toReversed().map((Delete) => ({ Delete })),
        )
      ).json,
    ).toBe(true)
    expect(labels()).toEqual([])
  })

  test.each([
    [{ Set: defaults('db'), CAS: 7 }, 'false'],
    [{ Set: defaults('db', 'udp') }, 'service-defaults/db: Protocol "udp"'],
    [{ Set: web({ Name: 'db', Port: 1 }) }, '[1] service-defaults/db: invalid config key "Port"'],
    [{ Set: router('db', 'api') }, 'service-router/db'],
    [{ Delete: defaults('API') }, 'is given twice'],
    [{}, '[1] needs either Set or Delete'],
  ])('changes nothing if one change fails: %j', async (change, message) => {
    const { send, labels } = entryWorld()
    expect((await send('PUT /v1/config-batch', [{ Set: defaults('api') }, change])).text).toContain(message)
    expect(labels()).toEqual([])
  })

  test('has a limit', async () => {
    const changes = Array.from({ length: 1_001 }, (_, at) => ({ Set: defaults(`s${at}`) }))
    expect((await entryWorld().send('PUT /v1/config-batch', changes)).status).toBe(413)
  })
})

test('at the limit of entries, they can still be changed and replaced', () => {
  const { registry } = entryWorld()
  const write = (...changes: Parameters<typeof changeEntries>[0]): unknown =>
    registry.apply({ ...changeEntries(changes), countMax: 1 }).result
  const [a, b] = [decodeEntry(defaults('a')), decodeEntry(defaults('b'))]
  expect(write({ put: a })).toEqual({ done: true })
  expect(write({ put: b })).toEqual({ refused: expect.stringContaining('can have 1 config entries') })
  expect(write({ put: decodeEntry(defaults('a', 'tcp')) })).toEqual({ done: true })
  expect(write({ put: b }, { delete: a })).toEqual({ done: true })
})

test('exported services are listed by name, with the wildcard resolved', async () => {
  const { put, send } = entryWorld()
  await send('PUT /v1/catalog/register', { Node: 'n', Address: '10.0.0.1', Service: { Service: 'api' } })
  const native = { Service: 'native', Port: 80, Connect: { Native: true } }
  await send('PUT /v1/catalog/register', { Node: 'n', Address: '10.0.0.1', Service: native })
  const Services = [
    { Name: 'db', Consumers: [{ Peer: 'west' }] },
    { Name: '*', Consumers: [{ Peer: 'east' }] },
  ]
  await put({ Kind: 'exported-services', Name: 'default', Services })
  expect((await send('GET /v1/exported-services')).json).toEqual([
    { Service: 'api', Consumers: { Peers: ['east'] } },
    { Service: 'db', Consumers: { Peers: ['east', 'west'] } },
    { Service: 'native', Consumers: { Peers: ['east'] } },
  ])
})

describe('with access control', () => {
  const { access } = tokens({
    root: 'mesh = "write" service_prefix "" { policy = "write" intentions = "write" }',
    web: 'service "web" { policy = "write" }',
    upper: 'service "WEB" { policy = "write" }',
    operator: 'operator = "write"',
    narrowed: 'operator = "write" mesh = "read"',
  })
  const intentions = { ...source({ Action: 'allow' }), Name: 'web' }

  test.each([
    ['web', defaults('web', 'tcp'), 200],
    ['web', defaults('db', 'tcp'), 403],
    ['web', resolver({ Redirect: { Service: 'db' } }), 403],
    ['web', intentions, 403],
    ['web', { Kind: 'terminating-gateway', Name: 'web' }, 403],
    ['operator', { Kind: 'mesh' }, 200],
    ['narrowed', { Kind: 'mesh' }, 403],
  ])('the token %s writes %j with status %i', async (token, entry, status) => {
    expect((await entryWorld(access).send('PUT /v1/config', entry, token)).status).toBe(status)
  })

  test('a token sees the entries of its services, and those for all proxies', async () => {
    const { put, send } = entryWorld(access)
    await put(defaults('web'), defaults('db'), intentions, { Kind: 'proxy-defaults' })
    const list = await send('GET /v1/config/', '', 'web')
    expect(list.json).toMatchObject([{ Name: 'global' }, { Name: 'web' }, { Name: 'web' }])
    expect(list.headers['X-Consul-Results-Filtered-By-Acls']).toBe('true')
    for (const name of ['db', 'absent'])
      expect((await send(`GET /v1/config/service-defaults/${name}`, '', 'web')).status).toBe(403)
    expect((await send('GET /v1/config/proxy-defaults/global', '', '')).status).toBe(200)
  })

  test('a right for another spelling of a name neither reads, changes nor deletes the entry', async () => {
    const { put, send } = entryWorld(access)
    await put(defaults('web'))
    expect((await send('GET /v1/config/service-defaults/WEB', '', 'upper')).status).toBe(403)
    expect((await send('PUT /v1/config', defaults('WEB', 'tcp'), 'upper')).status).toBe(500)
    expect((await send('DELETE /v1/config/service-defaults/WEB', '', 'upper')).status).toBe(500)
    expect((await send('GET /v1/config/service-defaults/web')).json).toMatchObject({ Protocol: 'http' })
  })
})
