/** How the leader keeps traffic from the instances of an agent that cannot write. */
import { expect, test } from 'vitest'
import { encodeUnwritten, unwrittenTag } from '../../../src/agent/membership/unwritten-tag.ts'
import { floorLevel } from '../../../src/domain/format-level.ts'
import type { OutKind } from '../../../src/domain/marks.ts'
import { aCheck } from '../../state/builders.ts'
import { currentTags, node, SyncWorld } from './sync-world.ts'

const all = ['db', 'foreign', 'web']

function aWorld(agentLevel: number = floorLevel) {
  const world = new SyncWorld('passing', { ...currentTags, format: String(agentLevel) })
  const withTags = (more: Record<string, string>) => ({
    ...world.member,
    tags: { ...world.member.tags, ...more },
  })
  const tagOf = (out: Record<string, OutKind>, namespace = 'default') => ({
    [unwrittenTag]: encodeUnwritten(new Map([[namespace, new Map(Object.entries(out))]]), 100) ?? '',
  })
  const announce = (...given: Parameters<typeof tagOf>) => world.hear('update', withTags(tagOf(...given)))
  /** The process `before` fails, and the one that has the world's secret returns. */
  const comeBack = async (before: Record<string, string>, out: Record<string, OutKind> = {}) => {
    await world.hear('failed', { ...withTags(before), status: 'failed' })
    await world.hear('join', withTags(tagOf(out)))
  }
  const checkIds = () =>
    world.log.store
      .registeredChecks('a')
      .run()
      .value.map(({ id }) => id)
  const written = () =>
    world.commands.flatMap((each) =>
      each.type === 'register' && each.node.name === 'a' ? each.checks.map(({ id }) => id) : [],
    )
  return Object.assign(world, { announce, comeBack, checkIds, written })
}

const otherProcess = { process: 'before' }

test('the leader mirrors an announcement, and leaves the node alive', async () => {
  const world = aWorld()
  await world.announce({ web: 'failed', db: 'withdrawn' })
  expect(await world.offeredAfter(1)).toEqual(['foreign'])
  expect(world.checkIds()).toEqual(['_service_maintenance:_unwritten:db', '_unwritten:web', 'serfHealth'])
  await world.announce({ '': 'failed' })
  expect(await world.offeredAfter(1)).toEqual([])
  expect(world.log.store.catalog.check('a', 'serfHealth')?.status).toBe('passing')
  await world.announce({ web: 'failed' }, 'dev')
  expect(await world.offeredAfter(1)).toEqual(all)
})

test('a written failure gets no mark, and outlasts its announcement', async () => {
  const world = aWorld()
  world.log.register({ node, checks: [aCheck({ id: 'probe', serviceId: 'web', status: 'critical' })] })
  await world.announce({ web: 'failed' })
  await world.announce({})
  expect(world.commands).toEqual([])
})

test('an agent that is too old to confirm single instances returns without marks', async () => {
  const world = aWorld(floorLevel - 1)
  await world.comeBack(otherProcess)
  expect(await world.offeredAfter(17)).toEqual(all)
})

test('the inventory of a reinstalled host leaves the marks to the leader', async () => {
  const world = aWorld()
  await world.announce({ web: 'failed' })
  await world.comeBack(otherProcess, { web: 'failed' })
  await world.inventory(['db', 'web'], { hasLostData: true })
  expect(world.checkIds()).toContain('_unwritten:web')
})

test('a new process gets no traffic until it confirms, however long that takes', async () => {
  const world = aWorld()
  await world.comeBack(otherProcess)
  expect(await world.offeredAfter(120)).toEqual(['foreign'])
  const issued = await world.tickets.issueTicket(
    { node: 'a', nodeId: 'id', processSecret: 'secret' },
    () => false,
  )
  expect(issued?.standing).toBe('failed')
  await world.inventory(['db', 'web'], { unconfirmedIds: ['web'] })
  expect(await world.offeredAfter(1)).toEqual(['db', 'foreign'])
  await world.inventory(['db', 'web'])
  expect(await world.offeredAfter(1)).toEqual(all)
})

test('an inventory brings back only what it confirms', async () => {
  const world = aWorld()
  await world.comeBack(otherProcess)
  await world.inventory(['db', 'web'], { unconfirmedIds: ['web'] })
  expect(await world.offeredAfter(1)).toEqual(['db', 'foreign'])
  expect(world.written()).toEqual(['serfHealth', '_unconfirmed:web', 'serfHealth'])
})

test('a return that is confirmed at once needs no mark', async () => {
  const world = aWorld()
  await world.comeBack(otherProcess)
  await world.inventory(['db', 'web'])
  expect(await world.offeredAfter(1)).toEqual(all)
  expect(world.written()).toEqual(['serfHealth', 'serfHealth'])
})

test('another process cannot confirm, even with the permission', async () => {
  const world = Object.assign(aWorld(), { mayWriteNode: true })
  await world.comeBack(otherProcess)
  await world.offeredAfter(17)
  await world.inventory(['db', 'web'], { ticket: await world.ticket({ processSecret: 'guess' }) })
  expect(await world.offeredAfter(1)).toEqual(['foreign'])
})

test('the same process is confirmed by its announcement', async () => {
  const world = aWorld()
  await world.comeBack({}, { web: 'failed' })
  expect(await world.offeredAfter(17)).toEqual(['db', 'foreign'])
})

test('a second failure confirms nothing', async () => {
  const world = aWorld()
  await world.comeBack(otherProcess)
  await world.offeredAfter(17)
  await world.comeBack({})
  expect(await world.offeredAfter(17)).toEqual(['foreign'])
})
