/** An agent merges defaults into its proxies, and exposes checks through them. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import { readServiceBody, serviceRegistration } from '../../../../src/consul-json/agent-service-body.ts'
import { ExposedChecks } from '../../../../src/features/mesh/sidecars/exposed-checks.ts'
import { Proxies } from '../../../../src/features/mesh/sidecars/proxies.ts'
import { SavedDefaults } from '../../../../src/features/mesh/sidecars/saved-defaults.ts'
import { SavedPorts } from '../../../../src/features/mesh/sidecars/saved-ports.ts'
import { createFollow } from '../../../../src/follow/follow.ts'
import { AgentFollowMonitor } from '../../../../src/follow/monitor.ts'
import { SharedReplicas } from '../../../../src/follow/shared-replicas.ts'
import type { ApiReply, ApiRequest } from '../../../../src/ports/request.ts'
import { aWorld } from '../../../agent/local/builders.ts'
import { MemoryCatalog } from '../../../agent/local/memory-catalog.ts'
import { eventually } from '../../../support/eventually.ts'

const id = 'web-sidecar-proxy'

/** The test answers the queries for defaults by hand. */
async function start(dataDir?: string, range = { min: 21_500, max: 21_501 }) {
  const { agent, clock, catalog } = await aWorld(dataDir, { memory: new MemoryCatalog() })
  const queries: { request: ApiRequest; resolve: (reply: ApiReply) => void }[] = []
  const handler = (request: ApiRequest) =>
    new Promise<ApiReply>((resolve) => queries.push({ request, resolve }))
  const saved = new SavedDefaults(dataDir, log)
  await saved.load((each) => agent.services().has(each))
  const ports = new SavedPorts(dataDir, log)
  await ports.load(agent)
  const exposed = new ExposedChecks(range, ports)
  const followMonitor = new AgentFollowMonitor(clock)
  const proxies = new Proxies({
    local: agent,
    saved,
    exposed,
    replicas: new SharedReplicas(createFollow({ handler, clock, followMonitor }), log),
    log,
  })
  agent.table.completeWith(proxies)
  async function stop(): Promise<void> {
    await Promise.all([proxies.stop(), agent.stop()])
  }
  onTestFinished(stop)
  let index = 0
  async function answer(json: object, status = 200): Promise<ApiRequest> {
    const { request, resolve } = await eventually('the agent asks for defaults', () => queries.shift())
    resolve({
      status,
      headers: { 'X-Consul-Index': String(++index) },
      body: Buffer.from(JSON.stringify(json)),
    })
    await new Promise(setImmediate)
    return request
  }
  async function answerFor(service: string, json: object): Promise<void> {
    const query = await eventually('the agent asks for them', () =>
      queries.find(({ request }) => request.path.endsWith(service)),
    )
    queries.unshift(...queries.splice(queries.indexOf(query), 1))
    await answer(json)
  }
  function register(Proxy: object, Checks: readonly object[] = [], token = '', Name = 'web'): Promise<void> {
    const body = {
      Name,
      Port: 80,
      Checks,
      Connect: { SidecarService: { Proxy, Check: { TTL: '1h' } } },
    }
    const { service, checks, sidecar } = serviceRegistration(readServiceBody(body))
    return agent.registerService(service, checks, true, token, sidecar)
  }
  const shown = () => agent.services().get(id)?.proxy
  return { agent, followMonitor, clock, catalog, queries, answer, answerFor, register, shown, stop }
}

const http = { ProxyConfig: { protocol: 'http', own: 'default' } }
const db = { DestinationName: 'db', LocalBindPort: 1 }

test('it follows the defaults with the token of the registration, and merges them into the original', async () => {
  const { agent, answer, register, shown } = await start()
  const registered = register({ Config: { own: 1 }, Upstreams: [db] }, [], 'secret')
  expect(await answer(http)).toMatchObject({
    path: '/v1/internal/mesh/defaults/web',
    query: 'upstream=db',
    headers: { 'x-consul-token': 'secret' },
  })
  await registered
  expect(shown()?.config).toEqual({ own: 1, protocol: 'http' })
  const last = await answer({})
  expect(shown()?.config).toEqual({ own: 1 })
  await agent.deregisterService('web')
  expect([last.query, agent.table.incomplete.size]).toEqual(['upstream=db&index=1&wait=300000ms', 0])
})

