/** Which addresses a dialer tries, when, and what it reports. */
import { expect, onTestFinished, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { Dialer } from '../../../src/features/peering/link/dialer.ts'
import { Session } from '../../../src/features/peering/link/session.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { encode, methods, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import { notLeader, PeerError } from '../../../src/features/peering/protocol/peer-error.ts'
import type { PeeringPatch } from '../../../src/features/peering/state/peerings.ts'
import { roleOf, type DialerRole } from '../../../src/features/peering/state/peerings.ts'
import type { CallTarget } from '../../../src/features/peering/transport/transport.ts'
import { list, resource } from './far-side.ts'
import { asDialer, Leader, withoutDialing, type FarEnd } from './world.ts'

/** A promise delays the connection. Addresses without an answer have a closed port. */
type Answer = PeerError | 'accepts' | Promise<unknown>

async function dialing(
  patch: PeeringPatch,
  answers: Record<string, Answer> = {},
  leader = new Leader(withoutDialing),
) {
  leader.accept('east', { ...asDialer, serverName: 'far.name', roots: ['root'], ...patch }).lead()
  onTestFinished(() => leader.stop())
  const { registry, clock, hub, namespace } = leader
  const link = leader.link()
  const attempts: { address: string; atMs: number; target: CallTarget }[] = []
  const ends: FarEnd[] = []
  const running = new Dialer({
    link,
    role: roleOf(leader.peering()) as DialerRole,
    registry,
    clock,
    leaderAddresses: () => hub.leaderAddresses(),
    newStream: (channel, address) => new Session({ link, channel, address }, namespace.sessionPorts),
    async lookup(host) {
      if (host === 'all') return ['10.9.0.1', 'fd00::2', '10.9.0.3']
      if (host === 'one') return ['10.9.0.9']
      throw new Error('ENOTFOUND')
    },
    async connect(target, { address }) {
      attempts.push({ address, atMs: clock.nowMs(), target })
      const answer = await (answers[address] ?? new PeerError('closed-port', 'cannot connect'))
      if (answer instanceof PeerError) throw answer
      const { call, far } = leader.newCall()
      far.startReading()
      ends.push(far)
      return new Channel(call)
    },
  }).run()
  await leader.pass(0)
  return {
    leader,
    link,
    attempts,
    running,
    far: () => ends.at(-1) as FarEnd,
    /** The addresses since the last call. */
    tried: () => attempts.splice(0).map(({ address }) => address),
  }
}

test('it tries the addresses in turn, and stays with the first that takes its stream', async () => {
  const { leader, attempts, far } = await dialing(
    { addresses: ['a:1', 'a:1', 'b:1', 'c:1'] },
    { 'b:1': 'accepts' },
  )
  await far().stayFor(20_000)
  const target = { serverName: 'far.name', roots: ['root'], method: methods.stream }
  expect(attempts).toEqual(['a:1', 'b:1'].map((address) => ({ address, atMs: 0, target })))
  expect(far().received[0]).toEqual({
    open: { peerId: 'far-id', streamSecret: 'the-secret', origin: { datacenter: 'dc1' } },
  })
  expect(leader.peering().state).toBe('ACTIVE')
})

test.each<[string, PeeringPatch, string[]]>([
  ['manual addresses', { manualAddresses: ['m:1'] }, ['m:1']],
  ['a half in our own datacenter', { pairedNamespace: 'default', peerId: 'own' }, ['127.0.0.1:8303']],
])('with %s, it ignores the stored addresses', async (_, patch, expected) => {
  const { tried } = await dialing({ addresses: ['a:1'], ...patch })
  expect(tried()).toEqual(expected)
})

test('each round uses the newest addresses and roots, and forgets the failures of former addresses', async () => {
  const denied = new PeerError('denied', 'no')
  const { leader, link, attempts } = await dialing({ addresses: ['a:1'] }, { 'a:1': denied })
  leader.update({ addresses: ['b:1'], roots: ['newer'] })
  await leader.pass()
  expect(attempts.at(-1)).toMatchObject({ address: 'b:1', target: { roots: ['newer'] } })
  expect(link.lastError).toMatch(/^b:1: cannot connect; the port is closed/)
})

test.each<[string, PeeringPatch, Record<string, Answer>, string[]]>([
  ['an unknown leader, after the known servers', {}, { 'a:1': notLeader('l:1') }, ['a:1', 'b:1', 'l:1']],
  ['a known leader once', {}, { 'b:1': notLeader('a:1') }, ['a:1', 'b:1']],
  [
    'only one unknown leader',
    {},
    { 'a:1': notLeader('l:1'), 'b:1': notLeader('l:2'), 'l:1': notLeader('l:3') },
    ['a:1', 'b:1', 'l:1'],
  ],
  ['no hint that is not an address', {}, { 'a:1': notLeader('l/1') }, ['a:1', 'b:1']],
  ['no hint beside manual addresses', { manualAddresses: ['m:1'] }, { 'm:1': notLeader('l:1') }, ['m:1']],
])('a round dials %s', async (_, patch, answers, expected) => {
  const { tried } = await dialing({ addresses: ['a:1', 'b:1'], ...patch }, answers)
  expect(tried()).toEqual(expected)
})

test.each([
  [
    ['all:1', 'b:1'],
    ['all:1', 'b:1', '10.9.0.1:1', '[fd00::2]:1', '10.9.0.3:1'],
  ],
  [
    ['all:1', '10.9.0.3:1'],
    ['all:1', '10.9.0.3:1', '10.9.0.1:1', '[fd00::2]:1'],
  ],
  [['one:1'], ['one:1']],
])('with the names %j, a round dials %j', async (manualAddresses, expected) => {
  const { tried } = await dialing({ manualAddresses }, { 'all:1': notLeader() })
  expect(tried()).toEqual(expected)
})

test('a silent address delays the next by half a second, and its late failure is reported', async () => {
  const silence = Promise.withResolvers<PeerError>()
  const { leader, link, attempts } = await dialing({ addresses: ['a:1', 'b:1'] }, { 'a:1': silence.promise })
  await leader.pass(700, 25)
  expect(attempts.map(({ address, atMs }) => `${address} at ${atMs}`)).toEqual([
    'a:1 at 0',
    'b:1 at 500',
    'b:1 at 625',
  ])
  silence.resolve(new PeerError('certificate', 'late'))
  await leader.pass(0)
  expect(link.lastError).toMatch(/^a:1: late/)
})

test('an address that always takes two seconds gets the stream at its second connection', async () => {
  const leader = new Leader(withoutDialing)
  const answers = {
    get 'a:1'() {
      return new Promise((resolve) => leader.clock.after(2_000, () => resolve('accepts')))
    },
  }
  const { far, tried } = await dialing({ addresses: ['a:1'] }, answers, leader)
  await leader.pass(2_000, 100)
  expect([far().received, far().status?.code]).toEqual([[], 0])
  await leader.pass(3_000, 100)
  await far().send(list())
  expect([leader.peering().state, tried()]).toEqual(['ACTIVE', ['a:1', 'a:1']])
})

/** The peer lists each of `updates` in turn, and then its server at `a:1` stops leading. */
async function afterUpdates(updates: string[][], earlier: Record<string, Answer>) {
  const answers: Record<string, Answer> = { ...earlier, 'a:1': 'accepts' }
  const dialer = await dialing({ addresses: ['a:1'] }, answers)
  for (const names of updates) {
    await dialer.far().send(resource(resourceTypes.addresses, '', encode('Names', { names })))
    await dialer.leader.pass(3_000)
  }
  answers['a:1'] = notLeader()
  dialer.attempts.length = 0
  await dialer.far().hangUp()
  return dialer
}

test('it finds a leader that the last update omitted', async () => {
  const { leader, far, tried } = await afterUpdates([['a:1', 'b:1'], ['a:1']], { 'b:1': 'accepts' })
  await leader.pass(500, 100)
  await far().send(list())
  expect([leader.peering().state, leader.peering().addresses, tried().at(-1)]).toEqual([
    'ACTIVE',
    ['a:1'],
    'b:1',
  ])
})

test('earlier addresses neither delay the others, nor explain the failure', async () => {
  const earlier = { 'b:1': new Promise(() => {}), 'c:1': new PeerError('certificate', 'wrong') }
  const { leader, link, tried } = await afterUpdates([['a:1', 'b:1', 'c:1'], ['a:1']], earlier)
  await leader.pass(200, 100)
  expect(tried().filter((address) => address !== 'c:1')).toEqual(['b:1', 'a:1', 'a:1', 'a:1'])
  expect(link.lastError).toMatch(/^a:1: this server is not the leader.*-server-external-addresses/)
})

test('it keeps the sixteen newest of the earlier addresses', async () => {
  const many = Array.from({ length: 16 }, (_, at) => `c:${at + 1}`)
  const { link } = await afterUpdates([['a:1', 'b:1'], ['a:1', ...many], ['a:1']], {})
  expect(link.earlierAddresses).toEqual(many)
})

test('it follows the hint with which a follower ends the call', async () => {
  const { tried, far } = await dialing({ addresses: ['a:1'] }, { 'a:1': 'accepts', 'l:1': 'accepts' })
  await far().hangUp({ code: 9, text: notLeader('l:1').message })
  expect(tried()).toEqual(['a:1', 'l:1'])
})

test('the delay between rounds is a quarter of the outage, from 100 ms to 5 s', async () => {
  const { leader, attempts } = await dialing({ addresses: ['a:1'] })
  await leader.pass(1_000, 5)
  expect(attempts.splice(0).map(({ atMs }) => atMs)).toEqual([0, 100, 200, 300, 400, 500, 625, 785, 985])
  await leader.pass(40_000)
  const [before, last] = attempts.slice(-2).map(({ atMs }) => atMs) as [number, number]
  expect(last - before).toBe(5_000)
})

test.each([
  ['that has lasted 5 s ends', [list()], 5_000, 1],
  ['that ends sooner does not end', [list()], 4_000, 0],
  ['without an answer does not end', [], 10_000, 0],
])('a stream %s the backoff', async (_, frames, lastsMs, attemptsSoon) => {
  const answers: Record<string, Answer> = {}
  const { leader, tried, far } = await dialing({ addresses: ['a:1'] }, answers)
  await leader.pass(30_000)
  answers['a:1'] = 'accepts'
  await leader.pass(5_000)
  await far().send(...frames)
  await leader.pass(lastsMs)
  tried()
  await far().hangUp()
  expect(tried()).toHaveLength(attemptsSoon)
  await leader.pass(5_000)
  expect(tried()).toHaveLength(1 - attemptsSoon)
})

test('the most telling failure explains the link, until a stream has worked', async () => {
  const answers: Record<string, Answer> = { 'a:1': new PeerError('certificate', 'wrong'), 'b:1': notLeader() }
  const { leader, link, far } = await dialing({ addresses: ['a:1', 'b:1'] }, answers)
  expect(link.lastError).toMatch(/^a:1: wrong; another server/)
  answers['b:1'] = 'accepts'
  await leader.pass()
  await far().send(list())
  answers['a:1'] = new Promise(() => {})
  await far().hangUp()
  expect(link.lastError).toMatch(/^b:1: the connection was closed/)
})

test('a secret that the peer quotes is hidden', async () => {
  const { link, far } = await dialing({ addresses: ['a:1'] }, { 'a:1': 'accepts' })
  await far().hangUp({ code: 7, text: 'the-secret is not the-secret' })
  expect(link.lastError).toMatch(/^a:1: the peer says: \(hidden\) is not \(hidden\); the secret is used/)
})

test('a quoted secret is hidden although the text is cut inside it', async () => {
  const { leader, link, far } = await dialing({ addresses: ['a:1'] }, { 'a:1': 'accepts' })
  await far().send(list())
  await far().hangUp({ code: 7, text: `${'x'.repeat(191)}the-secret and more` })
  const shown = expect.stringMatching(/the peer says: x{191}\(hidden\) (;|$)/)
  const causes = leader.story().flatMap(([, , { cause }]) => cause ?? [])
  expect([link.lastError, ...causes]).toEqual([shown, shown, shown])
})

test('it dials only after a read barrier, and tries again if that fails', async () => {
  const leader = new Leader(withoutDialing)
  const barrier = Promise.withResolvers<void>()
  leader.registry.barrier = barrier.promise
  const { tried } = await dialing({ addresses: ['a:1'] }, {}, leader)
  barrier.reject(failure('raft.no-leader'))
  await leader.pass()
  expect(tried()).toEqual([])
  leader.registry.barrier = undefined
  await leader.pass()
  expect(tried()).toEqual(['a:1'])
})

test('a connection that opens after the link has closed gets no secret, and is the last', async () => {
  const connecting = Promise.withResolvers<void>()
  const { leader, tried, far, running } = await dialing(
    { addresses: ['a:1', 'b:1'] },
    { 'a:1': connecting.promise },
  )
  leader.stop()
  connecting.resolve()
  await running
  await leader.pass()
  expect([far().received, far().status?.code, tried(), leader.clock.pending]).toEqual([[], 0, ['a:1'], 0])
})

test('it stops when the peer has deleted its half, before that is stored', async () => {
  const answers = { 'a:1': notLeader('l:1'), 'b:1': 'accepts' } as const
  const { leader, tried, far, running } = await dialing({ addresses: ['a:1', 'b:1'] }, answers)
  leader.holdWrites()
  await far().send({ terminated: {} })
  await running
  expect(tried()).toEqual(['a:1', 'b:1'])
})

test('the log tells of each stream and each new cause, but not of followers, repetitions or the secret', async () => {
  const answers: Record<string, Answer> = { 'a:1': notLeader() }
  const { leader, far } = await dialing(
    { addresses: ['a:1', 'b:1'] },
    Object.assign(answers, { 'b:1': 'accepts' }),
  )
  await far().stayFor(10_000)
  answers['b:1'] = new PeerError('certificate', 'wrong')
  await far().hangUp({ code: 7, text: 'not the-secret' })
  await leader.pass(20_000)
  const about = { peer: 'east', address: 'b:1' }
  const failed = (text: string) => [
    'warn',
    'a peering has no stream',
    { peer: 'east', cause: expect.stringContaining(text) },
  ]
  expect(leader.story()).toEqual([
    ['info', 'a peering stream has started', { ...about, role: 'dialer' }],
    ['info', 'a peering stream has ended', { ...about, seconds: 10, cause: 'the peer says: not (hidden)' }],
    failed('b:1: the peer says: not (hidden); the secret is used'),
    failed('b:1: wrong; another server'),
  ])
})

test('a cause is new again after a stream, and the end of a leadership is no failure', async () => {
  const { leader, far } = await dialing({ addresses: ['a:1'] }, { 'a:1': 'accepts' })
  for (let count = 0; count < 3; count++) {
    await far().send(list())
    if (count < 2) await far().hangUp()
  }
  leader.stop()
  await leader.pass()
  expect(
    leader
      .story()
      .map(([level]) => level)
      .join(' '),
  ).toBe('info info warn info info warn info info')
})

test('a link logs twelve lines a minute, and then its newest cause with the number of omitted lines', async () => {
  const answers: Record<string, Answer> = {}
  const { leader } = await dialing({ addresses: ['a:1'] }, answers)
  for (let count = 0; count < 50; count++) {
    answers['a:1'] = new PeerError('ended', `error ${count}`)
    await leader.pass(1_000)
  }
  expect(leader.story()).toHaveLength(12)
  await leader.pass(30_000)
  expect(leader.story()).toMatchObject([
    [
      'warn',
      expect.any(String),
      { cause: expect.stringContaining('error 49'), omittedLines: expect.any(Number) },
    ],
  ])
})

test('an error of our own has a remedy too', async () => {
  const leader = new Leader(withoutDialing)
  leader.registry.readBarrier = () => Promise.reject(new Error('no quorum'))
  const { link } = await dialing({ addresses: ['a:1'] }, {}, leader)
  expect(link.lastError).toBe('a:1: no quorum; it is dialed again every few seconds')
})
