/** What an agent confirms after a restart, and which cause it gives for a removal. */
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer as createHttpServer } from 'node:http'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { bootOf, type Boot } from '../../../src/system/boot.ts'
import type { CheckAction } from '../../../src/ports/local-services.ts'
import { ownerKey } from '../../../src/state/container-marks.ts'
import { eventually } from '../../support/eventually.ts'
import { aDefinition, aService, aWorld, ttl, type World } from './builders.ts'
import { MemoryCatalog } from './memory-catalog.ts'
import { httpCheck } from './probes/result-of.ts'

let dataDir: string
beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'proconsul-local-'))
})
afterEach(() => rm(dataDir, { recursive: true, force: true }))

const boot = (kernelId: string, uptimeSeconds = 30): Boot => bootOf({ kernelId, uptimeSeconds, wallNowMs: 0 })

async function aProbe(): Promise<Extract<CheckAction, { kind: 'tcp' }>> {
  const server = createServer((socket) => socket.end())
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  return { kind: 'tcp', address, intervalMs: 60_000, timeoutMs: 30_000, tls: undefined }
}

/** Nothing listens on port 1. */
const aFailingProbe = async (): Promise<CheckAction> => ({ ...(await aProbe()), address: '127.0.0.1:1' })

/** Runs an agent with a passing `web` and with `db`, which has no checks. */
async function running(action: CheckAction, changes: Parameters<typeof aWorld>[1] = {}): Promise<World> {
  const world = await aWorld(dataDir, changes)
  await world.agent.registerService(aService('web'), [aDefinition(action, { status: 'passing' })], false)
  await world.agent.registerService(aService('db'), [], false)
  world.agent.start()
  await world.agent.settled()
  return world
}

async function restarted(before: World, changes: Parameters<typeof aWorld>[1] = {}, folder = dataDir) {
  await before.agent.stop()
  const world = await aWorld(folder, { memory: before.catalog, ...changes })
  world.agent.start()
  await world.agent.settled()
  return world
}

const statusIn = ({ checks }: MemoryCatalog): unknown => checks.get('service:web')?.['Status']

/** Restarts the agent after gossip has declared its node failed. */
function returned(before: World): Promise<World> {
  before.catalog.isNodeFailed = true
  return restarted(before)
}

const failingIn = ({ checks }: MemoryCatalog) =>
  [...checks].flatMap(([id, { Status }]) => (Status === 'critical' ? id : []))

test('a saved result of a probe is confirmed by running it at once, without a write', async () => {
  const { agent, catalog } = await returned(await running(await aProbe()))
  expect(agent.checks().get('service:web')?.output).toContain('Success')
  expect(JSON.stringify(catalog.writes)).not.toContain('critical')
  await agent.stop()
})

test('a mask counts no failure, and starts no deregistration', async () => {
  const before = await aWorld(dataDir)
  const more = { status: 'passing', deregisterCriticalAfterMs: 60_000 } as const
  await before.agent.registerService(aService('web'), [aDefinition(ttl(240_000), more)], false)
  const { agent, catalog, clock } = await returned(before)
  expect(statusIn(catalog)).toBe('critical')
  clock.advance(200_000)
  expect(agent.updateCheck('service:web', 'passing', '')).toBe('updated')
  await agent.stop()
})

test('a mask survives another restart, after which the node is healthy', async () => {
  const masked = await returned(await running(ttl(30_000)))
  masked.catalog.isNodeFailed = false
  const { agent, catalog } = await restarted(masked)
  expect(statusIn(catalog)).toBe('critical')
  await agent.stop()
})

test('neither a quick restart nor a network cut masks anything', async () => {
  const { agent, catalog } = await restarted(await running(ttl(30_000)))
  agent.updateCheck('service:web', 'passing', '')
  catalog.isNodeFailed = true
  agent.syncOnRequest()
  await agent.syncAll()
  expect(JSON.stringify(catalog.writes)).not.toContain('critical')
  await agent.stop()
})

test.each([
  ['passes', 'passing', aProbe, 0],
  ['fails', 'critical', aFailingProbe, 0],
  ['fails with a warning', 'critical', aFailingProbe, 1],
])(
  'a saved result that the catalog lacks awaits a run that %s',
  async (_, status, probe, failuresBeforeWarning) => {
    const before = await aWorld(dataDir)
    const check = aDefinition(await probe(), {
      status: 'passing',
      failuresBeforeWarning,
      failuresBeforeCritical: 3,
    })
    const alias = aDefinition({ kind: 'alias', node: '', service: 'web' }, { status: 'passing' })
    await before.agent.registerService(aService('web'), [check], false)
    await before.agent.registerService(aService('sidecar'), [alias], false)
    await before.agent.stop()
    const { agent, clock, catalog } = await aWorld(dataDir)
    const set = vi.spyOn(catalog.checks, 'set')
    agent.start()
    await eventually('both are registered', () => {
      clock.advance(0)
      return catalog.checks.has('service:web') && catalog.checks.has('service:sidecar')
    })
    expect(new Set(set.mock.calls.map(([, each]) => each['Status']))).toEqual(new Set([status]))
    await agent.stop()
  },
)

