/** Which callers an acceptor admits, and what it tells the others. */
import { expect, onTestFinished, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { explainFailures } from '../../../src/features/peering/core/remedies.ts'
import { serverNameOf } from '../../../src/features/peering/core/token.ts'
import { serveCall } from '../../../src/features/peering/link/acceptor.ts'
import { decode, encode, methods } from '../../../src/features/peering/protocol/messages.ts'
import { errorOf } from '../../../src/features/peering/protocol/peer-error.ts'
import type { PeeringPatch } from '../../../src/features/peering/state/peerings.ts'
import { list } from './far-side.ts'
import { Leader, lonePool, type FarEnd } from './world.ts'

const wrongSecret = { code: 7, text: 'the secret is wrong' }

function acceptor(patch: PeeringPatch = {}) {
  // Without a port, the test provides the calls.
  const leader = new Leader('-hcl=ports { peering = -1 }')
  const { registry, hub } = leader
  const secrets = { activeHash: registry.hashOf('old'), tokenHash: registry.hashOf('token') }
  const { id } = leader
    .accept('east', { ...secrets, ...patch })
    .lead()
    .peering()
  hub.add(leader.namespace, lonePool)
  onTestFinished(() => leader.stop())
  const admissions: string[] = []
  const caller = { address: '10.9.0.2' }
  async function call(method: string, message: Buffer, serverName = serverNameOf(id)): Promise<FarEnd> {
    const { call: near, far } = leader.newCall()
    const incoming = { ...near, method, serverName, admit: () => void admissions.push('transport') }
    serveCall(incoming, { ...caller, onAdmitted: () => void admissions.push('port') }, hub)
    await far.send(message)
    return far
  }
  const ask = (tokenSecret: string, peerId = id) =>
    call(methods.exchange, encode('SecretRequest', { peerId, tokenSecret }))
  const dial = (streamSecret: string, fields: object = {}) =>
    call(methods.stream, encode('Frame', { open: { peerId: id, streamSecret, ...fields } }))
  return {
    leader,
    admissions,
    caller,
    call,
    ask,
    dial,
    /** The new secret, or the status of the refusal. */
    async exchange(tokenSecret: string) {
      const { status, channel } = await ask(tokenSecret)
      return status?.code === 0 ? decode('SecretReply', await channel.receive(4_096)).streamSecret : status
    },
    open: async (streamSecret: string) => (await dial(streamSecret)).status?.code ?? 'open',
  }
}

test('a token works once, and the old secret until the new one is used', async () => {
  const { exchange, open } = acceptor()
  const secret = (await exchange('token')) as string
  expect(await exchange('token')).toMatchObject({ code: 7 })
  const outcomes = []
  for (const each of ['', 'token', 'old', secret, 'old', secret]) outcomes.push(await open(each))
  expect(outcomes).toEqual([7, 7, 'open', 'open', 7, 'open'])
})

test.each(['', 'old', 'Token'])('%j is no token, and spends none', async (secret) => {
  const { exchange } = acceptor()
  expect([await exchange(secret), await exchange('token')]).toEqual([wrongSecret, expect.any(String)])
})

test('an empty secret does not match a hash that is absent', async () => {
  const { exchange, open } = acceptor({ tokenHash: '', activeHash: '' })
  expect([await exchange(''), await open('')]).toEqual([wrongSecret, 7])
})

test('the right secrets are refused with another ID', async () => {
  const { ask, dial } = acceptor()
  const ends = [await ask('token', 'other'), await dial('old', { peerId: 'other' })]
  expect(ends.map(({ status }) => status)).toEqual([wrongSecret, wrongSecret])
})

test('a token works until it expires, and its expiry goes with it', async () => {
  expect(await acceptor({ tokenExpiresMs: 1 }).exchange('token')).toEqual({
    code: 7,
    text: 'the token has expired',
  })
  const { leader, exchange } = acceptor({ tokenExpiresMs: 2_000_000 })
  const pendingHash = leader.registry.hashOf((await exchange('token')) as string)
  expect(leader.peering()).toMatchObject({ tokenHash: '', tokenExpiresMs: 0, pendingHash })
})

test('of two callers with the same token, only one gets a secret', async () => {
  const { leader, ask } = acceptor()
  const release = leader.holdWrites()
  const ends = [await ask('token'), await ask('token')]
  release()
  await leader.pass()
  expect(ends.map(({ status }) => status?.code)).toEqual([0, 7])
})

test("a new secret brings its peer's datacenter, ends a pairing, and evicts the old stream", async () => {
  const { leader, exchange, dial } = acceptor()
  const old = await dial('old')
  const secret = (await exchange('token')) as string
  expect(old.status).toBeUndefined()
  leader.ports.namespaces.others = () =>
    new Map([['dev', new Leader().accept('x', { peerId: leader.peering().id }).registry]])
  leader.update({ pairedNamespace: 'dev' })
  await dial(secret, { origin: { datacenter: 'd'.repeat(100) } })
  expect(leader.peering()).toMatchObject({ datacenter: 'd'.repeat(64), pendingHash: '', pairedNamespace: '' })
  expect(old.status?.code).toBe(9)
})

test('a pending secret that is replaced while it is being stored is refused', async () => {
  const { leader, exchange, dial } = acceptor()
  const secret = (await exchange('token')) as string
  const release = leader.holdWrites()
  const far = await dial(secret)
  leader.update({ pendingHash: 'newer' })
  release()
  await leader.pass()
  expect([far.status, leader.peering().pendingHash]).toEqual([wrongSecret, 'newer'])
})

test('secrets are compared after a read barrier, with the record as it is then', async () => {
  const { leader, ask, dial } = acceptor()
  const release = leader.holdBarriers()
  const ends = [await ask('token'), await dial('old'), await dial('new')]
  expect(ends.map(({ status }) => status)).toEqual([undefined, undefined, undefined])
  leader.update({ tokenHash: '', activeHash: leader.registry.hashOf('new') })
  release()
  await leader.pass()
  expect(ends.map(({ status }) => status)).toEqual([wrongSecret, wrongSecret, undefined])
  expect(new Set(leader.registry.barriers)).toEqual(new Set(['default']))
})

test.each<[string, (leader: Leader) => void, object]>([
  ['the peering is deleted', (leader) => leader.delete(), wrongSecret],
  ['the leadership ends', (leader) => leader.stop(), { code: 9, text: 'this server is not the leader' }],
])('if %s during the barrier, no stream opens', async (_, happen, status) => {
  const { leader, dial, admissions } = acceptor()
  const release = leader.holdBarriers()
  const far = await dial('old')
  happen(leader)
  release()
  await leader.pass()
  expect([far.status, admissions]).toEqual([status, []])
})

test.each([
  [failure('raft.no-leader'), 'this server is not the leader'],
  [new Error('the disk of s1 is full'), 'this server cannot write at the moment'],
])('a caller learns nothing of our error %s', async (error, text) => {
  const { leader, exchange } = acceptor()
  leader.registry.write = () => Promise.reject(error)
  expect(await exchange('token')).toEqual({ code: 9, text })
})

test('a follower refuses with status 9, names the leader, and spends no token', async () => {
  const { leader, exchange, open } = acceptor()
  leader.stop()
  expect([await exchange('token'), await open('old')]).toEqual([
    { code: 9, text: expect.stringContaining('at 127.0.0.1:8303') },
    9,
  ])
  leader.lead()
  expect(await exchange('token')).toBeTypeOf('string')
})

test.each([
  ['another method', '/other', Buffer.alloc(0), 12],
  ['a first message above 4 KiB', methods.stream, Buffer.alloc(4_097), 8],
  ['a malformed message', methods.stream, Buffer.of(0x1a, 0x7f), 12],
  ['a stream that does not begin with its secret', methods.stream, encode('Frame', list('a')), 7],
])('%s is refused', async (_, method, message, code) => {
  expect((await acceptor().call(method, message)).status?.code).toBe(code)
})

test('the secret of one peering does not open another', async () => {
  const { leader, call } = acceptor()
  const west = leader.accept('west').peering('west')
  for (const peerId of [west.id, leader.peering().id]) {
    const opening = encode('Frame', { open: { peerId, streamSecret: 'old' } })
    expect((await call(methods.stream, opening, serverNameOf(west.id))).status).toEqual(wrongSecret)
  }
})

test('only the secret of a stream lifts the limits of a stranger, and a refusal leaves the stream alone', async () => {
  const { exchange, dial, admissions } = acceptor()
  const working = await dial('old')
  expect(admissions.splice(0)).toEqual(['port', 'transport'])
  await exchange('token')
  await dial('wrong')
  expect([admissions, working.status]).toEqual([[], undefined])
})

test.each<[string, (far: FarEnd) => Promise<void>, RegExp]>([
  ['a closed connection', (far) => far.hangUp(), /^the connection was closed; the peer has not dialed since/],
  ['a limit', (far) => far.send(Buffer.alloc(2 ** 23 + 1)), /may have 8 MiB; export fewer/],
])('after %s, the link has the cause and the remedy', async (_, end, text) => {
  const { leader, dial } = acceptor()
  await end(await dial('old'))
  expect(leader.link().lastError).toMatch(text)
})

test('a refused secret is logged once, with its caller and its peering but without the secret', async () => {
  const { leader, exchange, open, call } = acceptor({ tokenExpiresMs: 1 })
  for (const secret of ['guess-1', 'guess-2']) await open(secret)
  await call('/other', Buffer.alloc(0))
  Object.assign(leader.registry, { namespace: 'dev' })
  await exchange('token')
  const refusal = (reason: string) => [
    'warn',
    `refused a connection to the peering port: ${reason}`,
    { client: '10.9.0.2' },
  ]
  expect(leader.story()).toEqual([
    refusal('the secret is wrong, for the peer east'),
    refusal('the token has expired, for the peer east of the namespace dev'),
  ])
})

test('the log has the start and the end of each stream, and the failure of one that never starts', async () => {
  const { leader, dial } = acceptor()
  await dial('old')
  const working = await dial('old')
  await working.stayFor(10_000)
  await working.hangUp()
  await dial('old')
  await leader.pass(41_000)
  const about = { peer: 'east', address: '10.9.0.2' }
  expect(leader.story()).toEqual([
    ['info', 'a peering stream has started', { ...about, role: 'acceptor' }],
    ['info', 'a peering stream has ended', { ...about, seconds: 10, cause: 'the connection was closed' }],
    ['warn', 'a peering has no stream', { peer: 'east', cause: expect.stringContaining('silent for 40 s') }],
  ])
})

test('a stream with a new secret opens once that is stored', async () => {
  const { leader, exchange, dial, admissions } = acceptor()
  const secret = (await exchange('token')) as string
  const release = leader.holdWrites()
  const far = await dial(secret)
  expect(admissions).toEqual([])
  release()
  await leader.pass()
  expect([far.status, admissions]).toEqual([undefined, ['port', 'transport']])
})

const answers = (): Promise<boolean> => Promise.resolve(true)
const staysSilent = (): Promise<boolean> => new Promise(() => {})

/** A stream from 10.9.0.2 works, and the next callers come from 10.9.0.3. */
async function held(answerPing: FarEnd['answerPing']) {
  const world = acceptor()
  const holder = Object.assign(await world.dial('old'), { answerPing })
  await holder.send(list())
  world.caller.address = '10.9.0.3'
  world.admissions.length = 0
  return { ...world, holder }
}

test('a stream that answers stays, and a condition names both addresses until the other has stopped for a minute', async () => {
  const { leader, holder, dial, admissions } = await held(answers)
  const { status } = await dial('old')
  expect([status?.code, holder.status, admissions]).toEqual([9, undefined, []])
  expect(explainFailures(new Map([['a:1', errorOf(status!)]]))).toMatch(/from 10.9.0.2; if that is a copy/)
  await holder.stayFor(50_000)
  expect(leader.conditions()).toEqual({
    'peering-contested': expect.stringContaining('10.9.0.2 holds the stream, and 10.9.0.3 is refused'),
  })
  await holder.stayFor(10_000)
  expect(leader.conditions()).toEqual({})
})

test('a successor replaces a silent stream after 2 s', async () => {
  const { leader, holder, dial, admissions } = await held(staysSilent)
  const successor = await dial('old')
  await leader.pass(1_899)
  expect([holder.status, admissions]).toEqual([undefined, []])
  await leader.pass(1)
  expect([holder.status?.code, successor.status, admissions]).toEqual([9, undefined, ['port', 'transport']])
  expect(leader.conditions()).toEqual({})
})

test('a successor gets through as soon as the old stream ends', async () => {
  const { leader, holder, dial } = await held(staysSilent)
  await dial('old')
  await holder.hangUp()
  expect(leader.link().stream).toMatchObject({ address: '10.9.0.3' })
})

test('a stream whose answer waits behind its messages stays', async () => {
  const { leader, holder, dial } = await held(staysSilent)
  const copy = await dial('old')
  await leader.pass(1_500)
  await holder.send(list())
  await leader.pass(300)
  expect([holder.status, copy.status?.code]).toEqual([undefined, 9])
})

test('of two callers that wait for a silent stream, the second does not replace the first', async () => {
  const { leader, dial } = await held(staysSilent)
  const first = Object.assign(await dial('old'), { answerPing: answers })
  const second = await dial('old')
  await leader.pass(2_000, 100)
  expect([first.status, second.status?.text]).toEqual([undefined, expect.stringContaining('from 10.9.0.3')])
})

test('a caller that waits while the leadership ends gets no stream', async () => {
  const { leader, dial } = await held(staysSilent)
  const caller = await dial('old')
  leader.stop()
  await leader.pass()
  expect(caller.status).toEqual({ code: 9, text: 'this server is not the leader' })
})

test.each(['it stops', 'a new token is used'])(
  'a copy that has connected first holds the link until %s',
  async (event) => {
    const { leader, holder: copy, open, exchange } = await held(answers)
    expect([await open('old'), Object.keys(leader.conditions())]).toEqual([9, ['peering-contested']])
    if (event === 'it stops') await copy.hangUp()
    const secret = event === 'it stops' ? 'old' : ((await exchange('token')) as string)
    expect([await open(secret), copy.status?.code, leader.conditions()]).toEqual(['open', 9, {}])
  },
)
