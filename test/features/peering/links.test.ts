/** States, timers and conditions of a peering. */
import { afterEach, expect, test } from 'vitest'
import { explainFailures } from '../../../src/features/peering/core/remedies.ts'
import {
  errorOf,
  leaderHintIn,
  notLeader,
  PeerError,
  statusOf,
} from '../../../src/features/peering/protocol/peer-error.ts'
import { fateOfPair } from '../../../src/features/peering/link/pairs.ts'
import { hasImports, type Peering } from '../../../src/features/peering/state/peerings.ts'
import { creation } from '../../namespaces/log.ts'
import { aNode, aService } from '../../state/builders.ts'
import { instance, instances, list, service } from './far-side.ts'
import { Leader } from './world.ts'

let leader: Leader
afterEach(() => leader?.stop())

async function active(patch = {}) {
  leader = new Leader().accept('east', patch).lead()
  const far = leader.connect()
  await far.send(list('a'), service('a', [instance('a', 1)]))
  return far
}

const codes = () => Object.keys(leader.conditions())

test('without peerings, a leader has no timer and writes nothing', async () => {
  leader = new Leader().lead()
  const { index } = leader.registry
  await leader.pass()
  expect([leader.clock.pending, leader.registry.index]).toEqual([0, index])
})

test('an unused token pages nobody', async () => {
  leader = new Leader().accept().lead()
  await leader.pass(70_000)
  expect([leader.peering().state, codes()]).toEqual(['PENDING', []])
})

test('a silent stream ends after 40 s, is down a minute later, and keeps its imports', async () => {
  const far = await active()
  await leader.pass(39_000)
  expect([leader.peering().state, far.received.filter(({ heartbeat }) => heartbeat).length]).toEqual([
    'ACTIVE',
    2,
  ])
  await leader.pass(58_000)
  expect([leader.peering().state, codes()]).toEqual(['FAILING', []])
  await leader.pass(6_000)
  expect([codes(), leader.rows()]).toEqual([['peering-down'], ['a-1']])
})

test('neither short streams nor elections reset the timer; a lasting stream does', async () => {
  await (await active()).hangUp()
  for (let round = 0; round < 4; round++) {
    leader.lead()
    const short = leader.connect()
    await short.send(list('a'), service('a', []))
    await short.stayFor(20_000)
    await short.hangUp()
  }
  const far = leader.connect()
  await far.send(list('a'), service('a', []))
  await far.stayFor(50_000)
  expect([leader.peering().state, codes()]).toEqual(['ACTIVE', ['peering-down']])
  await far.stayFor(14_000)
  expect([codes(), leader.peering().downSinceMs]).toEqual([[], 0])
})

test.each([
  ['its list', [], 'has not yet delivered'],
  ['a listed service', [list('a', 'b'), service('a', [])], 'has not sent b'],
])('a peer that sends heartbeats but withholds %s is down', async (_, frames, text) => {
  leader = new Leader().accept().lead()
  const far = leader.connect()
  await far.send(...frames)
  await far.stayFor(130_000)
  expect(leader.conditions()).toEqual({ 'peering-down': expect.stringContaining(text) })
})

test("the peer's deletion terminates the peering at once, and its rows and secrets go", async () => {
  const far = await active()
  await far.send(service('a', instances('a', 1, 250)))
  await far.send({ terminated: {} })
  await leader.pass()
  expect(leader.peering()).toMatchObject({ state: 'TERMINATED', privateKey: '', activeHash: '' })
  expect([codes(), leader.rows(), hasImports(leader.peering())]).toEqual([['peering-down'], [], false])
})

test('a token that was issued just before that deletion stays valid', async () => {
  const far = await active({ tokenHash: 'new' })
  await far.send({ terminated: {} })
  await leader.pass()
  expect(leader.peering()).toMatchObject({
    state: 'TERMINATED',
    privateKey: 'key',
    tokenHash: 'new',
    activeHash: '',
  })
})

test('our deletion tells the peer, but the end of our leadership does not', async () => {
  const first = await active()
  leader.lead()
  const second = leader.connect()
  await second.send(list('a'))
  const { name, id } = leader.peering()
  leader.registry.apply({ type: 'change-peering', verb: 'delete', name, id })
  await leader.pass(200)
  const wasTold = [first, second].map(({ received }) => received.some(({ terminated }) => terminated))
  expect([wasTold, first.status?.code, leader.rows()]).toEqual([[false, true], 9, []])
})

