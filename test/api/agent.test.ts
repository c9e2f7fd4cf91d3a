import { afterEach, beforeEach, expect, test } from 'vitest'
import type { LocalServices } from '../../src/agent/local/local-services.ts'
import { openLocalAgent } from '../../src/agent/local/open.ts'
import type { Member, Membership } from '../../src/ports/membership.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import type { ClassifiedHandler } from '../../src/ports/route.ts'
import { createAgentApi, joinApis } from '../../src/api/index.ts'
import { failure } from '../../src/base/failure.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { type LogFeed, type LogOptions, silentLogger as log } from '../../src/base/logger.ts'
import { seededRandom } from '../../src/base/random.ts'
import { aCoordinate } from '../state/builders.ts'
import { nothingDefined, usualChecks } from '../agent/local/builders.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import type { ManualClock } from '../support/manual-clock.ts'
import { routes } from '../support/routes.ts'

const member: Member = {
  name: 'n1',
  address: '127.0.0.1',
  port: 8301,
  tags: { role: 'consul' },
  status: 'alive',
  versions: [1, 5, 2, 2, 5, 4],
}

let api: ClassifiedHandler
/** Stands still: nothing here expires or gives up, however slow the machine is. */
let clock: ManualClock
let local: LocalServices
/** From now on the cluster says nothing at all. */
let silence: boolean
/** What the log says is passed on by these. */
const readers = new Map<LogOptions, (line: string) => void>()
const logFeed: LogFeed = {
  follow(wish, take) {
    readers.set(wish, take)
    return () => readers.delete(wish)
  },
}
/** What was asked of gossip and of the process. */
let orders: string[]

function membershipOf(only: Member, pool: string): Membership {
  return {
    members: () => [only],
    untilWhole: async () => {},
    async join([address = '']) {
      if (address === 'nobody') throw new Error('no answer from nobody')
      orders.push(`${pool}join ${address}`)
      return undefined
    },
    async forceLeave(name, prune) {
      if (name !== only.name) throw failure('gossip.unknown-member', { name })
      orders.push(`${pool}force-leave ${name} ${prune}`)
    },
  }
}

beforeEach(async () => {
  const world = registryWorld()
  const registry = world.api
  silence = false
  const catalog: ApiHandler = (request) => (silence ? new Promise(() => {}) : registry(request))
  clock = world.clock
  const node = {
    nodeName: 'n1',
    nodeId: '',
    datacenter: 'dc1',
    address: '127.0.0.1',
    taggedAddresses: {},
    nodeMeta: {},
  }
  const chance = { clock, random: seededRandom(1), log, wallNowMs: () => 0 }
  local = await openLocalAgent(
    { ...chance, catalog, clusterSize: () => 1 },
    { ...node, dataDir: undefined, checks: usualChecks, definitions: nothingDefined },
  )
  local.start()
  orders = []
  const membership = membershipOf(member, '')
  const wan = membershipOf({ ...member, name: 'n1.dc1', port: 8302 }, 'wan ')
  const self = {
    nodeName: 'n1',
    nodeId: 'id-1',
    datacenter: 'dc1',
    primaryDatacenter: 'dc0',
    server: true,
    meta: { a: 'b' },
    debugConfig: { Port: 1 },
    coordinate: () => aCoordinate(0.5),
    stats: () => ({ raft: { state: 'Leader' } }),
    leave: async () => void orders.push('leave'),
    reload: async () => void orders.push('reload'),
  }
  const events = { recent: () => [], onUserEvent: () => () => {} }
  const telemetry = {
    prometheus: false,
    report: () => ({ beganMs: 0, intervalMs: 1, gauges: [], meters: [] }),
  }
  api = joinApis({
    agent: createAgentApi({ routes, self, membership, wan, local, events, clock, telemetry, logFeed, log }),
    registry,
  })
})
afterEach(() => local.stop())

const put = async (target: string, body: string | object = ''): Promise<[number, string]> => {
  const { status, text } = await ask(api, `PUT /v1/agent/${target}`, { body })
  return [status, text]
}
const get = async (target: string): Promise<unknown> => (await ask(api, `GET /v1/${target}`)).json

