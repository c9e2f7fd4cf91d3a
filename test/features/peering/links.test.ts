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
import { fateOfPair, pairedNamespaceOf } from '../../../src/features/peering/link/pairs.ts'
import { hasImports, type Peering } from '../../../src/features/peering/state/peerings.ts'
import { creation } from '../../namespaces/log.ts'
import { aNode, aService } from '../../state/builders.ts'
import { instance, instances, list, service } from './far-side.ts'
import { asDialer, Leader, withoutDialing, type FarEnd } from './world.ts'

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

/** A stream that brings everything, and then a break of 3 s. */
async function streamFor(ms: number): Promise<void> {
  const far = leader.connect()
  await far.send(list('a'), service('a', []))
  await far.stayFor(ms)
  await far.hangUp()
  await leader.pass(3_000)
}

test('short breaks by our own elections never add up', async () => {
  leader = new Leader().accept()
  for (let count = 0; count < 12; count++) {
    leader.lead()
    await streamFor(20_000)
  }
  expect(codes()).toEqual([])
})

test('a lasting stream excuses the next five short breaks again', async () => {
  leader = new Leader().accept().lead()
  for (const seconds of [61, 40, 40, 40, 40, 61, 40, 40, 40, 40, 40]) await streamFor(seconds * 1_000)
  expect(codes()).toEqual([])
})

