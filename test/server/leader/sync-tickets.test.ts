import { expect, test } from 'vitest'
import { aService } from '../../state/builders.ts'
import { settle } from '../../support/settle.ts'
import { node, SyncWorld } from './sync-world.ts'

test.each<[string, (world: SyncWorld, ticket: string) => unknown]>([
  ['the next ticket', (world) => world.ticket()],
  ['an election', (world) => world.term++],
  ['its inventory', (world, ticket) => world.inventory(['db', 'web'], { ticket })],
  ["the node's failure", (world) => world.pool.tell('failed', { ...world.member, status: 'failed' })],
  ["the node's leave", (world) => world.pool.tell('leave', { ...world.member, status: 'left' })],
])('%s voids a ticket', async (_, happen) => {
  const world = new SyncWorld('passing')
  const ticket = await world.ticket()
  await world.offeredAfter(1)
  world.tickets.requireTicket('A', ticket)
  await happen(world, ticket)
  await world.offeredAfter(1)
  expect(() => world.tickets.requireTicket('a', ticket)).toThrow(
    expect.objectContaining({ code: 'sync.ticket-void' }),
  )
})

test("a ticket needs the secret of the live process or node:write, and never voids that of the name's owner", async () => {
  const world = new SyncWorld('passing')
  const ticket = await world.ticket()
  expect(await world.ticket({ processSecret: 'guess' })).toBe('')
  world.mayWriteNode = true
  expect(await world.ticket({ nodeId: 'namesake' })).toBe('')
  world.tickets.requireTicket('a', ticket)
  expect(await world.ticket({ processSecret: 'not in gossip yet' })).not.toBe('')
})

test('a ticket voids the last one at once, but is issued only when the writes with that are applied', async () => {
  const world = new SyncWorld('passing')
  const last = await world.ticket()
  const applied = Promise.withResolvers<void>()
  world.raft.waitApplied = () => applied.promise
  const next = world.ticket()
  expect(await Promise.race([next, settle().then(() => 'waiting')])).toBe('waiting')
  expect(() => world.tickets.requireTicket('a', last)).toThrow(
    expect.objectContaining({ code: 'sync.ticket-void' }),
  )
  applied.resolve()
  world.tickets.requireTicket('a', await next)
})

test('on a healthy node, an inventory needs node:write, and removes only what the agent has owned', async () => {
  const world = new SyncWorld('passing')
  await world.inventory(['db'])
  expect(await world.offeredAfter(1)).toEqual(['db', 'foreign', 'web'])
  world.mayWriteNode = true
  expect(await world.inventory(['db'])).toMatchObject({ hasRemoved: true })
  expect(await world.offeredAfter(1)).toEqual(['db', 'foreign'])
})

test('an inventory claims entries from before the upgrade once', async () => {
  const world = Object.assign(new SyncWorld('passing'), { mayWriteNode: true })
  await world.inventory(['db', 'foreign', 'web'])
  await world.inventory(['db', 'foreign', 'web'])
  expect(world.commands).toHaveLength(1)
  await world.inventory([])
  expect(await world.offeredAfter(1)).toEqual([])
})

test('overridden tags survive a write that keeps them, and the service stays owned', () => {
  const { log } = new SyncWorld('passing')
  const write = (tag: string, more = {}) => {
    const service = aService({ id: 'db', name: 'db', tags: [tag], enableTagOverride: true })
    log.register({ node, service, checks: [], ...more })
    return log.store.catalog.service('a', 'db')
  }
  expect(write('theirs')).toMatchObject({ tags: ['theirs'], isOwned: true })
  expect(write('old', { byAgent: 'keep-tags' })?.tags).toEqual(['theirs'])
  expect(write('new', { byAgent: 'set-tags' })?.tags).toEqual(['new'])
})