test('the catalog gets a proxy only with its defaults, and only once', async () => {
  const { agent, clock, catalog, answer, register } = await start()
  agent.start()
  void register({ Config: { nested: { list: [1.5, null] } } })
  await clock.advanceUntil(() => clock.nowMs() >= 500)
  expect([[...catalog.services.keys()], agent.denials().get(`service ${id}`)]).toEqual([
    ['web'],
    'its defaults have not been read',
  ])
  await answer(http)
  await clock.advanceUntil(() => catalog.services.has(id))
  expect(catalog.services.get(id)).toMatchObject({ Proxy: { Config: { protocol: 'http' } } })
  const { length } = catalog.writes
  await agent.syncAll()
  expect([catalog.reads > 2, catalog.writes.length]).toEqual([true, length])
})

test('after a restart the saved defaults count when no server answers, but not for other upstreams', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'proconsul-sidecars-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const first = await start(dataDir)
  await Promise.all([first.register({}), first.answer(http)])
  await first.stop()
  const { agent, answer, register, shown, stop } = await start(dataDir)
  expect(agent.table.incomplete.has(id)).toBe(true)
  await answer({}, 500)
  expect([agent.table.incomplete.has(id), shown()?.config['protocol']]).toEqual([false, 'http'])
  void register({ Upstreams: [db] })
  await answer({}, 500)
  expect(agent.table.incomplete.has(id)).toBe(true)
  await agent.deregisterService('web')
  await stop()
  expect([agent.services().size, readdirSync(join(dataDir, 'proxy-defaults'))]).toEqual([0, []])
})

test('defaults that the catalog would refuse leave the proxy incomplete, with the reason', async () => {
  const { agent, answer, register } = await start()
  void register({})
  await answer({ Expose: { Paths: [{ Path: '/metrics' }] } })
  expect(agent.table.incomplete.get(id)).toMatch(/^its defaults are invalid: .*invalid listener port/)
  await answer(http)
  expect(agent.table.incomplete.size).toBe(0)
})

test('exposed checks get ports while there are some, keep them, and return to their own address', async () => {
  const { agent, answer, register, shown } = await start()
  const check = (CheckID: string, target: object) => ({ CheckID, Interval: '10s', ...target })
  const page = check('page', { HTTP: 'http://10.0.0.1:81/health?full' })
  const grpc = check('grpc', { GRPC: 'localhost:82/shop' })
  const late = check('late', { HTTP: 'http://10.0.0.1/' })
  const others = [check('tls', { HTTP: 'https://10.0.0.1/' }), check('tcp', { TCP: '10.0.0.1:1' })]
  await Promise.all([register({}, [...others, page, grpc, late]), answer({ Expose: { Checks: true } })])
  const redirect = (checkId: string) => agent.table.completer?.redirect(checkId)?.action
  expect(shown()?.expose.paths).toEqual([
    { listenerPort: 21_500, path: '/health', localPathPort: 81, protocol: 'http', parsedFromCheck: true },
    {
      listenerPort: 21_501,
      path: '/grpc.health.v1.Health/Check',
      localPathPort: 82,
      protocol: 'http2',
      parsedFromCheck: true,
    },
  ])
  expect(['page', 'grpc', 'late', 'tls'].map(redirect)).toMatchObject([
    { url: 'http://127.0.0.1:21500/health?full' },
    { address: '127.0.0.1:21501/shop' },
    undefined,
    undefined,
  ])
  await agent.deregisterCheck('page')
  expect(['page', 'grpc', 'late'].map((each) => agent.table.exposedPort(each))).toEqual([0, 21_501, 21_500])
  await answer({})
  expect([shown()?.expose.paths, redirect('grpc')]).toEqual([[], undefined])
})

