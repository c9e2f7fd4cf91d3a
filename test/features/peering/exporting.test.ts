/** What the leader sends to a peer. */
import { afterEach, expect, test } from 'vitest'
import { exportMessage } from '../../../src/features/peering/core/export-message.ts'
import { openLinks } from '../../../src/features/peering/link/wiring.ts'
import { decode, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import { configEntry } from '../../../src/features/mesh/entries/entry.ts'
import { runSteps } from '../../../src/base/steps.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aNode } from '../../state/builders.ts'
import { exporting, instancesOf, leader, news, register, startLeader } from './export-world.ts'
import { list, subscriptions } from './far-side.ts'
import { asDialer, withoutDialing, type FarEnd } from './world.ts'

afterEach(() => leader.stop())

test('only exported services leave, each when it changes, and a list withdraws them', async () => {
  const far = await exporting(['a', 'consul'])
  expect(await news(far)).toEqual(['[a]', 'a: '])
  register('a', 1, 'passing')
  register('a', 2)
  register('a', 3, undefined, { kind: 'mesh-gateway' })
  register('private', 1)
  expect(await news(far)).toEqual(['a: a-1 passing, a-2'])
  register('a', 1, 'passing', {}, 'a new output')
  expect(await news(far)).toEqual([])
  leader.update({ exports: [] })
  register('a', 1, 'critical')
  expect(await news(far)).toEqual(['[]'])
  leader.update({ exports: ['a'] })
  expect(await news(far)).toEqual(['[a]', 'a: a-1 critical, a-2'])
})

test('* exports later services, and a repeated subscription sends nothing again', async () => {
  const far = await exporting(['*'])
  await news(far)
  register('a', 1)
  expect(await news(far)).toEqual(['[a]', 'a: a-1'])
  await far.send(...subscriptions)
  expect(await news(far)).toEqual([])
})

test("the stream of a deleted peering gets nothing of its successor's", async () => {
  const far = await exporting([])
  register('secret', 1)
  await news(far)
  const { registry } = leader
  // The leader's pass over its links now pauses.
  leader.update({ exports: [] })
  await leader.pass(0)
  registry.apply({ type: 'change-peering', verb: 'delete', name: 'east', id: leader.peering().id })
  leader.accept('east', { exports: ['secret'] })
  expect(await news(far)).toEqual([])
})

test('a service that is withdrawn during a pass does not leave', async () => {
  const far = await exporting([])
  await news(far)
  const { state } = leader.registry
  const instances = state.instances.bind(state)
  state.instances = (name) => {
    if (name === 'a') leader.update({ exports: ['a'] })
    return instances(name)
  }
  leader.update({ exports: ['a', 'b'] })
  expect(await news(far)).toEqual(['[a,b]', 'a: ', '[a]'])
})

test('nothing leaves before a read barrier', async () => {
  const far = await exporting(['a'])
  await news(far)
  const barrier = Promise.withResolvers<void>()
  leader.registry.barrier = barrier.promise
  register('a', 1)
  expect(await news(far)).toEqual([])
  barrier.resolve()
  expect(await news(far)).toEqual(['a: a-1'])
})

test('a peer that does not read gets the newest state when it does, and no backlog', async () => {
  const far = await exporting(['a'], false)
  for (let round = 0; round < 30; round++) {
    register('a', 1, 'passing', { tags: [String(round).repeat(100_000)] })
    await leader.pass()
  }
  register('a', 1, 'critical')
  far.startReading()
  const all = await news(far)
  expect([all.length < 10, all.at(-1)]).toEqual([true, 'a: a-1 critical'])
})

test('an instance leaves with one check and without its virtual IP, and a protected one as passing', async () => {
  startLeader()
  const taggedAddresses = {
    'consul-virtual': { address: '240.0.0.1', port: 80 },
    lan: { address: '10.0.0.1', port: 80 },
  }
  register('a', 1, 'critical', { taggedAddresses }, 'secret output')
  const [own] = leader.registry.state.instances('a').run().value
  const all = [own!, { ...own!, protectedAs: 'warning' as const }]
  const { parts } = await runSteps(exportMessage(all, { datacenter: 'dc1', bytesMax: Infinity }))
  const [plain, kept] = instancesOf(Buffer.concat(parts))
  expect(Object.keys(plain?.Service?.TaggedAddresses ?? {})).toEqual(['lan'])
  expect(plain?.Checks).toEqual([
    {
      Node: own?.node.name,
      CheckID: 'a-1:overall-check',
      Name: 'overall-check',
      Status: 'critical',
      ServiceID: 'a-1',
      ServiceName: 'a',
    },
  ])
  expect(kept?.Checks?.[0]?.Status).toBe('passing')
})

test('a service above the limit sends what fits, healthy instances first', async () => {
  startLeader()
  for (const [at, status] of (['critical', 'warning', 'passing'] as const).entries())
    register('a', at, status)
  const all = leader.registry.state.instances('a').run().value
  const whole = await runSteps(exportMessage(all, { datacenter: 'dc1', bytesMax: Infinity }))
  const bytesMax = Buffer.concat(whole.parts).length - 1
  const { parts, omitted } = await runSteps(exportMessage(all, { datacenter: 'dc1', bytesMax }))
  expect([instancesOf(Buffer.concat(parts)).map(({ Service }) => Service?.ID), omitted]).toEqual([
    ['a-2', 'a-1'],
    1,
  ])
})

test("the entry adds to a peering's own list, but only where it applies", () => {
  startLeader().accept('east', { exports: ['own', 'Both'] })
  const Services = [
    ['both', 'east'],
    ['entry', 'east'],
    ['other', 'west'],
    ['longer', 'east-2'],
  ].map(([Name, Peer]) => ({ Name, Consumers: [{ Peer }] }))
  const put = configEntry.fromJson({ Kind: 'exported-services', Name: 'default', Services })
  leader.registry.apply({ type: 'change-entries', changes: [{ put }], countMax: 10 } as Command)
  const namesWith = (ports: object) =>
    openLinks({ ...leader.ports, ...ports }, leader.hub).peerings.exportsOf('east').names
  const inDev = { registry: { state: leader.registry.state, namespace: 'dev' } }
  expect([{}, { replicator: {} }, inDev].map(namesWith)).toEqual([
    ['Both', 'entry', 'own'],
    ['Both', 'own'],
    ['Both', 'own'],
  ])
})

test('an instance has the worst status of its own checks and of those of its host', async () => {
  const far = await exporting(['a'])
  register('a', 1, 'passing')
  register('a', 2)
  await news(far)
  const seen = []
  for (const status of ['critical', 'warning', 'passing'] as const) {
    const checks = [aCheck({ id: 'serfHealth', status })]
    leader.registry.apply({
      type: 'register',
      node: aNode(),
      skipNodeUpdate: false,
      service: undefined,
      checks,
    })
    seen.push(...(await news(far)))
  }
  expect(seen).toEqual(['critical', 'warning', 'passing'].map((each) => `a: a-1 ${each}, a-2 ${each}`))
})

test('a host that moves is sent with its new address', async () => {
  const far = await exporting(['a'])
  register('a', 1, undefined, { tags: ['v1'], port: 81 })
  await news(far)
  leader.registry.apply({
    type: 'register',
    node: aNode({ address: '10.0.0.2' }),
    skipNodeUpdate: false,
    service: undefined,
    checks: [],
  })
  await leader.pass()
  expect(instancesOf(far.received.at(-1)?.resource?.content?.value as Buffer)).toMatchObject([
    { Node: { Node: 'host-1', Address: '10.0.0.2', Datacenter: 'dc1' }, Service: { Tags: ['v1'], Port: 81 } },
  ])
})

test('a service is sent when it loses an instance, also its last', async () => {
  const far = await exporting(['a'])
  for (const number of [1, 2]) register('a', number)
  await news(far)
  const seen = []
  for (const serviceId of ['a-2', 'a-1']) {
    leader.registry.apply({ type: 'deregister', node: 'host-1', serviceId, checkId: '' } as Command)
    seen.push(...(await news(far)))
  }
  expect(seen).toEqual(['a: a-1', 'a: '])
})

test.each(subscriptions)('nothing leaves before the peer has subscribed to both types: %#', async (first) => {
  startLeader()
    .accept('east', { exports: ['a'] })
    .lead()
  const far = leader.connect()
  const acknowledgements = subscriptions.map(({ request }) => ({ request: { ...request, nonce: '1' } }))
  await far.send(first, ...acknowledgements)
  expect(await news(far)).toEqual([])
  await far.send(...subscriptions)
  expect(await news(far)).toEqual(['[a]', 'a: '])
})

test('each message has a nonce of its own, and is an upsert of its type', async () => {
  const far = await exporting(['a'])
  const upsert = (nonce: string, type: string, id: string) => ({
    nonce,
    type,
    id,
    content: { type },
    operation: 1,
  })
  expect(far.received.flatMap(({ resource }) => resource ?? [])).toMatchObject([
    upsert('1', resourceTypes.list, 'exported-service-list'),
    upsert('2', resourceTypes.service, 'a'),
  ])
})

test('a change of the exports sends only the added services, and any other change of the peering nothing', async () => {
  const far = await exporting(['a'])
  await news(far)
  leader.update({ exports: ['a', 'b'] })
  expect(await news(far)).toEqual(['[a,b]', 'b: '])
  leader.update({ sharedNames: ['c'] })
  expect(await news(far)).toEqual([])
})

test('a service that changes while it waits, and is then withdrawn, does not leave', async () => {
  const far = await exporting(['a', 'b'])
  await news(far)
  const release = leader.holdBarriers()
  register('a', 1)
  register('b', 1)
  leader.update({ exports: ['b'] })
  release()
  expect(await news(far)).toEqual(['[b]', 'b: b-1'])
})

test('a full stream holds back the further services of a pass, which then leave as they are by that time', async () => {
  startLeader()
    .accept('east', { exports: ['a', 'b'] })
    .lead()
  register('a', 1, undefined, { tags: ['x'.repeat(300_000)] })
  const far = leader.connect({ reads: false })
  await far.send(...subscriptions)
  register('b', 1)
  far.startReading()
  expect(await news(far)).toEqual(['[a,b]', 'a: a-1', 'b: b-1'])
})

test('an idle exporter asks for no barrier, and one whose stream has ended watches nothing', async () => {
  const far = await exporting(['a'])
  const { barriers, state } = leader.registry
  expect(new Set(barriers.splice(0))).toEqual(new Set(['default']))
  await far.stayFor(20_000)
  expect(barriers).toEqual([])
  const watching = new Set<object>()
  const watch = state.watch.bind(state)
  state.watch = (topics, run) => {
    const unwatch = watch(topics, () => (watching.delete(entry), run()))
    const entry = {}
    watching.add(entry)
    return () => (watching.delete(entry), unwatch())
  }
  await far.hangUp()
  await leader.pass(500, 100)
  const withoutStream = watching.size
  const next = leader.connect()
  await next.send(...subscriptions)
  leader.update({ exports: ['a', 'b'] })
  await next.hangUp()
  await leader.pass(500, 100)
  expect(watching.size).toBe(withoutStream)
})

test.each<[string, (nonce: string) => object, (() => void)?]>([
  ['an acknowledgement', (nonce) => ({ nonce })],
  ['a rejection with an unknown nonce', () => ({ nonce: '99', error: { text: 'no' } })],
  ['a rejection of an older message', (nonce) => ({ nonce, error: { text: 'no' } }), () => register('a', 1)],
  [
    'a rejection of a withdrawn service',
    (nonce) => ({ nonce, error: {} }),
    () => leader.update({ exports: [] }),
  ],
])('%s is no problem', async (_, answer, meanwhile) => {
  const far = await exporting(['a'])
  const { nonce = '' } = far.received.at(-1)?.resource ?? {}
  meanwhile?.()
  await far.send(list())
  await far.send({ request: { type: resourceTypes.service, ...answer(nonce) } })
  expect(leader.conditions()).toEqual({})
})

test('a service above 8 MiB leaves in part, and is reported', async () => {
  const far = await exporting(['a'])
  await far.send(list())
  await news(far)
  for (const number of [1, 2]) register('a', number, undefined, { tags: ['x'.repeat(4 * 2 ** 20 - 2_000)] })
  expect(await news(far)).toEqual(['a: a-1'])
  expect(leader.conditions()['peering-incomplete']).toContain('export of a: 1 instance left out')
})

const subscriptionToAddresses = { request: { type: resourceTypes.addresses } }
const addressesAt = ({ received }: FarEnd) =>
  received.flatMap(({ resource }) =>
    resource?.type === resourceTypes.addresses
      ? [decode('Names', resource.content?.value as Buffer).names]
      : [],
  )

test('an acceptor sends a subscriber its addresses when they change, but never an empty list', async () => {
  const far = await exporting([])
  await leader.pass(6_000)
  expect(addressesAt(far)).toEqual([])
  await far.send(subscriptionToAddresses)
  const view = leader.registry.raft()
  for (const hosts of [['127.0.0.1'], [], ['10.0.0.1', '10.0.0.2']]) {
    const servers = hosts.map((host) => ({ ...view.servers[0]!, address: `${host}:8300` }))
    leader.registry.raft = () => ({ ...view, servers })
    await leader.pass(6_000)
  }
  expect(addressesAt(far)).toEqual([['127.0.0.1:8303'], ['10.0.0.1:8303', '10.0.0.2:8303']])
})

test('a dialer sends no addresses', async () => {
  startLeader(withoutDialing).accept('east', asDialer).lead()
  const far = leader.connect()
  await far.send(subscriptionToAddresses)
  expect(addressesAt(far)).toEqual([])
})

test('a change of one instance among several is sent', async () => {
  const far = await exporting(['a'])
  for (const number of [1, 2]) register('a', number, 'passing')
  await news(far)
  register('a', 2, 'critical')
  expect(await news(far)).toEqual(['a: a-1 passing, a-2 critical'])
})

test('a withdrawn service wakes the exporter no longer', async () => {
  const far = await exporting(['a', 'b'])
  leader.update({ exports: ['b'] })
  await news(far)
  leader.registry.barriers.length = 0
  register('a', 1)
  expect([await news(far), leader.registry.barriers]).toEqual([[], []])
})

test('an export whose barrier has failed is tried again', async () => {
  const far = await exporting(['a'])
  await news(far)
  const { registry } = leader
  const readBarrier = registry.readBarrier.bind(registry)
  registry.readBarrier = () => Promise.reject(new Error('no quorum'))
  register('a', 1)
  expect(await news(far)).toEqual([])
  registry.readBarrier = readBarrier
  await leader.pass(1_000)
  expect(await news(far)).toEqual(['a: a-1'])
})

test('an exporter whose stream ends during its barrier reads nothing more', async () => {
  startLeader()
    .accept('east', { exports: ['a'] })
    .lead()
  const release = leader.holdBarriers()
  const far = leader.connect()
  await far.send(...subscriptions)
  await far.hangUp()
  release()
  await leader.pass()
  expect(leader.link().lastMs('send')).toBeUndefined()
})

test('after a costly pass, the changes of a while leave together', async () => {
  const far = await exporting(['a'])
  await news(far)
  const { state } = leader.registry
  const instances = state.instances.bind(state)
  state.instances = (name) => (leader.clock.advance(100), instances(name))
  const seen = []
  for (const number of [1, 2, 3]) {
    register('a', number)
    seen.push(...(await news(far)))
  }
  await leader.pass(1_000)
  expect([...seen, ...(await news(far))]).toEqual(['a: a-1', 'a: a-1, a-2, a-3'])
})
