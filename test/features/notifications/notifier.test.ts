/** What a leader announces and resolves about single checks. */
import { expect, test } from 'vitest'
import { orphanMs } from '../../../src/features/notifications/notifier.ts'
import type { Message } from '../../../src/features/notifications/records.ts'
import { limits } from '../../../src/features/notifications/capacity.ts'
import { announcedTable } from '../../../src/features/notifications/tables.ts'
import type { Authorizer } from '../../../src/ports/access.ts'
import type { CheckStatus, Command } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { check, instance, limitTo, removal } from '../history/world.ts'
import { node, toFloor, watchOf, World } from './world.ts'

async function withAnnounced(fields: object = {}): Promise<World> {
  const world = new World(fields)
  world.write(instance('web-1', 'critical'))
  expect(await world.after(35)).toEqual(['failure: web-1 critical'])
  return world
}

test('a failure and its recovery are sent once each, after they have lasted', async () => {
  const world = new World()
  world.write(instance('web-1', 'critical'))
  expect(await world.after(30)).toEqual([])
  expect(await world.after(100)).toEqual(['failure: web-1 critical'])
  world.write(instance('web-1', 'passing'))
  expect(await world.after(30)).toEqual([])
  expect(await world.after(100)).toEqual(['recovery: web-1 passing'])
})

test('a check that recovers in time sends nothing, even if it passes only between two looks', async () => {
  const world = new World()
  // One more round would count as flapping.
  for (let round = 0; round < 2; round++) {
    world.write(instance('web-1', 'passing'), instance('web-1', 'critical'))
    expect(await world.after(29)).toEqual([])
  }
  world.write(instance('web-1', 'passing'))
  expect(await world.after(100)).toEqual([])
})

test('an announced check that flaps stays announced', async () => {
  const world = await withAnnounced()
  for (let round = 0; round < 10; round++) {
    world.write(instance('web-1', round % 2 ? 'critical' : 'passing'))
    expect(await world.after(20)).toEqual([])
  }
})

test('a check that alternates between warning and critical fails all the time', async () => {
  const world = new World()
  const sent: string[] = []
  // More rounds would count as flapping.
  for (let round = 0; round < 5; round++) {
    world.write(instance('web-1', round % 2 ? 'critical' : 'warning'))
    sent.push(...(await world.after(7)))
  }
  world.write(instance('web-1', 'critical'))
  expect(sent).toEqual(['failure: web-1 warning'])
  expect(await world.messagesAfter(35)).toMatchObject([
    { changes: [{ status: 'critical', previous: 'warning' }] },
  ])
})

test('a failed node is one message with its services, also for a filter on one service', async () => {
  for (const [filter, expected] of [
    ['', 'n1 critical, db-1 critical, web-1 critical'],
    ['ServiceName == db', 'db-1 critical'],
  ] as const) {
    const world = new World({ filter })
    world.write(node('passing'), instance('db-1', 'passing'), instance('web-1', 'passing'), node('critical'))
    expect(await world.after(35)).toEqual([`failure: ${expected}`])
    world.write(node('passing'))
    expect(await world.after(35)).toEqual([`recovery: ${expected.replaceAll('critical', 'passing')}`])
  }
})

test('one check that fails on several instances within seconds is one message, and another service has its own', async () => {
  const world = new World()
  world.write(instance('db-1', 'critical'))
  for (const id of ['web-1', 'web-2', 'web-3']) {
    world.write(instance(id, 'critical'))
    await world.after(4)
  }
  expect(await world.after(40)).toEqual([
    'failure: db-1 critical',
    'failure: web-1 critical, web-2 critical, web-3 critical',
  ])
})

test.each([
  ['deregistered', removal({ serviceId: 'web-1' })],
  ['deregistered', removal({ checkId: 'web-1:http' })],
  ['deregistered', removal({})],
  ['maintenance', check({ id: '_service_maintenance:web-1', serviceId: 'web-1', status: 'critical' })],
  ['maintenance', check({ id: '_node_maintenance', serviceId: '', status: 'critical' })],
])('an announced failure ends as %s', async (reason, command) => {
  const world = await withAnnounced({ filter: 'Status == critical' })
  // Otherwise the service would be gone.
  world.write(instance('web-2', 'passing', { node: 'n2' }), command)
  expect(await world.after(100)).toEqual([`recovery: web-1 ${reason}`])
})

test('a new watch announces what fails now, and nothing of the past', async () => {
  const world = new World()
  world.elect([])
  world.write(instance('web-1', 'critical'), instance('db-1', 'critical'))
  await world.after(60)
  world.write(instance('db-1', 'passing'))
  world.notifier.configure([watchOf()])
  expect(await world.after(100)).toEqual(['failure: web-1 critical'])
})

test('a new leader sends an unconfirmed message with the same ID, and repeats no confirmed one', async () => {
  const world = new World()
  world.isReceiverDown = true
  world.write(instance('web-1', 'critical'))
  await world.after(40)
  expect(world.codes).toEqual(['notifications-failing'])
  world.isReceiverDown = false
  world.elect()
  expect(await world.after(5)).toEqual(['failure: web-1 critical'])
  expect(new Set(world.attempts.map(({ id }) => id))).toEqual(new Set(['id-1']))
  world.elect()
  expect(await world.after(60)).toEqual([])
  expect(world.codes).toEqual([])
})

