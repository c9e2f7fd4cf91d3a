/** An agent starts with the name of an external node. */
import { expect, test } from 'vitest'
import type { NodeData } from '../../../src/state/index.ts'
import { aNode, aService } from '../../state/builders.ts'
import { SyncWorld } from './sync-world.ts'

function aWorld(external: Partial<NodeData>, hasService = true): SyncWorld {
  const world = new SyncWorld('passing')
  world.log.deregister('a')
  const node = aNode({ name: 'a', id: '', address: 'elsewhere', ...external })
  world.log.register({ node, service: hasService ? aService({ id: 'db', name: 'db' }) : undefined })
  return world
}

test.each([
  ['join', 'alive'],
  ['failed', 'failed'],
  ['leave', 'left'],
] as const)('the event %s leaves that node alone', async (kind, status) => {
  const world = aWorld({})
  await world.hear(kind, { ...world.member, status })
  expect(world.commands).toEqual([])
})

test.each([
  { mayWriteNode: true, processSecret: 'secret' },
  { mayWriteNode: false, processSecret: 'secret' },
  { mayWriteNode: false, processSecret: 'not in gossip yet' },
])('its sync gets neither a ticket nor a mere denial: %j', async ({ mayWriteNode, processSecret }) => {
  const world = Object.assign(aWorld({}), { mayWriteNode })
  await expect(world.ticket({ processSecret })).rejects.toMatchObject({ code: 'sync.name-taken' })
})

test.each([
  ["the agent's address", aWorld({ address: 'a-host' })],
  ["the agent's ID", aWorld({ id: 'id' })],
  ['no services', aWorld({}, false)],
])('a node with %s is taken over', async (_, world) => {
  await world.hear('join', world.member)
  expect(world.log.store.catalog.nodeRecord('a')).toMatchObject({ id: 'id', address: 'a-host' })
})

test('the agent gets its node as soon as it syncs after the external one is gone', async () => {
  const world = aWorld({})
  await world.hear('join', world.member)
  world.log.deregister('a')
  await world.ticket()
  await world.wait(0)
  expect(world.log.store.catalog.check('a', 'serfHealth')?.status).toBe('passing')
})
