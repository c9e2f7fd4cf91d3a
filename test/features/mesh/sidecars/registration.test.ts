/** Sidecars, proxies, gateways and native services in the API of an agent. */
import { beforeEach, expect, test } from 'vitest'
import { warningsHeader, warningsIn } from '../../../../src/domain/warnings-header.ts'
import type { ApiHandler } from '../../../../src/ports/request.ts'
import { agentWorld } from '../../../support/agent-world.ts'
import { ask } from '../../../support/api-world.ts'

type Services = Record<string, Record<string, unknown>>

let api: ApiHandler
beforeEach(async () => void (api = await agentWorld()))

const register = (body: object) => ask(api, 'PUT /v1/agent/service/register', { body })
const read = async (target: string): Promise<Services> =>
  (await ask(api, `GET /v1/agent/${target}`)).json as Services
const ids = async (target = 'services'): Promise<string[]> => Object.keys(await read(target))
const withSidecar = (Name: string, SidecarService: object = {}) => ({
  Name,
  Port: 80,
  Connect: { SidecarService },
})
const db = { DestinationName: 'db', LocalBindPort: 9191 }

test('a sidecar takes what it leaves out from its service', async () => {
  const own = { Tags: ['a'], Meta: { m: '1' }, Address: '10.0.0.1', Weights: { Passing: 3, Warning: 2 } }
  await register({ ...withSidecar('web', { Proxy: { Upstreams: [db] } }), ID: 'web-1', ...own })
  const services = await read('services')
  expect(services['web-1']).not.toHaveProperty('Connect')
  expect(services['web-1-sidecar-proxy']).toMatchObject({
    ...own,
    Kind: 'connect-proxy',
    Service: 'web-sidecar-proxy',
    Port: 21_000,
    TaggedAddresses: { lan_ipv4: { Address: '10.0.0.1', Port: 21_000 } },
  })
  expect(services['web-1-sidecar-proxy']?.['Proxy']).toEqual({
    DestinationServiceName: 'web',
    DestinationServiceID: 'web-1',
    LocalServiceAddress: '127.0.0.1',
    LocalServicePort: 80,
    Upstreams: [{ ...db, DestinationType: 'service', MeshGateway: {} }],
    MeshGateway: {},
    Expose: {},
  })
  expect(await read('checks')).toMatchObject({
    'service:web-1-sidecar-proxy:1': { Name: 'Connect Sidecar Listening', Type: 'tcp', Interval: '10s' },
    'service:web-1-sidecar-proxy:2': { Name: 'Connect Sidecar Aliasing web-1', Type: 'alias' },
  })
})

test('its own tags, checks and port replace the defaults, and an empty list means no tags', async () => {
  await register({ ...withSidecar('web', { tags: [], port: 7, check: { ttl: '1m' } }), Tags: ['public'] })
  expect(await read('service/web-sidecar-proxy')).toMatchObject({ Tags: [], Port: 7 })
  expect(await ids('checks')).toEqual(['service:web-sidecar-proxy'])
})

test('it gets the lowest port that nothing uses, keeps it, and is refused when none is left', async () => {
  const portOf = async (name: string) => (await read('services'))[`${name}-sidecar-proxy`]?.['Port']
  await register({ ...withSidecar('a'), Port: 21_000 })
  await register(withSidecar('b'))
  expect([await portOf('a'), await portOf('b')]).toEqual([21_001, 21_002])
  const refused = await register(withSidecar('c'))
  expect([refused.status, refused.text]).toEqual([
    400,
    expect.stringContaining('none left in the configured range [21000, 21002]'),
  ])
  expect(await ids()).not.toContain('c')
  await ask(api, 'PUT /v1/agent/service/deregister/a')
  await register(withSidecar('b'))
  await register(withSidecar('c'))
  expect([await portOf('b'), await portOf('c')]).toEqual([21_002, 21_000])
})

test('a sidecar ends with its service, but a proxy that only has the same ID does not', async () => {
  await register(withSidecar('web'))
  await register({ Name: 'db' })
  await register({
    Name: 'db-sidecar-proxy',
    Kind: 'connect-proxy',
    Port: 1,
    Proxy: { DestinationServiceName: 'db' },
  })
  for (const id of ['web', 'db']) await ask(api, `PUT /v1/agent/service/deregister/${id}`)
  expect([await ids(), await ids('checks')]).toEqual([['db-sidecar-proxy'], []])
})

