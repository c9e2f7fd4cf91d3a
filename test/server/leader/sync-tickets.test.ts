import { expect, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import type { Registry, WriteOptions } from '../../../src/ports/registry.ts'
import { SyncTickets } from '../../../src/server/leader/sync-tickets.ts'
import { aService } from '../../state/builders.ts'
import { settle } from '../../support/settle.ts'
import { node, SyncWorld } from './sync-world.ts'

test.each<[string, (world: SyncWorld, ticket: string) => unknown]>([
  ['the next ticket', (world) => world.ticket()],
  ['an election', (world) => world.term++],
  ['a restore', (world) => world.log.restore()],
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

test('only a leader that a majority confirms issues tickets', async () => {
  const world = new SyncWorld('passing')
  const status = world.raft.status()
  world.raft.readBarrier = () => Promise.reject(failure('raft.no-leader'))
  await expect(world.ticket()).rejects.toMatchObject({ code: 'raft.no-leader' })
  world.raft.status = () => ({ ...status, role: 'follower' })
  await expect(world.ticket()).rejects.toMatchObject({ code: 'raft.not-leader' })
})

test('a ticket waits for the end of the log, and tells the standing after that', async () => {
  const { raft, log, tickets } = new SyncWorld('passing')
  const status = { ...raft.status(), applied: 7, commit: 8, lastIndex: 9 }
  raft.status = () => status
  raft.waitApplied = async (index?: number) => {
    if (index === 9) log.deregister('a')
  }
  const issued = await tickets.issueTicket({ node: 'a', nodeId: 'id', processSecret: 'secret' }, () => false)
  expect(issued?.standing).toBe('unlisted')
})

test('a failed member neither vouches for its secret nor keeps its name', async () => {
  const world = new SyncWorld('critical')
  world.pool.tell('failed', { ...world.member, status: 'failed' })
  expect(await world.ticket()).toBe('')
  world.mayWriteNode = true
  expect(await world.ticket({ nodeId: 'successor' })).not.toBe('')
})

test.each([
  { status: 'critical', processSecret: 'secret', returned: ['a'] },
  { status: 'critical', processSecret: 'of another process', returned: [] },
  { status: 'passing', processSecret: 'secret', returned: [] },
] as const)('only the live process of a failed node brings it back: %j', async (each) => {
  const world = Object.assign(new SyncWorld(each.status), { mayWriteNode: true })
  const returned: string[] = []
  world.tickets.inventories.add((name) => void returned.push(name))
  await world.inventory(['db', 'web'], { ticket: await world.ticket({ processSecret: each.processSecret }) })
  expect(returned).toEqual(each.returned)
})

test("a new node ID removes its predecessor's entries when it has the node, and only once", async () => {
  const world = Object.assign(new SyncWorld('passing'), { mayWriteNode: true })
  world.pool.tell('update', { ...world.member, tags: { ...world.member.tags, id: 'new' } })
  const takeInventory = async () => world.inventory([], { ticket: await world.ticket({ nodeId: 'new' }) })
  const addForeign = () => world.log.register({ node: { ...node, id: 'new' }, service: aService() })
  expect(await takeInventory()).toMatchObject({ hasRemoved: false })
  expect(world.commands).toEqual([])
  world.log.deregister('a')
  addForeign()
  expect(await takeInventory()).toMatchObject({ hasRemoved: true })
  addForeign()
  expect(await takeInventory()).toMatchObject({ hasRemoved: false })
})

test('what was registered on a node before its agent first started is no leftover of a predecessor', async () => {
  const world = Object.assign(new SyncWorld('passing'), { mayWriteNode: true })
  world.log.deregister('a')
  world.log.register({ node: { ...node, id: '' }, service: aService() })
  const ticket = await world.ticket()
  world.log.register({ node })
  expect(await world.inventory([], { ticket })).toMatchObject({ hasRemoved: false })
})

test.each([
  { listed: ['db', 'foreign', 'web'], hasRemoved: false },
  { listed: ['db', 'foreign'], hasRemoved: true },
])('an inventory returns the next ticket, and a claim is no removal: %j', async ({ listed, hasRemoved }) => {
  const world = Object.assign(new SyncWorld('passing'), { mayWriteNode: true })
  const receipt = await world.inventory(listed)
  expect(receipt.hasRemoved).toBe(hasRemoved)
  world.tickets.requireTicket('a', receipt.ticket)
})

test('an inventory whose ticket becomes void during its writes fences them, and brings no node back', async () => {
  const { log, raft, member } = new SyncWorld('critical')
  const fences: WriteOptions['fence'][] = []
  const write: Registry['write'] = async (_command, _author, options) => {
    fences.push(options?.fence)
    await settle()
    return { index: 0, result: { done: true } }
  }
  const tickets = new SyncTickets(
    { raft, registry: { state: log.store, write, newId: () => 't' }, member: () => member },
    0,
  )
  tickets.inventories.add(() => expect.unreachable())
  await tickets.issueTicket({ node: 'A', nodeId: 'id', processSecret: 'secret' }, () => false)
  const taken = tickets.takeInventory(
    'a',
    't',
    { serviceIds: ['db'], checkIds: [], hasLostData: false },
    () => false,
  )
  tickets.voidTicket('A')
  await expect(taken).rejects.toMatchObject({ code: 'sync.ticket-void' })
  expect(fences[0]).toThrow(expect.objectContaining({ code: 'sync.ticket-void' }))
})