test('a saved result awaits a run if the agent may not read the catalog', async () => {
  const before = await aWorld(dataDir)
  const check = aDefinition(await aFailingProbe(), { status: 'passing' })
  await before.agent.registerService(aService('web'), [check], false, 'of-web')
  await before.agent.stop()
  const { agent, catalog, clock } = await aWorld(dataDir)
  Object.assign(catalog, { node: { Node: 'web-1' }, isAgentTokenGone: true })
  agent.start()
  await clock.advanceUntil(() => catalog.services.has('web'))
  expect(JSON.stringify(catalog.writes)).not.toContain('"passing"')
  await agent.stop()
})

test.each([
  ['a heartbeat is confirmed by the next one', 30_000, false],
  ['a TTL of hours counts until it ends', 7_200_000, true],
])('the saved result of %s', async (_, ttlMs, isConfirmed) => {
  const { agent, catalog } = await returned(await running(ttl(ttlMs)))
  expect(statusIn(catalog)).toBe(isConfirmed ? 'passing' : 'critical')
  agent.updateCheck('service:web', 'passing', '')
  await agent.settled()
  expect(statusIn(catalog)).toBe('passing')
  await agent.stop()
})

test('a heartbeat of the node holds back no instance', async () => {
  const before = await running(ttl(7_200_000))
  await before.agent.registerCheck(aDefinition(ttl(240_000), { id: 'cron', status: 'passing' }))
  const { agent, catalog } = await returned(before)
  expect(failingIn(catalog)).toEqual([])
  await agent.stop()
})

test('an alias, as of a sidecar, is confirmed with its service', async () => {
  const before = await running(ttl(30_000))
  const alias = aDefinition({ kind: 'alias', node: '', service: 'web' })
  await before.agent.registerService(aService('proxy'), [alias], false)
  const { agent, catalog } = await returned(before)
  expect(failingIn(catalog)).toEqual(['service:web', 'service:proxy'])
  agent.updateCheck('service:web', 'passing', '')
  await agent.settled()
  expect(failingIn(catalog)).toEqual([])
  await agent.stop()
})

test.each([
  ['a program outlives', {}, 'passing'],
  ["a container, such as Docker's HEALTHCHECK, does not outlive", { [ownerKey]: 'c1' }, 'critical'],
])('the TTL result of %s a reboot', async (_, meta, status) => {
  const before = await running(ttl(86_400_000), { boot: boot('one') })
  await before.agent.registerService({ ...aService('web'), meta }, [], false)
  const { agent, catalog } = await restarted(before, { boot: boot('two') })
  expect(statusIn(catalog)).toBe(status)
  await agent.stop()
})

test.each([
  ['outlives a restart', boot('one'), boot('one'), 'passing'],
  ['outlives the upgrade from a release that saved no boot', undefined, boot('one'), 'passing'],
  ['does not outlive a reboot', boot('one'), boot('two', 9_000), 'critical'],
])('the result of a probe %s', async (_, first, second, status) => {
  const before = await running(await aFailingProbe(), first && { boot: first })
  const { agent, catalog } = await restarted(before, { boot: second })
  expect(statusIn(catalog)).toBe(status)
  await agent.stop()
})

test('a result from before the upgrade does not outlive the next reboot', async () => {
  const upgraded = await restarted(await running(await aFailingProbe()), { boot: boot('one') })
  const { agent, catalog } = await restarted(upgraded, { boot: boot('two') })
  expect(statusIn(catalog)).toBe('critical')
  await agent.stop()
})

test.each([
  [9_000, 'passing'],
  [30, 'critical'],
])(
  'without saved results, %i s after a boot, a probe that passes in the catalog is %s',
  async (uptime, status) => {
    const action = await aProbe()
    const { agent: earlier, catalog } = await running(action)
    await earlier.stop()
    const services = [{ service: aService('web'), checks: [aDefinition(action)] }]
    const next = await aWorld(undefined, {
      memory: catalog,
      boot: boot('one', uptime),
      definitions: { services, checks: [] },
    })
    next.agent.start()
    await next.agent.settled()
    expect(statusIn(catalog)).toBe(status)
    await next.agent.stop()
  },
)

