/** The guard is tested as a function, and with listeners of this test on loopback addresses. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { probeOf } from '../../../src/agent/local/probes/index.ts'
import type { ProbeResult } from '../../../src/agent/local/probes/probe.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { Contact } from '../../../src/features/cluster-services/checks/contact.ts'
import { ProbeFaults } from '../../../src/features/cluster-services/checks/probe-faults.ts'
import { externalTerms } from '../../../src/features/cluster-services/checks/external.ts'
import { JobBoard } from '../../../src/features/cluster-services/checks/job-board.ts'
import { openProbesMax, sharedProbe } from '../../../src/features/cluster-services/checks/shared-probe.ts'
import { shareAmong } from '../../../src/features/cluster-services/checks/sharing.ts'
import { guardOf, type NetworkAction } from '../../../src/features/cluster-services/guard.ts'
import { chooseHost } from '../../../src/features/cluster-services/placement.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { ManualClock } from '../../support/manual-clock.ts'

test.each([
  [['10.1.0.0/16'], '10.1.255.1', true],
  [['10.1.0.0/16'], '10.2.0.1', false],
  [['10.1.0.0/16'], '::ffff:10.1.0.1', true],
  [['10.1.0.0/16'], '::ffff:a02:1', false],
  [['10.1.0.0/16'], 'shop', false],
  [['fd00::/8'], 'fd00::1', true],
  [['::/0'], '10.1.0.1', false],
  [['::/0'], '::ffff:10.1.0.1', false],
  [['0.0.0.0/0'], '::1', false],
  [[], '10.1.0.1', false],
])('the networks %j admit %s: %s', (networks, address, isAllowed) => {
  expect(guardOf(networks)(address)).toBe(isAllowed)
})

test('every server chooses the same of the addresses of a name, and none if one is its own', () => {
  const rules = { guard: guardOf(['10.1.0.0/16']), isOwn: (address: string) => address === '10.1.0.1' }
  expect(chooseHost(['10.1.0.9', '10.0.0.1', '10.1.0.8'], rules)).toBe('10.1.0.8')
  expect(chooseHost(['10.1.0.9', '10.1.0.1'], rules)).toBeUndefined()
})

async function listen(host: string, location = ''): Promise<{ port: number; connections: number }> {
  const server = createServer((_, response) => response.writeHead(location ? 302 : 200, { location }).end())
  await once(server.listen(0, host), 'listening')
  onTestFinished(() => void server.close())
  const listener = { port: (server.address() as AddressInfo).port, connections: 0 }
  server.on('connection', () => (listener.connections += 1))
  return listener
}

const timing = { intervalMs: 1_000, timeoutMs: 1_000 }
const tls = { serverName: '', skipVerify: false }
const http = (url: string): NetworkAction => ({
  kind: 'http',
  url,
  method: 'GET',
  headers: {},
  body: '',
  followsRedirects: true,
  tls,
  ...timing,
})

function run(
  action: NetworkAction,
  { isConfirmed = true, open = { count: 0 }, onProbeFault = () => {} } = {},
): Promise<ProbeResult> {
  const contact = { confirm: async () => isConfirmed }
  const parts = {
    guard: guardOf(['127.0.0.2/32']),
    contact,
    clock: new ManualClock(),
    open,
    probeFaults: { note() {} },
    onProbeFault,
    onGuard: () => false,
  }
  return new Promise((resolve) => sharedProbe(action, 100, parts)(resolve))
}

test.each(['127.0.0.1', 'localhost', '[::ffff:127.0.0.1]'])(
  'no kind of probe connects to %s outside the networks',
  async (host) => {
    const outside = await listen('127.0.0.1')
    const address = `${host}:${outside.port}`
    const redirect = await listen('127.0.0.2', `http://${address}/`)
    const actions = [
      ...(['tcp', 'udp', 'grpc', 'h2ping'] as const).map((kind) => ({ kind, address, ...timing })),
      ...[`http://${address}/`, `https://${address}/`, `http://127.0.0.2:${redirect.port}/`].map(http),
    ]
    for (const action of actions)
      expect(await run(action)).toEqual({
        status: 'critical',
        output: expect.stringMatching(/is outside the allowed networks$/),
      })
    expect([redirect.connections, outside.connections]).toEqual([1, 0])
  },
)

test('a guarded probe ignores proxy variables', async () => {
  const proxy = await listen('127.0.0.2')
  vi.stubEnv('HTTP_PROXY', `http://127.0.0.2:${proxy.port}`)
  vi.stubEnv('NO_PROXY', 'none')
  onTestFinished(() => void vi.unstubAllEnvs())
  const target = await listen('127.0.0.2')
  // Without a guard, this form of a loopback address goes to the proxy.
  const action = http(`http://[::ffff:127.0.0.2]:${target.port}/`)
  await run(action)
  expect(proxy.connections).toBe(0)
  await new Promise((resolve) => probeOf(action, 100)?.(resolve))
  expect(proxy.connections).toBe(1)
})

test('a failure without contact, or a run beyond the limit, has no result and is repeated', async () => {
  const { port } = await listen('127.0.0.2')
  const onProbeFault = vi.fn<() => void>()
  const open = { count: openProbesMax }
  const tcp = (host: string): NetworkAction => ({ kind: 'tcp', address: `${host}:${port}`, ...timing })
  expect(await run(tcp('127.0.0.1'), { isConfirmed: false, onProbeFault })).toHaveProperty('isInconclusive')
  expect(await run(tcp('127.0.0.2'), { open, onProbeFault })).toHaveProperty('isInconclusive')
  expect([onProbeFault.mock.calls.length, open.count]).toEqual([2, openProbesMax])
  expect(await run(tcp('127.0.0.2'), { isConfirmed: false })).toMatchObject({ status: 'passing' })
})

test.each([
  ['no gap', [250, 250], [250], true],
  ['a gap during the probe', [250, 3_000], [250], false],
  ['a gap after it', [250], [3_000], false],
])('a failure counts only with contact around it: %s', async (_, during, after, isConfirmed) => {
  const clock = new ManualClock()
  const contact = new Contact(clock)
  const answer = (pauseMs: number): void => {
    clock.advance(pauseMs)
    contact.noteAnswer(clock.nowMs())
  }
  answer(0)
  during.forEach(answer)
  const confirmed = contact.confirm(0)
  // The answer to a request from before the failure proves nothing.
  contact.noteAnswer(clock.nowMs() - 1)
  after.forEach(answer)
  expect(await confirmed).toBe(isConfirmed)
})

test('servers get equal shares, and only the checks of a lost one move', () => {
  const keys = Array.from({ length: 3_000 }, (_, at) => `10.1.0.${at % 200}/service:web-${at}`)
  const [before, after] = [shareAmong(['s-1', 's-2', 's-3']), shareAmong(['s-1', 's-3'])]
  for (const share of Map.groupBy(keys, before).values())
    expect(Math.abs(share.length - 1_000)).toBeLessThan(100)
  expect(keys.filter((key) => before(key) !== 's-2' && before(key) !== after(key))).toEqual([])
})

test('an external check runs every 30 s by default, and never a script', () => {
  const termsOf = (definition: Record<string, unknown>) =>
    externalTerms({ ...aCheck({ id: 'c', serviceId: '' }), definition })
  expect(termsOf({ TCP: 'db:1' })?.action).toMatchObject({ kind: 'tcp', intervalMs: 30_000 })
  for (const definition of [{}, { ScriptArgs: ['true'] }, { OSService: 'db' }, { TTL: '1s' }, { TCP: 5 }])
    expect(termsOf(definition)).toBeUndefined()
})

test('an external check expects the statuses and the text of its definition', async () => {
  const { registry, api } = registryWorld()
  const register = (more: object) => {
    const Check = { Name: 'c', Definition: { HTTP: 'http://db/', ...more } }
    return ask(api, 'PUT /v1/catalog/register', { body: { Node: 'db', Address: '10.1.4.2', Check } })
  }
  await register({ PassingStatuses: [] })
  expect(registry.state.catalog.check('db', 'c')?.definition).toEqual({ HTTP: 'http://db/' })
  await register({ PassingStatuses: [401], BodyContains: 'Sign in' })
  expect(await register({ PassingStatuses: [99] })).toMatchObject({
    status: 400,
    text: expect.stringContaining('PassingStatuses contains 99'),
  })
  expect(externalTerms(registry.state.catalog.check('db', 'c')!)?.action).toMatchObject({
    passingStatuses: [401],
    bodyContains: 'Sign in',
  })
})

test('servers check only external nodes, and only while no consul-esm is passing', async () => {
  const { registry, clock } = registryWorld()
  const board = new JobBoard(registry.state, clock)
  onTestFinished(board.start())
  const checks = [{ ...aCheck({ id: 'c', serviceId: '' }), definition: { TCP: 'db:1' } }]
  const register = { type: 'register', skipNodeUpdate: false, service: undefined, checks } as const
  registry.apply({ ...register, node: aNode({ id: '', name: 'plain' }) })
  registry.apply({
    ...register,
    node: { ...aNode({ id: '', name: 'db' }), meta: { 'external-node': 'true' } },
  })
  await clock.advanceUntil(() => board.jobs.size > 0)
  expect([...board.jobs.values()].map(({ check }) => check.node)).toEqual(['db'])
  for (const [status, count] of [
    ['passing', 0],
    ['critical', 1],
  ] as const) {
    const service = { ...aService({ id: 'esm' }), name: 'consul-esm' }
    registry.apply({
      ...register,
      node: aNode({ id: '', name: 'monitor' }),
      service,
      checks: [{ ...aCheck({ id: 'up', serviceId: '' }), status }],
    })
    await clock.advanceUntil(() => board.jobs.size === count)
  }
})

test('consul-esm is recognized under another name, and external nodes by other metadata', async () => {
  const { registry, clock } = registryWorld()
  const board = new JobBoard(registry.state, clock, { monitored: 'yes', team: 'a' })
  onTestFinished(board.start())
  const checks = [{ ...aCheck({ id: 'c', serviceId: '' }), definition: { TCP: 'db:1' } }]
  const register = { type: 'register', skipNodeUpdate: false, service: undefined, checks } as const
  const metas = { usual: { 'external-node': 'true' }, half: { team: 'a' }, db: board.marker }
  for (const [name, meta] of Object.entries(metas))
    registry.apply({ ...register, node: { ...aNode({ id: '', name }), meta } })
  await clock.advanceUntil(() => board.jobs.size > 0)
  expect([...board.jobs.values()].map(({ check }) => check.node)).toEqual(['db'])
  for (const [status, count] of [
    ['passing', 0],
    ['critical', 1],
  ] as const) {
    const name = 'Consul External Service Monitor Alive'
    registry.apply({
      ...register,
      node: aNode({ id: '', name: 'monitor' }),
      service: { ...aService({ id: 'm' }), name: 'monitoring' },
      checks: [{ ...aCheck({ id: 'm:agent-ttl', serviceId: 'm' }), name, status }],
    })
    await clock.advanceUntil(() => board.jobs.size === count)
  }
})

test('failures are discarded twice in a row at most, and that is reported', async () => {
  const clock = new ManualClock()
  const probeFaults = new ProbeFaults(clock, silentMetrics)
  const parts = {
    guard: guardOf([]),
    contact: { confirm: async () => false },
    clock,
    open: { count: 0 },
    probeFaults,
  }
  const probe = sharedProbe(http('http://127.0.0.1:1/'), 100, {
    ...parts,
    onProbeFault() {},
    onGuard: () => false,
  })
  const seen = []
  for (const _ of [1, 2, 3, 4]) {
    const { isInconclusive = false } = await new Promise<ProbeResult>((resolve) => probe(resolve))
    seen.push(`${isInconclusive} ${probeFaults.conditions()[0]?.code}`)
  }
  expect(seen).toEqual(['true undefined', 'true undefined', 'false probes-delayed', 'false probes-delayed'])
})

test('an external node that loses its marker is reported until it has it again', async () => {
  const { registry, clock, api } = registryWorld()
  const board = new JobBoard(registry.state, clock)
  onTestFinished(board.start())
  const abandonedAfter = async (more: object): Promise<readonly string[]> => {
    await ask(api, 'PUT /v1/catalog/register', { body: { Node: 'db', Address: '10.1.4.2', ...more } })
    const endMs = clock.nowMs() + 5_000
    clock.after(5_000, () => {})
    await clock.advanceUntil(() => clock.nowMs() >= endMs)
    return board.abandoned.map(({ id }) => id)
  }
  const NodeMeta = { 'external-node': 'true' }
  expect(
    await abandonedAfter({ NodeMeta, Check: { Name: 'port', Definition: { TCP: '10.1.4.2:1' } } }),
  ).toEqual([])
  expect(await abandonedAfter({ Service: { Service: 'second' } })).toEqual([])
  expect(await abandonedAfter({ NodeMeta: { team: 'a' } })).toEqual(['port'])
  expect(await abandonedAfter({ NodeMeta })).toEqual([])
})
