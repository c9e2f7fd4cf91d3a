/** What the leader does with the instances of a node that returns from a failure. */
import { expect, test } from 'vitest'
import { decodeConfirmation, encodeConfirmation } from '../../../src/agent/membership/confirmation.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import { CatalogReconciler } from '../../../src/server/leader/reconcile.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aNode, anAutopilot, aService, Registry } from '../../state/builders.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../fake-pool.ts'

const node = aNode({ id: 'id', name: 'a', address: 'a-host' })

/** The node has failed with a passing `web`, and `db` without checks. */
function failedNode(tags: PoolMember['tags'] = { proconsul: '0.6.0' }) {
  const member = { ...serverMember('a', 'dc1'), tags: { role: 'node', id: 'id', ...tags } }
  const [pool, clock, log] = [
    new FakePool(serverMember('s', 'dc1'), member),
    new ManualClock(),
    new Registry(),
  ]
  const commands: Command[] = []
  log.write({ type: 'raise-format-level', level: 5 })
  for (const key of ['cluster-id', 'mesh-root'] as const) log.write({ type: 'set-metadata', key, value: 'x' })
  log.register({ node, service: aService({ id: 'db', name: 'db' }), checks: [] })
  const checks = [aCheck({ id: 'serfHealth', status: 'critical' }), aCheck({ id: 'alive', serviceId: 'web' })]
  log.register({ node, service: aService({ id: 'web', name: 'web' }), checks })
  const write = async (command: Command) => {
    commands.push(command)
    return { result: log.write(command), index: log.index }
  }
  const lead = (): CatalogReconciler =>
    new CatalogReconciler({
      raft: { status: () => expect.unreachable() },
      registry: { state: log.store, write, foreignChanges: new Listeners() },
      autopilot: { settings: anAutopilot() },
      pool: pool.pool,
      clock,
      log: silentLogger,
    } as ConstructorParameters<typeof CatalogReconciler>[0])
  let reconciler = lead()
  return {
    pool,
    log,
    commands,
    answer(registered: string[], healthy: string[], isNew = true): void {
      pool.answers.set(
        'a',
        encodeConfirmation({ isNew, registered: new Set(registered), healthy: new Set(healthy) }),
      )
    },
    elect: (): void => void (reconciler = lead()),
    leave: (): void => pool.tell('leave', { ...member, status: 'left' }),
    /** The instances that get traffic after so many seconds. */
    async offeredAfter(seconds: number): Promise<string[]> {
      for (let second = 0; second < seconds; second++) {
        await reconciler.run({ isFull: true, isStarting: () => false, isStopped: () => false })
        await new Promise((resume) => setImmediate(resume))
        clock.advance(1_000)
      }
      return ['db', 'web'].filter((name) =>
        log.store
          .instances(name)
          .run()
          .value.some((each) => each.checks.every(({ status }) => status === 'passing')),
      )
    },
  }
}

const servicesOf = ({ store }: Registry): string[] =>
  store
    .node('a')
    .run()
    .value?.services.map(({ id }) => id) ?? []

test('confirmed instances return with their node, in one write', async () => {
  const world = failedNode()
  world.answer(['db', 'web'], ['db', 'web'])
  expect(await world.offeredAfter(2)).toEqual(['db', 'web'])
  expect(world.commands.filter((each) => JSON.stringify(each).includes('"a"'))).toHaveLength(1)
  await world.offeredAfter(5)
  world.pool.orders.length = 0
  await world.offeredAfter(30)
  expect(world.pool.orders).toEqual([])
})

test('an unconfirmed instance stays failed, also under the next leader, until it is confirmed', async () => {
  const world = failedNode()
  world.answer(['db', 'web'], ['db'])
  expect(await world.offeredAfter(5)).toEqual(['db'])
  world.elect()
  expect(await world.offeredAfter(5)).toEqual(['db'])
  world.answer(['db', 'web'], ['db', 'web'])
  expect(await world.offeredAfter(5)).toEqual(['db', 'web'])
})