test('without an ID from the kernel, a boot is known by its time, but only at first', () => {
  const at = (uptimeSeconds: number, seconds: number): Boot =>
    bootOf({ kernelId: undefined, uptimeSeconds, wallNowMs: seconds * 1_000 })
  const { id } = at(50, 1_050)
  expect([at(90, 1_092), at(20, 5_000), at(9_000, 20_000)].map((each) => each.isLaterThan(id))).toEqual([
    false,
    true,
    false,
  ])
})

/** The query with which the catalog hears of the removal of `web`, after an outage in which this happens. */
async function causeAfter(happen: (world: World) => unknown): Promise<string | undefined> {
  const world = await running(ttl(600_000))
  const { agent, catalog, clock } = world
  catalog.refusal = 'No cluster leader'
  await happen(world)
  const removal = agent.deregisterService('web')
  await clock.advanceUntil(() => agent.catalogSync.isUnanswered(), 100)
  catalog.refusal = undefined
  await clock.advanceUntil(() => !catalog.services.has('web'), 100)
  await agent.stop()
  await removal
  return catalog.causes[0]
}

test('a failure that the catalog has missed is the cause of the removal', async () => {
  const cause = await causeAfter(({ agent }) => agent.updateCheck('service:web', 'critical', 'no disk'))
  expect(cause).toBe('cause=failing&output=no disk')
})

test('a healthy or maintained instance needs no cause', async () => {
  expect(await causeAfter(() => {})).toBe('')
  let maintenance: Promise<boolean> | undefined
  const maintain = ({ agent }: World): void => {
    agent.updateCheck('service:web', 'critical', 'no disk')
    maintenance = agent.setMaintenance('web', 'retired')
  }
  expect(await causeAfter(maintain)).toBe('')
  expect(await maintenance).toBe(true)
})

test('an instance that is still starting needs no cause', async () => {
  const { agent, catalog } = await running(ttl(600_000))
  await agent.registerService(aService('new'), [aDefinition(ttl(600_000))], false)
  await agent.deregisterService('new')
  expect(catalog.causes).toEqual([''])
  await agent.stop()
})

test('what an agent with a fixed ID has lost with its data directory has not ended in order', async () => {
  const { agent, catalog } = await restarted(await running(ttl(600_000)), {}, join(dataDir, 'new'))
  expect(catalog.causes).toEqual(
    Array(2).fill('cause=failing&output=its agent came back without its data directory'),
  )
  await agent.stop()
})

test('an agent without a token of its own sends its services again when the leader asks', async () => {
  const catalog = Object.assign(new MemoryCatalog(), { node: { Node: 'web-1' }, isAgentTokenGone: true })
  const { agent, clock } = await aWorld(undefined, { memory: catalog })
  await agent.registerService(aService('web'), [], false, 'own')
  agent.start()
  await clock.advanceUntil(() => catalog.services.has('web'))
  catalog.services.clear()
  agent.syncOnRequest()
  await clock.advanceUntil(() => catalog.services.has('web'))
  await agent.stop()
})

test('a TTL remains valid through a restart in which the node leaves', async () => {
  const { agent, catalog } = await restarted(await running(ttl(30_000)), { memory: new MemoryCatalog() })
  expect(statusIn(catalog)).toBe('passing')
  await agent.stop()
})

test('an unconfirmed check that has failed needs SuccessBeforePassing successes', async () => {
  let status = 503
  const server = createHttpServer((_, response) => response.writeHead(status).end())
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const rules = { status: 'passing', successBeforePassing: 2, failuresBeforeCritical: 3 } as const
  const before = await aWorld(dataDir)
  await before.agent.registerService(
    aService('web'),
    [aDefinition(httpCheck(url, { intervalMs: 60_000, timeoutMs: 30_000 }), rules)],
    false,
  )
  const { agent, catalog, clock } = await returned(before)
  const statusAfter = async (answer: number): Promise<unknown> => {
    status = answer
    const run = agent.runCheck('service:web')
    clock.advance(1_000)
    await run
    return statusIn(catalog)
  }
  expect([await statusAfter(503), await statusAfter(200), await statusAfter(200)]).toEqual([
    'critical',
    'critical',
    'passing',
  ])
  await agent.stop()
})

test.each([
  ['an application', {}, 'passing'],
  ['a container', { [ownerKey]: 'c1' }, 'critical'],
])('after a return, the registration of %s (%j) leaves its TTL check %s', async (_, meta, status) => {
  const { agent, catalog, clock } = await returned(await running(ttl(30_000)))
  clock.advance(20_000)
  await agent.registerService(aService('web', { meta }), [aDefinition(ttl(30_000))], false)
  expect(statusIn(catalog)).toBe(status)
  clock.advance(20_000)
  expect(agent.checks().get('service:web')?.status).toBe(status)
  await agent.stop()
})
