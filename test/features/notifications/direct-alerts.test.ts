import { randomUUID } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { denied } from '../../../src/access/authorizers.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { bodyOf } from '../../../src/features/notifications/deliver.ts'
import { DirectAlerts, type DirectParts } from '../../../src/features/notifications/direct-alerts.ts'
import type { Authorizer } from '../../../src/ports/access.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'
import { aNode, aService, Registry } from '../../state/builders.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { silence, watchOf } from './world.ts'

/** Server s1 of three, whose leader is s2. */
function aServer(fields: object = {}, { hasData = false } = {}) {
  const [log, clock] = [new Registry(), new ManualClock()]
  const names = ['s1', 's2', 's3']
  for (const name of names)
    log.register({ node: aNode({ id: name, name }), service: aService({ id: 'consul', name: 'consul' }) })
  if (hasData) log.write({ type: 'set-metadata', key: 'cluster-id', value: 'c' })
  const gossip = new FakePool(...names.map((name) => serverMember(name, 'dc1', { tags: { notify: 'same' } })))
  const bodies: Record<string, unknown>[] = []
  const world = {
    leader: hasData ? undefined : ('s2' as string | undefined),
    codes: ['no-leader', 'notifications-differ'],
    isReceiverDown: false,
    /** Of each attempt. */
    ids: [] as string[],
    viewer: undefined as Authorizer | undefined,
    log,
    gossip,
    /** The bodies that arrive within this time. */
    async after(seconds: number) {
      for (let at = 0; at < seconds; at++) {
        clock.advance(1_000)
        await setImmediate()
      }
      return bodies.splice(0)
    },
    titles: async (seconds: number) => (await world.after(seconds)).map((body) => body['Title']),
  }
  const registry = {
    state: log.store,
    datacenter: 'dc1',
    nowMs: () => 1_800_000_000_000 + clock.nowMs(),
    newId: randomUUID,
    raft: () => ({ servers: names.map((node) => ({ node, leader: node === world.leader })) }),
    conditions: () => world.codes.map((code) => ({ code, message: 'misses s2, s3' })),
  } as unknown as DirectParts['registry']
  const alerts = new DirectAlerts({
    registry,
    clock,
    log: silentLogger,
    pool: gossip.pool,
    watches: () => [watchOf(fields)],
    authorizerOf: async () => world.viewer,
    async deliver(watch, message, attempt) {
      world.ids.push(message.id)
      if (world.isReceiverDown) throw new Error('connection refused')
      bodies.push(JSON.parse(bodyOf(watch, message, attempt)))
      return 'ok'
    },
  })
  onTestFinished(alerts.start())
  return world
}

const [failure, recovery] = ['[CRITICAL] dc1: no-leader on s1', '[RESOLVED] dc1: no-leader on s1']

test('a server reports 30 s without a leader once, and then its recovery', async () => {
  const world = aServer()
  for (const leader of [undefined, 's2', undefined]) {
    world.leader = leader
    expect(await world.titles(29)).toEqual([])
  }
  expect(await world.after(300)).toMatchObject([
    { Title: failure, Text: expect.stringContaining('misses s2, s3') },
  ])
  world.leader = 's3'
  expect(await world.titles(300)).toEqual([recovery])
})

test.each<[string, object, (world: ReturnType<typeof aServer>) => unknown]>([
  ['its watch wants no conditions', { conditions: false }, () => {}],
  ['it waits for a cluster', {}, (world) => (world.codes = [])],
  ['it is silenced', {}, (world) => world.log.write(silence({ node: 's1' }))],
])('a server without a leader sends nothing if %s', async (_, fields, prepare) => {
  const world = aServer(fields)
  prepare(world)
  world.leader = undefined
  expect(await world.titles(100)).toEqual([])
})

test('a token without operator:read gets no details', async () => {
  const world = Object.assign(aServer(), { leader: undefined, viewer: denied })
  expect(await world.after(40)).toMatchObject([{ Title: failure, Text: expect.not.stringContaining('s2') }])
})

test('both messages wait for a receiver that is down', async () => {
  const world = aServer()
  for (const [leader, title] of [
    [undefined, failure],
    ['s2', recovery],
  ]) {
    Object.assign(world, { leader, isReceiverDown: true })
    await world.after(100)
    world.isReceiverDown = false
    expect(await world.titles(100)).toEqual([title])
  }
})

test('a message keeps its ID for each attempt, and its recovery has another', async () => {
  const world = Object.assign(aServer(), { leader: undefined as string | undefined, isReceiverDown: true })
  await world.after(60)
  world.leader = 's2'
  await world.after(60)
  expect(world.ids.length).toBeGreaterThan(4)
  expect(new Set(world.ids).size).toBe(2)
})

test('Alertmanager is reminded, or it would resolve the alert', async () => {
  const world = Object.assign(aServer({ format: 'alertmanager' }), { leader: undefined })
  expect(await world.after(170)).toHaveLength(3)
  expect(new Set(world.ids).size).toBe(3)
})

test("a later leader resolves each server's key at PagerDuty, and a restarted follower its own keys", async () => {
  const pager = { format: 'pagerduty' }
  const [trigger] = await Object.assign(aServer(pager), { leader: undefined }).after(40)
  const keysAfterRestart = async (leader: string): Promise<unknown[]> => {
    const events = await Object.assign(aServer(pager, { hasData: true }), { leader }).after(100)
    expect(events.filter((event) => event['event_action'] !== 'resolve')).toEqual([])
    return events.map((event) => event['dedup_key'])
  }
  expect(trigger).toMatchObject({ event_action: 'trigger' })
  const differing = aServer(pager)
  differing.gossip.tell('update', serverMember('s2', 'dc1'))
  const [difference] = await differing.after(310)
  expect(await keysAfterRestart('s2')).toEqual([trigger?.['dedup_key'], difference?.['dedup_key']])
  expect(new Set(await keysAfterRestart('s1')).size).toBe(4)
  expect(await Object.assign(aServer({}, { hasData: true }), { leader: 's1' }).after(100)).toEqual([])
})

test('a server reports a leader that lacks its watch', async () => {
  const world = aServer()
  world.gossip.tell('update', serverMember('s2', 'dc1'))
  expect(await world.titles(290)).toEqual([])
  expect(await world.titles(20)).toEqual(['[CRITICAL] dc1: notifications-differ on s1'])
  world.leader = 's3'
  expect(await world.titles(5)).toEqual(['[RESOLVED] dc1: notifications-differ on s1'])
})
