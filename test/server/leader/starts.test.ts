/** What the leader does when an agent starts: alone, and in a storm. */
import { expect, test } from 'vitest'
import { processTag, processTagOf } from '../../../src/agent/membership/sync-requests.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import { settle } from '../../support/settle.ts'
import { node, SyncWorld } from './sync-world.ts'

type Step = (world: SyncWorld) => unknown

/** The leader has seen the old process of `a` end in this way. */
async function after(end: 'failed' | 'left') {
  const world = new SyncWorld('passing')
  world.mayWriteNode = true
  await world.offeredAfter(1)
  await world.hear(end === 'left' ? 'leave' : 'failed', { ...world.member, status: end })
  world.pool.orders.length = 0
  return world
}

const restarted = ({ member }: SyncWorld): PoolMember => ({
  ...member,
  tags: { ...member.tags, [processTag]: processTagOf('new') },
})
const joins: Step = (world) => world.hear('join', restarted(world))
const oldProcessJoins: Step = (world) => world.hear('join', world.member)
const fails: Step = (world) => world.hear('failed', { ...restarted(world), status: 'failed' })
const firstTicket = (world: SyncWorld) => world.ticket({ processSecret: 'new', isStart: true })
const olderAgentsTicket: Step = (world) => world.ticket({ processSecret: 'new' })
const oldProcessesTicket: Step = (world) => world.ticket({ isStart: true })
const wholeSync: Step = async (world) => world.inventory(['db', 'web'], { ticket: await firstTicket(world) })
const tokenIsDeleted: Step = (world) => (world.mayWriteNode = false)
const election: Step = (world) => world.term++
/** Gossip has the new process, but the leader's task has not had its turn. */
const isGossiped: Step = (world) => world.pool.tell('join', restarted(world))

const isAsked = (world: SyncWorld) => world.pool.orders.includes('ask a')

test.each<[string, 'failed' | 'left', Step[], 'never' | 'at once' | 'after a second']>([
  ['a new node syncs after its join', 'left', [joins, firstTicket], 'never'],
  ['a new node syncs before its join', 'left', [firstTicket, joins], 'never'],
  ['a new node fetches no ticket', 'left', [joins], 'after a second'],
  ['its ticket is of an earlier term', 'left', [firstTicket, election, joins], 'after a second'],
  ['the ticket is that of the process before it', 'left', [oldProcessesTicket, joins], 'after a second'],
  ['its token may not add the node', 'left', [tokenIsDeleted, joins, firstTicket], 'at once'],
  ['its agent is of 0.10.0', 'left', [joins, olderAgentsTicket], 'at once'],
  ['an old process is added again', 'left', [oldProcessJoins], 'at once'],
  ['a failed node syncs after its join', 'failed', [joins, firstTicket], 'never'],
  ['it syncs while its join waits for its turn', 'failed', [isGossiped, firstTicket, joins], 'never'],
  ['its inventory precedes that turn', 'failed', [isGossiped, wholeSync, joins], 'at once'],
  ['it syncs before gossip sees it', 'failed', [firstTicket, joins], 'at once'],
  ['it fails again during its sync', 'failed', [joins, firstTicket, fails, joins], 'at once'],
  ['it returns from a partition', 'failed', [oldProcessJoins], 'at once'],
  ['it fetches no ticket', 'failed', [joins], 'after a second'],
])('when the leader asks for a sync, if %s', async (_, end, steps, expected) => {
  const world = await after(end)
  for (const step of steps) await step(world)
  await world.wait(100)
  const isAskedAtOnce = isAsked(world)
  await world.wait(900)
  expect(isAskedAtOnce ? 'at once' : isAsked(world) ? 'after a second' : 'never').toBe(expected)
})

test('the one sync of a restarted agent confirms its return', async () => {
  const world = await after('failed')
  await isGossiped(world)
  const ticket = await firstTicket(world)
  await joins(world)
  expect(await world.offeredAfter(1)).toEqual([])
  await world.inventory(['db'], { ticket })
  expect(await world.offeredAfter(1)).toEqual(['db', 'foreign'])
})