test('a new peering of the same name never shows the rows of its predecessor', async () => {
  await active()
  leader.stop()
  const { name, id } = leader.peering()
  leader.registry.apply({ type: 'change-peering', verb: 'delete', name, id })
  leader.accept().lead()
  expect([leader.rows(), hasImports(leader.peering())]).toEqual([['a-1'], false])
  await leader.connect().send(list('a'))
  expect([leader.rows(), hasImports(leader.peering())]).toEqual([[], true])
})

test('a shared name is reported when it has had no usable import for a minute, also by the next leader', async () => {
  const far = await active({ sharedNames: ['a'] })
  await far.send(service('a', [instance('a', 1, { status: 'critical' })]))
  await far.stayFor(55_000)
  expect(codes()).toEqual([])
  await far.stayFor(10_000)
  await leader.lead().pass(3_000)
  expect(codes()).toEqual(['shared-name-empty'])
  await leader.connect().send(list('a'), service('a', [instance('a', 1, { status: 'warning' })]))
  await leader.pass(3_000)
  expect(codes()).toEqual([])
})

test('a shared name is reported while it hides local instances', async () => {
  await active({ sharedNames: ['a'] })
  const service = aService({ id: 'a', name: 'A' })
  leader.registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks: [] })
  expect(leader.conditions()['shared-name-conflict']).toContain('the local instances of a get no traffic')
})

test.each([
  [new PeerError('closed-port', 'cannot connect'), /the port is closed/],
  [errorOf({ code: 7, text: 'no' }), /used, expired or replaced.*generate-token/],
  [errorOf({ code: 5, text: '' }), /has deleted this peering/],
  [new PeerError('certificate', 'its certificate is wrong'), /another server or a proxy/],
  [errorOf({ code: 8, text: 'too much' }), /too much; export fewer/],
])('a failed link names its cause and remedy: %s', (error, text) => {
  const failures = new Map([
    ['a:1', new PeerError('unreachable', 'no answer')],
    ['b:1', error],
  ])
  expect(explainFailures(failures)).toMatch(new RegExp(`^b:1: .*${text.source}`))
})

test("a follower's refusal names the leader for the dialer", () => {
  const hints = ['[::1]:8303', undefined].map((address) =>
    leaderHintIn(errorOf(statusOf(notLeader(address)))),
  )
  expect(hints).toEqual(['[::1]:8303', undefined])
})

test.each([
  ['its other half exists', [{ peerId: 'own' }], [], 'keep'],
  ['its other half is deleted', [], [], 'terminate'],
  ['the other namespace is deleted', undefined, [], 'delete'],
  ['the other namespace is deleted, but it has shared names', undefined, ['a'], 'orphan'],
])('the fate of a half if %s', (_, others, sharedNames, fate) => {
  const other = new Leader()
  for (const patch of others ?? []) other.accept('east', patch)
  const namespaces = {
    ...other.registry.namespaces,
    others: () => new Map(others && [['dev', other.registry]]),
  }
  const own = { ...new Leader().accept().peering(), id: 'own', pairedNamespace: 'dev', sharedNames }
  expect(fateOfPair(namespaces, own)).toBe(fate)
})

test('a half that outlives the other namespace keeps its shared names, but not its exports', async () => {
  const lists = { sharedNames: ['api'], exports: ['vault'] }
  leader = new Leader().accept('ns-dev', { state: 'ACTIVE', pairedNamespace: 'dev', ...lists }).lead()
  await leader.pass()
  expect(leader.peering('ns-dev')).toMatchObject({ state: 'TERMINATED', sharedNames: ['api'], exports: [] })
})

test('a half stays, as terminated, if only its other half is deleted', () => {
  const own = new Leader()
  own.registry.apply(creation('dev'))
  own.accept('east', { pairedNamespace: 'dev' })
  const namespaces = { ...own.registry.namespaces, others: () => new Map([['dev', new Leader().registry]]) }
  expect(fateOfPair(namespaces, own.peering())).toBe('terminate')
})

test('a namespace that is created again before the leader looks is not the other half', () => {
  const { registry, namespace } = new Leader().accept('east', { pairedNamespace: 'dev' })
  registry.apply(creation('dev'))
  const namespaces = { ...registry.namespaces, others: () => new Map([['dev', new Leader().registry]]) }
  expect(fateOfPair(namespaces, namespace.peerings.get('east') as Peering)).toBe('delete')
})
