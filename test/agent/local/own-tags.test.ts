/** With `EnableTagOverride`, the latest real change of tags wins. */
import { expect, test } from 'vitest'
import { aDefinition, aService, aWorld, ttl, usualChecks, type World } from './builders.ts'
import { aDataDir, started } from './lifecycle.ts'
import type { Definitions } from '../../../src/config/definitions.ts'

const db = (tag: string, port = 80) => aService('db', { tags: [tag], port, enableTagOverride: true })
const inFile = (tag: string, port?: number) => ({
  services: [{ service: db(tag, port), checks: [] }],
  checks: [],
})
const tagsIn = ({ catalog }: World) => catalog.services.get('db')?.['Tags']
const override = ({ catalog }: World, tag: string) =>
  catalog.services.set('db', { ...catalog.services.get('db'), Tags: [tag] })
const reload = ({ agent }: World, definitions: Definitions) =>
  agent.reconfigure({ nodeMeta: {}, checks: usualChecks, definitions })

test('a write that the agent sends before it has read an override keeps that', async () => {
  const world = await started(aWorld())
  await world.agent.registerService(db('ours'), [], false)
  override(world, 'theirs')
  await world.agent.registerService(db('ours', 81), [], false)
  expect(world.catalog.services.get('db')).toMatchObject({ Port: 81, Tags: ['theirs'] })
})

test('a registration sets tags that differ from the override, even its earlier ones', async () => {
  const world = await started(aWorld())
  await world.agent.registerService(db('primary'), [], false)
  override(world, 'replica')
  await world.agent.syncAll()
  await world.agent.registerService(db('primary'), [], false)
  expect(tagsIn(world)).toEqual(['primary'])
})

test('tags that the catalog has not acknowledged survive a restart, and are set once', async () => {
  const dataDir = await aDataDir()
  const first = await started(aWorld(dataDir))
  await first.agent.registerService(db('old'), [], false)
  await Promise.all([first.agent.registerService(db('new'), [], false), first.agent.stop()])
  expect(tagsIn(first)).toEqual(['old'])
  const second = await started(aWorld(dataDir, { memory: first.catalog }))
  expect(tagsIn(second)).toEqual(['new'])
  await second.agent.stop()
  override(second, 'theirs')
  expect(tagsIn(await started(aWorld(dataDir, { memory: first.catalog })))).toEqual(['theirs'])
})

test.each([
  ['ours', 'theirs'],
  ['edited', 'edited'],
])(
  'after an override, a reload or restart with the tag "%s" in the file leaves "%s"',
  async (tag, expected) => {
    for (const isRestart of [false, true]) {
      const dataDir = await aDataDir()
      const world = await started(aWorld(dataDir, { definitions: inFile('ours') }))
      override(world, 'theirs')
      await world.agent.syncAll()
      if (isRestart) {
        await world.agent.stop()
        await started(aWorld(dataDir, { memory: world.catalog, definitions: inFile(tag, 81) }))
      } else await reload(world, inFile(tag, 81))
      expect(world.catalog.services.get('db')).toMatchObject({ Port: 81, Tags: [expected] })
    }
  },
)

test('a reload is no heartbeat', async () => {
  const definitions = {
    services: [],
    checks: [aDefinition(ttl(10_000), { id: 'job', name: 'job', status: 'passing' })],
  }
  const world = await started(aWorld(undefined, { definitions }))
  world.clock.advance(9_000)
  await reload(world, definitions)
  world.clock.advance(1_000)
  expect(world.agent.checks().get('job')?.status).toBe('critical')
})

test('a service that has left the catalog returns with the tags of its file', async () => {
  const dataDir = await aDataDir()
  const world = await started(aWorld(dataDir, { definitions: inFile('standby') }))
  override(world, 'active')
  await world.agent.syncAll()
  await world.agent.stop()
  expect(tagsIn(await started(aWorld(dataDir, { definitions: inFile('standby') })))).toEqual(['standby'])
})

test('a repeated registration sets its tags if the agent cannot see them, and otherwise writes nothing', async () => {
  const world = await started(aWorld())
  const register = () => world.agent.registerService(db('standby'), [], false, 'of-db')
  await register()
  await world.agent.syncAll()
  const writes = world.catalog.writes.length
  await register()
  expect(world.catalog.writes).toHaveLength(writes)
  world.catalog.hidesServices = true
  override(world, 'primary')
  await world.agent.syncAll()
  expect(tagsIn(world)).toEqual(['primary'])
  await register()
  expect(tagsIn(world)).toEqual(['standby'])
})
