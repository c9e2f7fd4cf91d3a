/** A heartbeat restores an instance that its expired TTL got deregistered. */
import { expect, test } from 'vitest'
import { aDefinition, aService, aWorld, ttl, type World } from './builders.ts'
import { aDataDir, started } from './lifecycle.ts'

const heartbeat = aDefinition(ttl(10_000), {
  id: 'beat',
  status: 'passing',
  deregisterCriticalAfterMs: 60_000,
})
const address = '127.0.14.1'
const restorable = ({ agent }: World, id = 'beat') => agent.restorable('check', id)

async function expired(dataDir?: string): Promise<World> {
  const world = await started(aWorld(dataDir))
  const other = aDefinition(ttl(300_000), { id: 'other', status: 'passing' })
  const daily = aDefinition(ttl(26 * 3_600_000), { id: 'daily', status: 'passing' })
  await world.agent.registerService(aService('web', { address }), [heartbeat, other, daily], false, 'secret')
  world.agent.updateCheck('beat', 'passing', '')
  await world.agent.setMaintenance('web', 'patching')
  await world.clock.advanceUntil(() => world.catalog.services.size === 0, 10_000)
  return world
}

test('after a restart, the instance returns with its token and maintenance, and with its other checks masked', async () => {
  const dataDir = await aDataDir()
  await (await expired(dataDir)).agent.stop()
  const world = await started(aWorld(dataDir))
  expect(restorable(world, 'other')).toEqual([])
  await restorable(world)[0]?.restore(undefined)
  world.agent.updateCheck('beat', 'passing', '')
  await world.agent.settled()
  const statuses = Object.fromEntries([...world.catalog.checks].map(([id, { Status }]) => [id, Status]))
  expect(statuses).toEqual({
    beat: 'passing',
    other: 'critical',
    daily: 'critical',
    '_service_maintenance:web': 'critical',
  })
  expect(world.agent.tokens.forService('web')).toBe('secret')
})

const replaceBy =
  (id: string, port: number) =>
  async ({ agent }: World) => {
    await agent.registerService(aService(id, { name: 'web', port }), [], false)
    await agent.deregisterService(id)
  }

test.each<[string, number, (world: World) => unknown]>([
  ['a deregistration', 0, ({ agent }) => agent.restorable('service', 'web')[0]?.forget()],
  ['a registration with its ID', 0, replaceBy('web', 81)],
  ['a registration at its endpoint', 0, replaceBy('web-2', 80)],
  ['a registration at another port', 1, replaceBy('web-2', 81)],
  ['23 hours', 1, ({ clock }) => clock.advance(23 * 3_600_000)],
  ['25 hours', 0, ({ clock }) => clock.advance(25 * 3_600_000)],
])('after %s, a heartbeat restores %i instances', async (_, count, happen) => {
  const dataDir = await aDataDir()
  const world = await expired(dataDir)
  await happen(world)
  expect(restorable(world)).toHaveLength(count)
  await world.agent.stop()
  expect(restorable(await started(aWorld(dataDir)))).toHaveLength(count)
})

test('an instance that reported its own failure until it was removed is not restored', async () => {
  const world = await started(aWorld())
  await world.agent.registerService(aService('web'), [heartbeat], false)
  await world.clock.advanceUntil(
    () => world.agent.updateCheck('beat', 'critical', 'no disk') === 'unknown',
    5_000,
  )
  expect(restorable(world)).toEqual([])
})

test('only the last 1,024 instances are kept', async () => {
  const world = await aWorld()
  for (let port = 0; port <= 1_024; port++)
    await world.agent.registerService(aService(`web-${port}`), [{ ...heartbeat, id: `beat-${port}` }], false)
  await started(world)
  world.clock.advance(70_000)
  expect(['beat-0', 'beat-1'].map((id) => restorable(world, id).length)).toEqual([0, 1])
})

test.each([560_000, 660_000])(
  'a TTL that ends during an absence of %i ms does not pass',
  async (absentMs) => {
    const world = await started(aWorld())
    const { agent, catalog, clock } = world
    const job = aDefinition(ttl(600_000), { id: 'job', status: 'passing' })
    await agent.registerService(aService('web'), [heartbeat, job], false)
    await clock.advanceUntil(() => catalog.services.size === 0, 10_000)
    const returnMs = clock.nowMs() + absentMs
    await clock.advanceUntil(() => clock.nowMs() >= returnMs, 10_000)
    await restorable(world)[0]?.restore(undefined)
    await agent.settled()
    expect(catalog.checks.get('job')?.Status).toBe('critical')
  },
)