const proxy = (settings: object) => withSidecar('web', { Proxy: settings })
const upstream = (changes: object) => proxy({ Upstreams: [{ ...db, ...changes }] })
const path = { Path: '/m', ListenerPort: 1 }

test.each<[body: object, reason: string]>([
  [withSidecar('web', { ID: 'x' }), 'cannot specify an ID'],
  [withSidecar('web', { Connect: { SidecarService: {} } }), 'nested SidecarService'],
  [withSidecar('web', { Connect: { Native: true } }), 'cannot also be Connect Native'],
  [withSidecar('web', { Check: { TTL: '1s', Interval: '1s' } }), 'Invalid check'],
  [{ Name: 'p', Kind: 'connect-proxy', Port: 1 }, 'DestinationServiceName must be non-empty'],
  [
    { Name: 'p', Kind: 'connect-proxy', Proxy: { DestinationServiceName: 'a' } },
    'Port or SocketPath must be set',
  ],
  [{ Name: 'n', Connect: { Native: true } }, 'Port or SocketPath must be set'],
  [{ Name: 'n', Proxy: { Upstreams: [db] } }, 'Proxy has no effect on an ordinary service'],
  [{ Name: 'g', Kind: 'terminating-gateway' }, 'Port must be non-zero'],
  [
    { Name: 'g', Kind: 'ingress-gateway', Proxy: { Upstreams: [db] } },
    'Proxy.Upstreams configuration is invalid',
  ],
  [{ ...withSidecar('g'), Kind: 'mesh-gateway' }, 'cannot have a sidecar'],
  [proxy({ DestinationServiceName: '*' }), 'must not be a wildcard'],
  [upstream({ DestinationName: '' }), 'Upstreams[0]: upstream destination name cannot be empty'],
  [upstream({ LocalBindPort: 0 }), 'must be defined and nonzero'],
  [upstream({ LocalBindPort: 70_000 }), 'LocalBindPort: expected a whole number'],
  [upstream({ DestinationType: 'x' }), 'unknown upstream destination type'],
  [proxy({ Upstreams: [db, { ...db, LocalBindPort: 1 }] }), 'cannot contain duplicates of'],
  [proxy({ Upstreams: [db, { ...db, DestinationName: 'x' }] }), '"127.0.0.1:9191" is specified twice'],
  [proxy({ Upstreams: Array.from({ length: 1_025 }, () => ({})) }), 'at most 1024'],
  [proxy({ Expose: { Paths: [path, path] } }), 'duplicate listener ports'],
  [proxy({ Expose: { Paths: [{ ...path, Protocol: 'udp' }] } }), "protocol 'udp' not supported"],
  [proxy({ Config: JSON.parse('{"a":{"__proto__":1}}') as object }), '"__proto__" cannot be a key'],
  [proxy({ Mode: 'sideways' }), 'Proxy.Mode cannot be "sideways"'],
  [proxy({ TransparentProxy: { DialedDirectly: true } }), 'DialedDirectly is not supported'],
  [{ Kind: 'mesh-gateway', Name: 'g', Port: 1, Proxy: { Mode: 'transparent' } }, 'only a sidecar can be'],
  [
    { Kind: 'ingress-gateway', Name: 'g', Proxy: { TransparentProxy: { OutboundListenerPort: 1 } } },
    'only a sidecar can be',
  ],
  [proxy({ MeshGateway: { Mode: 'near' } }), 'use none or local or remote'],
  [proxy({ Config: { envoy_public_listener_json: '{}' } }), 'envoy_public_listener_json is not supported'],
  [proxy({ EnvoyExtensions: [{ Name: 'builtin/lua' }] }), 'there are no Envoy extensions'],
  [
    upstream({ Config: { envoy_cluster_json: '{}' } }),
    'Upstreams[0].Config.envoy_cluster_json is not supported',
  ],
  [upstream({ MeshGateway: { Mode: 'far' } }), 'use none or local or remote'],
  [upstream({ DestinationPeer: 'p' }), 'the mesh reaches no peers'],
  [upstream({ DestinationNamespace: 'n' }), 'there is only "default"'],
])('registration %# is refused and leaves nothing behind', async (body, reason) => {
  const { status, text } = await register(body)
  expect([status, text]).toEqual([400, expect.stringContaining(reason)])
  expect([await ids(), await ids('checks')]).toEqual([[], []])
})