test('the agent describes itself, with the Consul release that clients check', async () => {
  expect(await get('agent/self')).toMatchObject({
    Config: {
      Datacenter: 'dc1',
      PrimaryDatacenter: 'dc0',
      NodeName: 'n1',
      NodeID: 'id-1',
      Server: true,
      Version: expect.stringMatching(/^1\.22\.\d+$/),
    },
    DebugConfig: { Port: 1 },
    Coord: { Vec: [0.5, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 1e-5 },
    Meta: { a: 'b' },
    Stats: { raft: { state: 'Leader' } },
    Member: {
      Name: 'n1',
      Addr: '127.0.0.1',
    },
  })
  expect(await get('agent/version')).toMatchObject({ HumanVersion: expect.stringMatching(/^1\.22\./) })
  expect(await get('agent/host')).toMatchObject({
    Memory: {},
    CPU: expect.any(Array),
    Host: {},
    Disk: {},
    Errors: null,
  })
})

test('members have the numbers of serf', async () => {
  expect(await get('agent/members')).toEqual([
    {
      Name: 'n1',
      Addr: '127.0.0.1',
      Port: 8301,
      Tags: { role: 'consul' },
      Status: 1,
      ProtocolMin: 1,
      ProtocolMax: 5,
      ProtocolCur: 2,
      DelegateMin: 2,
      DelegateMax: 5,
      DelegateCur: 4,
    },
  ])
})

test('orders to the cluster are passed on, and their failures are 500 with the reason', async () => {
  expect(await put('join/10.0.0.1:8301')).toEqual([200, ''])
  expect(await put('force-leave/n1?prune')).toEqual([200, ''])
  expect(await put('leave')).toEqual([200, ''])
  expect(orders).toEqual(['join 10.0.0.1:8301', 'force-leave n1 true', 'leave'])
  expect(await put('join/nobody')).toEqual([500, 'no answer from nobody'])
  expect(await put('force-leave/x')).toEqual([500, `agent: No node found with name 'x'`])
})

test('?wan lists the servers of all datacenters', async () => {
  expect(await get('agent/members?wan=1&segment=_all')).toMatchObject([{ Name: 'n1.dc1', Port: 8302 }])
  expect(await put('join/10.1.0.1?wan=1')).toEqual([200, ''])
  expect(await put('force-leave/n1.dc1?wan')).toEqual([200, ''])
  expect(orders).toEqual(['wan join 10.1.0.1', 'wan force-leave n1.dc1 false'])
  expect((await ask(api, 'GET /v1/agent/members?wan=1&segment=a')).text).toBe(
    'Cannot provide a segment with wan=true',
  )
})

test('a service registered here is shown by the agent and known to the catalog', async () => {
  const checks = [
    { TTL: '10m', Status: 'passing' },
    { CheckID: 'mine', Name: 'Mine', TTL: '10m', Notes: 'n' },
  ]
  const body = { ID: 'w1', Name: 'web', Address: '10.1.1.1', Port: 80, Tags: ['a'], Checks: checks }
  expect(await put('service/register', body)).toEqual([200, ''])
  const literal = { Address: '10.1.1.1', Port: 80 }
  const shown = {
    ID: 'w1',
    Service: 'web',
    Tags: ['a'],
    Meta: {},
    Port: 80,
    Address: '10.1.1.1',
    TaggedAddresses: {
      lan_ipv4: literal,
      wan_ipv4: literal,
    },
    Weights: {
      Passing: 1,
      Warning: 1,
    },
    EnableTagOverride: false,
    Datacenter: 'dc1',
  }
  expect(await get('agent/services')).toEqual({ w1: shown })
  const { json, headers } = await ask(api, 'GET /v1/agent/service/w1')
  expect(json).toEqual({ ...shown, ContentHash: headers['X-Consul-Contenthash'] })
  expect(await get('agent/checks')).toMatchObject({
    mine: {
      Node: 'n1',
      Name: 'Mine',
      Status: 'critical',
      ServiceID: 'w1',
      ServiceTags: ['a'],
      Type: 'ttl',
    },
    'service:w1:1': { Name: `Service 'web' check`, Status: 'passing', CreateIndex: 0, ModifyIndex: 0 },
  })
  expect(await get('health/service/web')).toMatchObject([
    {
      Node: { Node: 'n1' },
      Service: { ID: 'w1' },
      Checks: [{ CheckID: 'mine' }, { CheckID: 'service:w1:1' }],
    },
  ])
  expect(await put('service/deregister/w1')).toEqual([200, ''])
  expect(await get('agent/services')).toEqual({})
  expect(await get('catalog/service/web')).toEqual([])
})

test('a request with the hash of a service returns when the service changes', async () => {
  await put('service/register', { Name: 'web', Port: 80 })
  const { headers } = await ask(api, 'GET /v1/agent/service/web')
  const before = clock.pending
  const next = ask(api, `GET /v1/agent/service/web?hash=${headers['X-Consul-Contenthash']}&wait=10m`)
  expect(clock.pending).toBe(before + 1)
  await put('service/register', { Name: 'other' })
  expect(clock.pending).toBe(before + 1)
  await put('service/register', { Name: 'web', Port: 81 })
  expect((await next).json).toMatchObject({ Port: 81 })
  const { headers: later } = await ask(api, 'GET /v1/agent/service/web')
  const target = `GET /v1/agent/service/web?hash=${later['X-Consul-Contenthash']}&wait=1m`
  const late = ask(api, target)
  clock.advance(60_000)
  expect((await late).json).toMatchObject({ Port: 81 })
  const gone = ask(api, target)
  await put('service/deregister/web')
  expect(await gone).toMatchObject({ status: 404, text: 'unknown service ID: web' })
  expect(clock.pending).toBe(before)
})

test('the log is streamed from the requested level on, until the client disconnects', async () => {
  const cancellation = new Cancellation()
  const { stream, status } = await ask(api, 'GET /v1/agent/monitor?loglevel=WARN&logjson', { cancellation })
  const lines = stream?.[Symbol.asyncIterator]()
  const first = lines?.next()
  const [[wish, tell] = []] = [...readers]
  expect([status, wish]).toEqual([200, { level: 'warn', json: true }])
  tell?.('one\n')
  tell?.('two\n')
  expect(String((await first)?.value)).toBe('one\ntwo\n')
  const last = lines?.next()
  for (let line = 0; line < 1_030; line++) tell?.('more\n')
  const [missing = '', ...more] = String((await last)?.value)
    .split('\n')
    .toReversed()
    .slice(1)
  expect(more).toEqual(Array.from({ length: 1_024 }, () => 'more'))
  expect(JSON.parse(missing)).toMatchObject({
    '@message': expect.stringMatching(/^6 lines were dropped/),
  })
  const end = lines?.next()
  cancellation.cancel()
  expect(await end).toMatchObject({ done: true })
  expect(readers.size).toBe(0)
  expect(await ask(api, 'GET /v1/agent/monitor?loglevel=loud')).toMatchObject({
    status: 400,
    text: 'Unknown log level: loud',
  })
})

test('metrics are streamed, one report for each interval', async () => {
  const cancellation = new Cancellation()
  const { stream } = await ask(api, 'GET /v1/agent/metrics/stream', { cancellation })
  const reports = stream?.[Symbol.asyncIterator]()
  expect(JSON.parse(String((await reports?.next())?.value))).toMatchObject({ Gauges: [], Counters: [] })
  const next = reports?.next()
  clock.advance(1)
  expect(String((await next)?.value)).toContain('"Gauges": []')
  const end = reports?.next()
  cancellation.cancel()
  expect(await end).toMatchObject({ done: true })
})

test('requests for tokens fail without access control', async () => {
  expect(await put('token/default', { Token: 'x' })).toEqual([401, 'ACL support disabled'])
  expect(await ask(api, 'GET /v1/acl/token/self')).toMatchObject({
    status: 401,
    text: 'ACL support disabled',
  })
})

test('definitions may be written as in configuration files', async () => {
  const tagged = { lan: { address: '1.2.3.4', port: 8 } }
  await put('service/register', { name: 'snake', enable_tag_override: true, tagged_addresses: tagged })
  const place = { socket_path: '/run/a', locality: { region: 'eu', zone: 'eu-1' } }
  await put('service/register', { name: 'placed', ...place })
  const Locality = { Region: 'eu', Zone: 'eu-1' }
  expect(await get('catalog/service/placed')).toMatchObject([
    { ServiceSocketPath: '/run/a', ServiceLocality: Locality },
  ])
  expect(await get('agent/services')).toMatchObject({
    placed: { SocketPath: '/run/a', Locality },
    snake: { EnableTagOverride: true, TaggedAddresses: { lan: { Address: '1.2.3.4', Port: 8 } } },
  })
})

test('applications report to their own checks, and every client can read the results', async () => {
  await put('check/register', { Name: 'c', TTL: '10m' })
  await put('check/register', { Name: 'tcp', TCP: '127.0.0.1:1', Interval: '10m' })
  const reports = [
    ['check/pass/c?note=fine', 'passing', 'fine'],
    ['check/warn/c', 'warning', ''],
    ['check/fail/c?note=a+b', 'critical', 'a b'],
  ] as const
  for (const [target, status, output] of reports) {
    expect(await put(target)).toEqual([200, ''])
    expect(await get('agent/checks')).toMatchObject({ c: { Status: status, Output: output } })
    expect(await get(`health/state/${status}`)).toContainEqual(expect.objectContaining({ CheckID: 'c' }))
  }
  expect(await put('check/update/c', { Status: 'passing', Output: 'long' })).toEqual([200, ''])
  expect(await put('check/update/c', { Status: 'bad' })).toEqual([400, `Invalid check status: 'bad'`])
  expect(await put('check/pass/tcp')).toEqual([500, 'CheckID "tcp" does not have associated TTL'])
  expect(await put('check/deregister/c')).toEqual([200, ''])
})

test('renewing a check does not wait for an unresponsive cluster', async () => {
  await put('check/register', { Name: 'c', TTL: '10m' })
  await put('check/pass/c')
  silence = true
  const registering = put('service/register', { Name: 'late' })
  expect(await put('check/pass/c')).toEqual([200, ''])
  await local.stop()
  expect(await registering).toEqual([200, ''])
})

test('load balancers read the health of a service from the status code', async () => {
  await put('service/register', { Name: 'web', Check: { TTL: '10m', Status: 'passing' } })
  const health = async (): Promise<[number, string]> => {
    const { status, text } = await ask(api, 'GET /v1/agent/health/service/id/web', { accept: 'text/plain' })
    return [status, text]
  }
  expect(await health()).toEqual([200, 'passing'])
  await put('check/warn/service:web')
  expect(await health()).toEqual([429, 'warning'])
  await put('check/fail/service:web')
  expect(await health()).toEqual([503, 'critical'])
  expect(await put('maintenance?enable=true&reason=because')).toEqual([200, ''])
  expect(await health()).toEqual([503, 'maintenance'])
  const byName = await ask(api, 'GET /v1/agent/health/service/name/web')
  expect(byName).toMatchObject({
    status: 503,
    json: [{ AggregatedStatus: 'maintenance', Service: { ID: 'web' } }],
  })
  expect(await put('maintenance?enable=false')).toEqual([200, ''])
  expect(await health()).toEqual([503, 'critical'])
  expect(await ask(api, 'GET /v1/agent/health/service/id/none')).toMatchObject({
    status: 404,
    headers: { 'X-Consul-Reason': 'ServiceId none not found' },
    json: {
      AggregatedStatus: 'critical',
      Service: null,
      Checks: null,
    },
  })
})

test('a service can be read, changed and sent back', async () => {
  await put('service/register', {
    ID: 'web-1',
    Name: 'web',
    Address: '10.0.0.1',
    Port: 80,
    Tags: ['a'],
    Meta: { a: 'b' },
    TaggedAddresses: { wan: { Address: '198.51.100.1', Port: 8080 } },
    Check: { TTL: '10m', Status: 'passing' },
  })
  const read = async () => (await ask(api, 'GET /v1/agent/service/web-1')).json as Record<string, unknown>
  const before = await read()
  expect(await put('service/register', before)).toEqual([200, ''])
  expect(await read()).toEqual(before)
  expect(await put('service/register', { ...before, Address: '10.0.0.2', Port: 81 })).toEqual([200, ''])
  const moved = { Address: '10.0.0.2', Port: 81 }
  const wan = { Address: '198.51.100.1', Port: 8080 }
  expect(await read()).toMatchObject({
    ...moved,
    Tags: ['a'],
    TaggedAddresses: { lan_ipv4: moved, wan_ipv4: moved, wan },
  })
  expect([...local.checks().keys()]).toEqual(['service:web-1'])
})

test('a tagged address of one family must be an address of that family', async () => {
  const service = { Name: 'web', TaggedAddresses: { lan_ipv4: { Address: '::1' } } }
  expect(await put('service/register', service)).toEqual([
    400,
    expect.stringContaining('"lan_ipv4" must be a valid ipv4'),
  ])
})

test('the default namespace and partition may be named', async () => {
  const there = { Namespace: 'default', Partition: '' }
  const check = { Name: 'c', TTL: '1m', ...there }
  expect(await put('service/register', { Name: 'web', ...there, Check: check })).toEqual([200, ''])
  expect(await put('check/register', check)).toEqual([200, ''])
})

test.each([
  ['service/register', 'Namespace'],
  ['service/register', 'Partition'],
  ['check/register', 'Namespace'],
  ['check/register', 'Partition'],
])('PUT %s rejects another %s, where the same ID would have another meaning', async (target, field) => {
  const reason = `${field} is not supported by this version: there is only "default"; got "team-a"`
  const body = { Name: 'db', TTL: undefined, [field]: 'team-a' }
  expect(await put(target, body)).toEqual([400, `Request decode failed: ${reason}`])
})

const idHint = 'Ensure that the service ID is passed, not the service name.'
test.each([
  ['service/register', '', 400, 'Request decode failed: EOF'],
  ['service/register', {}, 400, 'Missing service name'],
  ['service/register', { Name: 'x', Address: '::' }, 400, 'Invalid service address'],
  [
    'service/register',
    { Name: 'x', Weights: { Passing: 0 } },
    400,
    'Invalid Weights: Passing must be greater than 0',
  ],
  [
    'service/register',
    { Name: 'x', Check: { Interval: '1s' } },
    400,
    'Invalid check: TTL must be > 0 for TTL checks',
  ],
  [
    'service/register',
    { Name: 'x', Check: { TTL: '1s', Status: 'bad' } },
    400,
    `Status for checks must 'passing', 'warning', 'critical'`,
  ],
  [
    'service/register',
    { Name: 'x', Connect: { SidecarService: { ID: 'y' } } },
    400,
    'Validation failed: A SidecarService cannot specify an ID as this is managed by the agent; remove ID',
  ],
  [
    'service/register',
    { Name: 'x', Check: [{ TTL: '1s' }] },
    400,
    'Request decode failed: Check: expected one, got a list; a list goes into Checks',
  ],
  ['check/register', {}, 400, 'Missing check name'],
  ['check/register', { Name: 'a', TTL: '1s', Status: 'bad' }, 400, 'Bad check status'],
  ['check/register', { Name: 'a', TTL: '1s', ServiceID: 'none' }, 404, 'ServiceID "none" does not exist'],
  [
    'check/register',
    { Name: 'a', Args: ['x'], Interval: '1s' },
    500,
    `Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true`,
  ],
  [
    'check/register',
    { Name: 'a', HTTP: 'http://x', Interval: '1s', TTL: '1s' },
    400,
    'Invalid check: Interval and TTL cannot both be specified',
  ],
  ['service/deregister/x', '', 404, `Unknown service ID "x". ${idHint}`],
  ['service/maintenance/x', '', 400, 'Missing value for enable'],
  ['service/maintenance/x?enable=y', '', 400, 'Invalid value for enable: "y"'],
  ['service/maintenance/x?enable=true', '', 404, `Unknown service ID "x". ${idHint}`],
  ['service/maintenance/?enable=true', '', 400, 'Missing service ID'],
])('PUT %s with %j fails with %i', async (target, body, status, text) => {
  expect(await put(target, body)).toEqual([status, text])
})