test('the mark goes when the catalog has a failing result', async () => {
  const world = failedNode()
  world.answer(['db', 'web'], ['db'])
  await world.offeredAfter(3)
  expect(world.log.store.catalog.check('a', '_unconfirmed:web')).toBeDefined()
  world.log.register({ node, checks: [aCheck({ id: 'alive', serviceId: 'web', status: 'critical' })] })
  await world.offeredAfter(3)
  expect(world.log.store.catalog.check('a', '_unconfirmed:web')).toBeUndefined()
})

test('what a new process lacks is removed before its node passes', async () => {
  const world = failedNode()
  world.answer(['db'], ['db'])
  expect(await world.offeredAfter(2)).toEqual(['db'])
  expect(servicesOf(world.log)).toEqual(['db'])
  expect(world.commands.slice(-2).map(({ type }) => type)).toEqual(['deregister', 'register'])
})

test('after a network cut, the same process keeps what others have registered on its node', async () => {
  const world = failedNode()
  world.answer(['db'], ['db'], false)
  expect(await world.offeredAfter(2)).toEqual(['db', 'web'])
})

test('an agent with another node ID is a new process, however long it has run', async () => {
  const world = failedNode({ proconsul: '0.6.0', id: 'other' })
  world.answer([], [], false)
  await world.offeredAfter(2)
  expect(servicesOf(world.log)).toEqual([])
})

test('the instances of an agent of Consul return at once', async () => {
  const world = failedNode({})
  expect(await world.offeredAfter(1)).toEqual(['db', 'web'])
  expect(world.pool.orders).toEqual([])
})

test('an agent that never answers gets its traffic after three questions', async () => {
  const world = failedNode()
  world.pool.silent.add('a')
  expect(await world.offeredAfter(2)).toEqual([])
  expect(await world.offeredAfter(3)).toEqual(['db', 'web'])
})

test('no node waits longer than 15 s, however many return at once', async () => {
  const world = failedNode()
  const names = Array.from({ length: 400 }, (_, at) => `ip-10-0-0-${at}.eu-central-1.compute.internal`)
  for (const name of names) {
    const checks = [aCheck({ id: 'serfHealth', status: 'critical' })]
    world.log.register({ node: aNode({ id: name, name }), service: aService({ id: 'x', name: 'x' }), checks })
    world.pool.members.push({
      ...serverMember(name, 'dc1'),
      tags: { role: 'node', id: name, proconsul: '0.6.0' },
    })
  }
  await world.offeredAfter(16)
  const isFailed = (name: string): boolean =>
    world.log.store.catalog.check(name, 'serfHealth')?.status === 'critical'
  expect(names.filter(isFailed).length).toBe(0)
})

test.each([
  [10, 'deregister-with-cause'],
  [80, 'deregister'],
])('a leave %i s after the return is written as %s', async (seconds, type) => {
  const world = failedNode()
  world.answer(['db', 'web'], ['db', 'web'])
  await world.offeredAfter(seconds)
  world.leave()
  await world.offeredAfter(1)
  expect(world.commands.at(-1)?.type).toBe(type)
})

test('an answer about 1,000 instances confirms few by mistake', () => {
  const ids = Array.from({ length: 1_000 }, (_, at) => `web-${at}`)
  const confirmation = { isNew: true, registered: new Set(ids), healthy: new Set(ids.slice(0, 700)) }
  const decoded = decodeConfirmation(encodeConfirmation(confirmation))
  expect(ids.slice(700).filter((id) => decoded?.healthy.has(id)).length).toBeLessThan(18)
})

test('an answer about thousands of instances fits into a packet, and omits none', () => {
  const ids = new Set(Array.from({ length: 3_000 }, (_, at) => `web-${at}`))
  const payload = encodeConfirmation({ isNew: true, registered: ids, healthy: ids })
  const decoded = decodeConfirmation(payload)
  expect(payload.length).toBeLessThan(1_000)
  expect([...ids].every((id) => decoded?.registered.has(id) && decoded.healthy.has(id))).toBe(true)
})