test('a script check of a sidecar keeps its service out too', async () => {
  const { text } = await register(withSidecar('web', { Check: { Args: ['x'], Interval: '1s' } }))
  expect([text, await ids()]).toEqual([expect.stringContaining('Scripts are disabled'), []])
})

test('the empty forms of unsupported settings pass, and so do all gateways', async () => {
  const empty = {
    Mode: '',
    MeshGateway: { Mode: '' },
    Expose: {},
    TransparentProxy: {},
    EnvoyExtensions: null,
  }
  const Upstreams = [
    { ...db, DestinationPeer: '', DestinationNamespace: 'default', MeshGateway: { Mode: 'none' } },
  ]
  const bodies = [
    proxy({ ...empty, Upstreams, Config: { envoy_local_cluster_json: '' } }),
    { Name: 'plain', Proxy: empty, Connect: {} },
    { Name: 'in', Kind: 'ingress-gateway', Proxy: { ...empty, Config: { connect_timeout_ms: 5 } } },
    ...['mesh', 'terminating', 'api'].map((name) => ({ Name: name, Kind: `${name}-gateway`, Port: 1 })),
  ]
  for (const body of bodies) expect((await register(body)).text).toBe('')
  expect(await ids(`services?filter=${encodeURIComponent('Kind != ""')}`)).toHaveLength(5)
})

test('a client can send back the proxy that it has read, and filters select its fields', async () => {
  await register(proxy({ Upstreams: [db], Config: { a: [1.5, { b: null }] } }))
  await register({ Name: 'native', Port: 1, Connect: { Native: true } })
  const shown = await read('service/web-sidecar-proxy')
  await register(shown)
  expect(await read('service/web-sidecar-proxy')).toEqual(shown)
  const matching = (filter: string) => ids(`services?filter=${encodeURIComponent(filter)}`)
  expect(await matching('Proxy.Upstreams.DestinationName == db')).toEqual(['web-sidecar-proxy'])
  expect(await matching('Connect.Native == true')).toEqual(['native'])
})

test.each<[string, object]>([
  ['LocalBindAddress "a.example" is not an IP address', { ...db, LocalBindAddress: 'a.example' }],
  ['has 0 for max_connections', { ...db, Config: { limits: [{ MaxConnections: 0 }] } }],
])('what only Envoy cannot use is registered with a warning: %s', async (warning, upstream) => {
  const { status, headers } = await register(withSidecar('web', { Proxy: { Upstreams: [upstream] } }))
  expect([status, warningsIn(headers[warningsHeader])]).toEqual([200, [expect.stringContaining(warning)]])
})

test.each<[string, object]>([
  ['cannot be the path of a socket', { DestinationName: 'db', LocalBindSocketPath: `/${'x'.repeat(107)}` }],
  ['is the port of the proxy itself', { ...db, LocalBindPort: 9000 }],
  ['DestinationPort is not supported', { ...db, DestinationPort: 'admin' }],
])('an upstream that no proxy can serve is refused: %s', async (reason, upstream) => {
  const sidecar = { Address: '127.0.0.1', Port: 9000, Proxy: { Upstreams: [upstream] } }
  expect(await register(withSidecar('web', sidecar))).toMatchObject({
    status: 400,
    text: expect.stringContaining(reason),
  })
  expect(await ids()).toEqual([])
})

test('a sidecar may be transparent, with its own outbound port', async () => {
  const Proxy = { Mode: 'transparent', TransparentProxy: { OutboundListenerPort: 15_002 } }
  expect((await register(withSidecar('web', { Proxy }))).status).toBe(200)
  expect((await read('services'))['web-sidecar-proxy']).toMatchObject({ Proxy })
})