test('a write with an unknown outcome queues its message once, and the log refuses the same news again', async () => {
  const world = new World()
  world.losesNextResult = true
  world.write(instance('web-1', 'critical'))
  const [message, ...more] = await world.messagesAfter(60)
  expect([message?.event, more]).toEqual(['failure', []])
  world.write({ type: 'queue-notification', message: { ...(message as Message), id: 'other' } })
  expect(await world.after(5)).toEqual([])
})

test('a receiver that is down for an hour gets a bounded backlog in order, and every recovery', async () => {
  const world = await withAnnounced({ for: '0s' })
  world.isReceiverDown = true
  for (let round = 0; round < 360; round++) {
    world.write(instance(`db${round >> 1}-1`, round % 2 ? 'passing' : 'critical'))
    await world.after(10)
  }
  world.write(instance('web-1', 'passing'))
  expect(world.notifier.status()).toMatchObject([{ Queued: limits.queuedMessages }])
  expect(world.codes).toEqual(['notifications-failing', 'notifications-blocked'])
  world.isReceiverDown = false
  const pairs = Array.from({ length: 100 }, (_, at) => [
    `failure: db${at}-1 critical`,
    `recovery: db${at}-1 passing`,
  ])
  expect(await world.after(300)).toEqual([...pairs.flat(), 'recovery: web-1 passing'])
  expect(world.codes).toEqual([])
})

test('5,000 failures of 500 services take five messages, although the history has dropped their entries', async () => {
  const world = new World({ for: '0s' })
  const all = (status: CheckStatus): Command[] =>
    Array.from({ length: 5_000 }, (_, at) => instance(`s${at % 500}-${at}`, status, { node: `n${at % 100}` }))
  for (const status of ['critical', 'passing'] as const) {
    world.write(...all(status))
    expect((await world.messagesAfter(10)).map(({ changes }) => changes.length)).toEqual(Array(5).fill(1_000))
  }
  expect(world.notifier.status()).toMatchObject([{ Announced: 0, Queued: 0 }])
})

test('after a restore, recoveries follow what was really announced', async () => {
  const world = await withAnnounced()
  const backup = [...world.state.snapshot()]
  world.write(instance('web-1', 'passing'), instance('db-2', 'passing'), instance('db-1', 'critical'))
  expect(await world.after(40)).toEqual(['failure: db-1 critical', 'recovery: web-1 passing'])
  world.restore(backup)
  expect(await world.after(40)).toEqual(['failure: web-1 critical', 'recovery: db-1 deregistered'])
})

test('a reload repeats nothing, and resolves what the new filter excludes', async () => {
  const world = await withAnnounced()
  world.notifier.configure([watchOf({ args: ['other'] })])
  expect(await world.after(60)).toEqual([])
  world.notifier.configure([watchOf({ filter: 'blue in ServiceTags' })])
  world.write(instance('web-2', 'passing'))
  const service = aService({ id: 'db-1', name: 'db', tags: ['blue'] })
  const checks = [aCheck({ id: 'db', serviceId: 'db-1', status: 'warning' })]
  world.write({ type: 'register', node: aNode({ name: 'n1' }), skipNodeUpdate: false, service, checks })
  expect((await world.after(60)).toSorted()).toEqual(['failure: db-1 warning', 'recovery: web-1 excluded'])
})

test('a leader that lacks a watch keeps its records for an hour', async () => {
  const world = await withAnnounced()
  const announced = (): number => world.state.table(announcedTable).rows().size
  world.elect([])
  await world.after(orphanMs / 1_000 - 5)
  expect(announced()).toBe(1)
  await world.after(10)
  expect(announced()).toBe(0)
})

test('a watch sees what its token may read, and resolves nothing while the token is unknown', async () => {
  const world = new World()
  const allowing = (allows: Authorizer['allows']) => async () => ({
    id: '',
    allows,
    allowsAllBelow: () => false,
  })
  world.authorizerOf = allowing((_resource, _access, name) => name !== 'db')
  world.write(instance('web-1', 'critical'), instance('db-1', 'critical'))
  expect(await world.after(40)).toEqual(['failure: web-1 critical'])
  for (const authorizerOf of [() => Promise.reject(new Error('ACL not found')), allowing(() => false)]) {
    world.authorizerOf = authorizerOf
    expect(await world.after(25)).toEqual([])
    expect(world.codes).toEqual(['notifications-blocked'])
  }
  world.isReceiverDown = true
  await world.after(20)
  world.isReceiverDown = false
  expect(await world.read(100)).toEqual([
    expect.stringMatching(/^\[BLOCKED\] dc1: failures are not announced\n.*its token may read no node/),
  ])
})

test('without a history, a watch says why it is silent', async () => {
  const world = new World({}, [toFloor, instance('web-1', 'critical')])
  expect(await world.after(40)).toEqual([])
  expect(world.notifier.conditions()[0]?.message).toContain('limits.health_history_size')
  world.write(limitTo(50_000))
  expect(await world.after(40)).toEqual(['failure: web-1 critical'])
})

test('Alertmanager hears again of what fails: each minute, at once from a new leader, and never after the recovery', async () => {
  const fields = { format: 'alertmanager' }
  const world = await withAnnounced(fields)
  expect(await world.after(120)).toEqual(Array(2).fill('reminder: web-1 critical'))
  world.elect([watchOf(fields)])
  expect(await world.after(2)).toEqual(['reminder: web-1 critical'])
  world.write(instance('web-1', 'passing'))
  expect(await world.after(200)).toEqual(['recovery: web-1 passing'])
})