test.each<[string, Step[]]>([
  ['gossip saw it', []],
  ['its second failure', [joins]],
])('a ticket from before %s confirms no return', async (_, before) => {
  const world = await after('failed')
  for (const step of before) await step(world)
  const ticket = await firstTicket(world)
  if (before.length > 0) await fails(world)
  await joins(world)
  await expect(world.inventory(['db'], { ticket })).rejects.toMatchObject({ code: 'sync.ticket-void' })
})

function storm({ startRounds }: SyncWorld) {
  for (let host = 0; host < 10; host++) void startRounds.enter(`host-${host}`)
}

const isListed = ({ log }: SyncWorld) => log.store.catalog.nodeRecord('a') !== undefined
const isPending = (work: unknown) =>
  Promise.race([Promise.resolve(work).then(() => false), settle().then(() => true)])

test.each<[string, 'failed' | 'left' | undefined, Step, boolean]>([
  ['the first ticket of a new node', 'left', firstTicket, true],
  ['the first ticket of a failed node', 'failed', firstTicket, true],
  ['the first ticket of a node that gets traffic', undefined, firstTicket, false],
  ['a later ticket, or one of 0.10.0', 'left', olderAgentsTicket, false],
  ['a caller without the right', 'left', (world) => (tokenIsDeleted(world), firstTicket(world)), false],
])('in a storm, whether %s waits', async (_, end, ask, waits) => {
  const world = end ? await after(end) : Object.assign(new SyncWorld('passing'), { mayWriteNode: true })
  storm(world)
  const answer = ask(world)
  expect(await isPending(answer)).toBe(waits)
  await world.wait(250)
  expect(await isPending(answer)).toBe(false)
})

test('a ticket that has waited is refused if a namesake has joined meanwhile', async () => {
  const world = await after('left')
  storm(world)
  const ticket = firstTicket(world)
  world.pool.tell('join', { ...world.member, tags: { ...world.member.tags, id: 'namesake' } })
  await world.wait(250)
  expect(await ticket).toBe('')
})

test('in a storm, a new node is added when the round ends, or when a write needs it', async () => {
  for (const needsIt of [false, true]) {
    const world = await after('left')
    storm(world)
    await joins(world)
    expect(isListed(world)).toBe(false)
    await (needsIt ? world.tickets.addWaitingNode('a') : world.wait(250))
    expect(isListed(world)).toBe(true)
  }
})

test('a failure does not wait for a storm, and a lone node is added at once', async () => {
  const world = await after('left')
  await joins(world)
  expect(isListed(world)).toBe(true)
  storm(world)
  await fails(world)
  expect(world.log.store.catalog.check('a', 'serfHealth')?.status).toBe('critical')
})

test.each<[string, Step]>([
  ['fetches no ticket', () => {}],
  ['is of 0.10.0', olderAgentsTicket],
])('an agent that %s is asked to sync, although a session has added its node', async (_, step) => {
  const world = await after('left')
  storm(world)
  await joins(world)
  await step(world)
  await world.tickets.addWaitingNode('a')
  for (const ms of [250, 750, 100]) await world.wait(ms)
  expect(isAsked(world)).toBe(true)
})

test('a host that has moved is asked to sync, since the leader may have written back its old metadata', async () => {
  const world = new SyncWorld('critical')
  world.mayWriteNode = true
  // Without instances, its return waits for no inventory.
  for (const serviceId of ['db', 'web', 'foreign'])
    world.log.write({ type: 'deregister', node: 'a', serviceId, checkId: '' })
  await world.hear('failed', { ...world.member, status: 'failed' })
  await firstTicket(world)
  await world.hear('join', { ...restarted(world), host: 'other-host' })
  await world.wait(100)
  expect(world.commands).toMatchObject([{ node: { address: 'other-host' }, skipNodeUpdate: false }])
  expect(isAsked(world)).toBe(true)
})

test('a session gets the health of a waiting node that its agent of 0.10.0 has added already', async () => {
  const world = await after('left')
  storm(world)
  await joins(world)
  world.log.register({ node, service: undefined, checks: [] })
  await world.tickets.addWaitingNode('a')
  expect(world.log.store.catalog.check('a', 'serfHealth')?.status).toBe('passing')
})
