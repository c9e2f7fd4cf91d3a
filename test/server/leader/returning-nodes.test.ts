/** What the leader does with the instances of a node that returns from a failure. */
import { expect, test } from 'vitest'
import { aCheck } from '../../state/builders.ts'
import { currentTags, node, SyncWorld } from './sync-world.ts'

const all = ['db', 'foreign', 'web']

test('a node stays failed until its inventory, and its agent is asked once', async () => {
  const world = new SyncWorld('critical')
  expect(await world.offeredAfter(5)).toEqual([])
  await world.inventory(['db', 'web'])
  expect(await world.offeredAfter(1)).toEqual(all)
  await world.offeredAfter(30)
  expect(world.pool.orders).toEqual(['ask a'])
})

test('what the agent has lost is removed before its node passes, even without a token', async () => {
  const world = new SyncWorld('critical')
  await world.offeredAfter(1)
  await world.inventory(['db'])
  expect(await world.offeredAfter(1)).toEqual(['db', 'foreign'])
  expect(world.commands.slice(-2).map(({ type }) => type)).toEqual(['deregister', 'register'])
})

test.each([
  { id: 'other', hasLostData: false },
  { id: 'id', hasLostData: true },
])('a reinstalled host revives nothing: %j', async ({ id, hasLostData }) => {
  const world = new SyncWorld('critical', { ...currentTags, id })
  await world.offeredAfter(1)
  await world.inventory([], { hasLostData })
  expect(await world.offeredAfter(1)).toEqual([])
  expect(world.log.store.catalog.check('a', 'serfHealth')?.status).toBe('passing')
})

test('an inventory from before the return does not count', async () => {
  const world = new SyncWorld('critical')
  const ticket = await world.ticket()
  await world.offeredAfter(1)
  await expect(world.inventory([], { ticket })).rejects.toMatchObject({ code: 'sync.ticket-void' })
  expect(await world.offeredAfter(1)).toEqual([])
})

test('a Consul agent returns at once', async () => {
  expect(await new SyncWorld('critical', {}).offeredAfter(1)).toEqual(all)
})

test('an agent that is too old for marks, and cannot reach the servers gets its traffic after 15 s', async () => {
  const world = new SyncWorld('critical')
  expect(await world.offeredAfter(15)).toEqual([])
  expect(await world.offeredAfter(1)).toEqual(all)
})

test('the marks of a 0.6.0 leader are removed', async () => {
  const world = new SyncWorld('passing')
  world.log.register({
    node,
    checks: [aCheck({ id: '_unconfirmed:web', serviceId: 'web', status: 'critical' })],
  })
  expect(await world.offeredAfter(1)).toEqual(all)
})

test('the instances of a restored node that gossip does not know count as lost', async () => {
  const world = new SyncWorld('passing')
  await world.offeredAfter(61)
  world.pool.tell('reap', world.member)
  await world.offeredAfter(1)
  expect(world.commands.at(-1)).toMatchObject({ node: 'a', ending: { cause: 'failing' } })
})