test('a proxy does not get the checks of another service by naming its ID', async () => {
  const { agent, answer, register, shown } = await start()
  const page = { CheckID: 'page', Name: 'page', HTTP: 'http://127.0.0.1:81/health', Interval: '1h' }
  const Proxy = { DestinationServiceName: 'other', DestinationServiceID: 'web', Expose: { Checks: true } }
  await Promise.all([register(Proxy, [page]), answer({})])
  expect(shown()).toMatchObject({ destinationServiceId: 'web', expose: { checks: true, paths: [] } })
  expect(agent.table.completer?.redirect('page')).toBeUndefined()
})

test.each([
  ['in their order', ['auth', 'shop'], 21_500, [21_500, 21_501]],
  ['in the other order', ['shop', 'auth'], 21_500, [21_500, 21_501]],
  ['after those of a new proxy', ['new', 'shop', 'auth'], 21_500, [21_500, 21_501]],
  ['and only the port outside a new range moves', ['auth', 'shop'], 21_501, [21_502, 21_501]],
  ['and only the port above a new range moves', ['auth', 'shop'], 21_491, [21_500, 21_491]],
])('exposed checks keep their ports in a restart: defaults arrive %s', async (_, order, min, ports) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'proconsul-sidecars-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const [names, exposing] = [['auth', 'shop'], { Expose: { Checks: true } }]
  const checks = [{ HTTP: 'http://127.0.0.1:81/', Interval: '1h' }]
  const first = await start(dataDir)
  for (const name of names)
    await Promise.all([first.register({}, checks, '', name), first.answerFor(name, exposing)])
  await first.stop()

  const { agent, answerFor, register, stop } = await start(dataDir, { min, max: min + 9 })
  for (const name of order) {
    if (name === 'new') void register({}, checks, '', name)
    await answerFor(name, exposing)
  }
  expect(names.map((name) => agent.table.exposedPort(`service:${name}`))).toEqual(ports)
  for (const name of order) await agent.deregisterService(name)
  await stop()
  expect(readdirSync(join(dataDir, 'exposed-ports'))).toEqual([])
})

test('a check is exposed although its port was saved for the proxy of another service', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'proconsul-sidecars-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const checks = [{ HTTP: 'http://127.0.0.1:81/', Interval: '1h' }]
  const first = await start(dataDir)
  for (const name of ['auth', 'shop'])
    await Promise.all([first.register({}, checks, '', name), first.answerFor(name, {})])
  await first.stop()
  const ports = new SavedPorts(dataDir, log)
  ports.set('shop-sidecar-proxy', new Map([['service:auth', 21_501]]))
  await ports.idle()

  const { agent, answerFor, stop } = await start(dataDir)
  await answerFor('auth', { Expose: { Checks: true } })
  expect(agent.table.exposedPort('service:auth')).toBe(21_500)
  await stop()
})

test('a refused token of a registration raises a condition with the proxy and the remedy, which ends it', async () => {
  const { followMonitor, clock, answer, register } = await start()
  await Promise.all([register({}, [], 'old'), answer(http)])
  await answer({}, 403)
  await clock.advanceUntil(() => followMonitor.conditions().length > 0)
  expect(followMonitor.conditions()).toEqual([
    { code: 'token-refused', message: expect.stringContaining(`register "${id}" again with a valid token`) },
  ])
  void register({}, [], 'new')
  await answer({}, 403)
  await answer(http)
  expect(followMonitor.conditions()).toEqual([])
})

test.each([
  ['', ''],
  ['transparent', 'transparent'],
])(
  'with the mode "%s", a central transparent mode is ignored, and a central port applies',
  async (Mode, mode) => {
    const { answer, register, shown } = await start()
    const registered = register({ Mode })
    await answer({ Mode: 'transparent', TransparentProxy: { OutboundListenerPort: 15_002 } })
    await registered
    expect(shown()).toMatchObject({ mode, transparentProxy: { outboundListenerPort: 15_002 } })
  },
)