test('a link that keeps breaking is down, also for the next leader, until a stream has lasted', async () => {
  leader = new Leader().accept().lead()
  for (let count = 0; count < 8; count++) await streamFor(20_000)
  leader.lead()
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

test.each<[string, (far: FarEnd) => Promise<void>]>([
  ['the peer ends it', (far) => far.hangUp()],
  ['the peer is silent', () => leader.pass(40_000)],
  ['five minutes have passed', (far) => far.stayFor(20_000)],
])('after a deletion, the call stays open for a busy peer, until %s', async (_, end) => {
  const far = await active()
  leader.delete()
  await far.stayFor(280_000)
  await far.send(service('a', [instance('a', 7)]))
  expect([far.received.at(-1), far.status, leader.rows()]).toEqual([{ terminated: {} }, undefined, []])
  await end(far)
  expect([far.status?.code, leader.clock.pending]).toEqual([9, 0])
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
  const mixed = [instance('a', 1, { status: 'warning' }), instance('a', 2, { status: 'critical' })]
  await leader.connect().send(list('a'), service('a', mixed))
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

test('such a half names the deleted namespace, and is not written again', async () => {
  const half = { state: 'ACTIVE', pairedNamespace: 'dev', sharedNames: ['api'], tokenHash: '' } as const
  leader = new Leader().accept('east', half).lead()
  await leader.pass()
  const orphan = leader.peering()
  expect(orphan).toMatchObject({ state: 'TERMINATED', pairedNamespace: 'dev' })
  expect(leader.namespace.diagnosis.causeOf(orphan)).toMatch(/^the namespace dev was deleted; /)
  await leader.pass(1_000)
  expect(leader.peering()).toBe(orphan)
})

test('it forgets that namespace if an open token may bring another peer', async () => {
  const half = { state: 'ACTIVE', pairedNamespace: 'dev', sharedNames: ['api'], tokenHash: 'open' } as const
  leader = new Leader().accept('east', half).lead()
  await leader.pass()
  expect(leader.peering()).toMatchObject({ state: 'TERMINATED', pairedNamespace: '', tokenHash: 'open' })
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

test('a stream is active only once the peer has answered, and each state keeps its date', async () => {
  leader = new Leader(withoutDialing)
    .accept('east', { ...asDialer, state: 'ESTABLISHING', stateSinceMs: 5 })
    .lead()
  const far = leader.connect()
  await leader.pass(3_000)
  expect(leader.peering()).toMatchObject({ state: 'ESTABLISHING', stateSinceMs: 5 })
  await leader.pass(100)
  const stateSinceMs = leader.registry.nowMs()
  await far.send(list())
  await far.stayFor(10_000)
  expect(leader.peering()).toMatchObject({ state: 'ACTIVE', stateSinceMs })
  await far.hangUp()
  expect(leader.peering().state).toBe('FAILING')
})

test('a dialer that never gets a stream is down after a minute', async () => {
  leader = new Leader(withoutDialing).accept('east', { ...asDialer, state: 'ESTABLISHING' }).lead()
  await leader.pass(58_000)
  expect(codes()).toEqual([])
  await leader.pass(6_000)
  expect(codes()).toEqual(['peering-down'])
})

test('a working link writes nothing', async () => {
  const far = await active()
  const { index } = leader.registry
  await far.stayFor(70_000)
  expect(leader.registry.index).toBe(index)
})

test.each([
  [{ exports: ['a'], tokenHash: 'new', pendingHash: 'new' }, undefined],
  [{ activeHash: 'new' }, 'this server no longer holds the stream'],
  [asDialer, 'this server no longer holds the stream'],
])('after the change %j, the stream ends with: %s', async (patch, text) => {
  const far = await active()
  const link = leader.link()
  leader.update(patch)
  await leader.pass()
  expect([far.status?.text, link.life.cancelled]).toEqual([text, text !== undefined])
  expect(far.received.filter(({ terminated }) => terminated)).toEqual([])
})

test('a former leader has no links, no conditions and no timers', async () => {
  await active({ isDown: true })
  leader.stop()
  await leader.pass()
  const { links, clock } = leader
  const found = [links.linkOf(leader.peering()), links.openLink(leader.peering())]
  expect([links.isLeading, found, codes(), clock.pending]).toEqual([false, [undefined, undefined], [], 0])
})

test('the deletion of a namespace, which stops its tasks, tells its peers', async () => {
  const far = await active()
  Object.assign(leader.registry, { namespace: 'gone' })
  leader.stop()
  await leader.pass()
  expect(far.received.at(-1)).toEqual({ terminated: {} })
})

test('a deleted peering loses its link', async () => {
  await active()
  const peering = leader.peering()
  leader.delete()
  await leader.pass()
  expect(leader.links.linkOf(peering)).toBeUndefined()
})

test('a state that was decided for an older record is not stored', async () => {
  const far = await active()
  const release = leader.holdWrites()
  await far.send({ terminated: {} })
  leader.update({ tokenHash: 'new' })
  release()
  await leader.pass(200, 50)
  expect(leader.peering()).toMatchObject({ state: 'TERMINATED', tokenHash: 'new', privateKey: 'key' })
})

test.each([
  [{ pendingHash: 'new' }, { pendingHash: 'new', privateKey: 'key', activeHash: '' }],
  [asDialer, { streamSecret: '', peerId: '' }],
])('a terminated peering with %j keeps only what its new token needs', async (patch, expected) => {
  leader = new Leader(withoutDialing).accept('east', patch).lead()
  await leader.connect().send(list('a'), { terminated: {} })
  await leader.pass(3_000)
  expect(leader.peering()).toMatchObject({ ...expected, state: 'TERMINATED', awaited: [], isDown: true })
})

test('each usable moment restarts the timer of a shared name', async () => {
  const far = await active({ sharedNames: ['a'] })
  for (const all of [[], [instance('a', 1)], []]) {
    await far.send(service('a', all))
    await far.stayFor(40_000)
    expect(codes()).toEqual([])
  }
})

test('two halves find each other by their secret, and a copy with the same IDs is no half', async () => {
  leader = new Leader(withoutDialing)
  leader.accept('east', { activeHash: leader.registry.hashOf(asDialer.streamSecret) }).lead()
  const dev = new Leader().accept('copy', { ...asDialer, streamSecret: 'other', peerId: leader.peering().id })
  const { namespaces } = leader.ports
  namespaces.others = () => new Map([['dev', dev.registry]])
  expect(pairedNamespaceOf(namespaces, leader.peering())).toBe('')
  dev.accept('half', { ...asDialer, peerId: leader.peering().id })
  expect(pairedNamespaceOf(namespaces, dev.peering('half'))).toBe('default')
  await leader.pass(3_000)
  expect(leader.peering().pairedNamespace).toBe('')
  await leader.connect().send(list())
  await leader.lead().pass(3_000)
  expect(leader.peering()).toMatchObject({ state: 'FAILING', pairedNamespace: 'dev' })
  dev.delete('half')
  dev.delete('copy')
  await leader.pass(3_000)
  expect(leader.peering().state).toBe('TERMINATED')
})

test('a half without shared names is deleted with the other namespace', async () => {
  leader = new Leader().accept('east', { pairedNamespace: 'dev' }).lead()
  await leader.pass()
  expect(leader.peering()).toBeUndefined()
})

test.each<[Partial<Peering>, string | undefined, string | undefined]>([
  [{ state: 'PENDING' }, undefined, undefined],
  [{ state: 'ACTIVE' }, 'old', undefined],
  [{ state: 'TERMINATED' }, 'old', 'the peer has deleted the peering'],
  [{ privateKey: '' }, undefined, 'it was restored from a backup'],
  [{}, undefined, 'east has not dialed this leader'],
  [{}, 'the last error', 'the last error'],
  [asDialer, undefined, undefined],
  [asDialer, 'the last error', 'the last error'],
])('a peering with %j and the error %s has the cause: %s', (patch, lastError, cause) => {
  leader = new Leader()
    .withoutOwnAddress()
    .accept('east', { state: 'FAILING', ...patch })
    .lead()
  leader.link().noteFailure(lastError)
  expect(leader.namespace.diagnosis.causeOf(leader.peering())).toEqual(
    cause && expect.stringContaining(cause),
  )
})

test('only the leader gives a cause, and says so if peering is disabled on it', () => {
  leader = new Leader(withoutDialing).accept('east', { state: 'FAILING' })
  const cause = () => leader.namespace.diagnosis.causeOf(leader.peering())
  expect(cause()).toBeUndefined()
  leader.lead()
  expect(cause()).toContain('peering.enabled is false')
})

test.each([
  ['TERMINATED', 'the peer east has no imports: the peer has deleted'],
  ['PENDING', 'the peer east has not used its new token'],
  [
    'FAILING',
    'has had no lasting stream since 1970-01-01T00:00:07Z, and its imports keep their last health: east',
  ],
] as const)('peering-down explains the state %s', (state, text) => {
  leader = new Leader().accept('east', { state, isDown: true, downSinceMs: 7_500 }).lead()
  expect(leader.namespace.diagnosis.conditions()).toEqual([
    { code: 'peering-down', peer: 'east', message: expect.stringContaining(text) },
  ])
})

test('a condition names five items, and counts the others', () => {
  leader = new Leader().accept('east', { emptyNames: ['a', 'b', 'c', 'd', 'e', 'f', 'g'] }).lead()
  expect(leader.conditions()['shared-name-empty']).toContain('of a, b, c, d, e, and 2 more;')
})

test('the problems of a stream stand until the next one has brought every service', async () => {
  const first = await active()
  await first.send(service('a', [instance('other', 1)]))
  const second = leader.connect()
  await second.send(list('a'))
  expect(codes()).toEqual(['peering-incomplete'])
  await second.send(service('a', []))
  expect(codes()).toEqual([])
})

test('the sweep deletes the rows of a former peer in small entries, and no others', async () => {
  const far = await active()
  await far.send(service('a', instances('a', 1, 250)))
  await leader
    .accept('west')
    .connect({ name: 'west' })
    .send(list('b'), service('b', [instance('b', 1)]))
  leader.delete()
  const { index } = leader.registry
  await leader.pass()
  expect([leader.rows(), leader.registry.index - index]).toEqual([['b-1'], 3])
})

test('each change of the state is logged once it is stored, also after a failed write', async () => {
  const far = await active()
  const write = leader.registry.write.bind(leader.registry)
  leader.registry.write = () => Promise.reject(new Error('no quorum'))
  await far.hangUp()
  leader.registry.write = write
  await leader.pass(70_000)
  expect(leader.logged.flatMap(([, , { state }]) => state ?? [])).toEqual(['ACTIVE', 'FAILING'])
})

test.each<[string, () => unknown]>([
  ['in the next minute', () => leader.pass(62_000)],
  ['when the leadership ends', () => leader.stop()],
])(
  'a flapping peer causes twelve lines a minute about its state, and the last is logged %s',
  async (_, happen) => {
    await (await active()).hangUp()
    for (let count = 0; count < 20; count++) {
      const far = leader.connect()
      await far.send(list())
      await far.hangUp()
    }
    expect(leader.logged.splice(0).filter(([, , { state }]) => state)).toHaveLength(12)
    await happen()
    expect(leader.logged).toEqual([
      ['info', 'the state of a peering has changed', { peer: 'east', state: 'FAILING', omittedLines: 59 }],
    ])
  },
)
