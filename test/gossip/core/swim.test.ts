import { expect, test } from 'vitest'
import { lanTiming } from '../../../src/gossip/core/timing.ts'
import { decodePacket, encodePacket } from '../../../src/gossip/wire/packet.ts'
import { asUserMessage, encodeSerf } from '../../../src/gossip/wire/serf-messages.ts'
import { encodeSwim, peerStates } from '../../../src/gossip/wire/swim-messages.ts'
import { Member, peerAddress } from '../support/member.ts'

const source = { sourceAddr: Buffer.of(10, 0, 0, 9), sourcePort: 7946, sourceNode: 'peer' }
const noSource = { sourceAddr: Buffer.alloc(0), sourcePort: 0, sourceNode: '' }

test('a ping is answered with its number, at the address that the sender gives', () => {
  const me = new Member()
  me.receive('ping', { seqNo: 9, node: 'me', ...source, sourcePort: 99 })
  me.receive('ping', { seqNo: 10, node: '', ...noSource })
  const { packets } = me.wait(0)
  expect(packets.map(({ to }) => to.port)).toEqual([99, 7946])
  const acks = packets.map(({ bytes }) => decodePacket(bytes).messages[0])
  expect(acks).toMatchObject([{ body: { seqNo: 9 } }, { body: { seqNo: 10 } }])
})

test('a ping for another name is not answered, because the address changed hands', () => {
  const me = new Member()
  me.receive('ping', { seqNo: 9, node: 'somebody else', ...source })
  expect(me.sent('ack')).toEqual([])
})

test('three pings in one packet get three acknowledgements', () => {
  const me = new Member()
  const pings = [1, 2, 3].map((seqNo) => encodeSwim('ping', { seqNo, node: 'me', ...source }))
  me.core.packet(peerAddress, encodePacket(pings, false))
  expect(me.sent('ack').map(({ seqNo }) => seqNo)).toEqual([1, 2, 3])
})

test('an acknowledgement carries gossip', () => {
  const me = new Member()
  me.receive('ping', { seqNo: 9, node: 'me', ...source })
  expect(me.sent('alive')).toMatchObject([{ node: 'me', incarnation: 1 }])
})

const request = {
  seqNo: 80,
  target: Buffer.of(10, 0, 0, 5),
  port: 7946,
  node: 'other',
  nack: true,
  ...source,
}

test('a ping on behalf of another member is answered with that member’s number', () => {
  const me = new Member()
  me.receive('indirectPing', request)
  const [ping] = me.sent('ping')
  expect(ping).toMatchObject({ node: 'other', sourceNode: 'me' })
  me.receive('ack', { seqNo: ping?.seqNo ?? 0, payload: Buffer.alloc(0) })
  expect(me.sent('ack')).toMatchObject([{ seqNo: 80 }])
  expect(me.sent('nack', 1_000)).toEqual([])
})

test('if the target does not respond, the requester receives a nack', () => {
  const me = new Member()
  me.receive('indirectPing', request)
  expect(me.sent('nack', 400)).toEqual([])
  expect(me.sent('nack', 200)).toEqual([{ seqNo: 80 }])
})

test('a silent member is probed through others and over TCP with the same number, then suspected', () => {
  const me = new Member()
  for (const [at, name] of ['silent', 'other', 'third', 'fourth'].entries()) me.receiveAlive(name, 5 + at)
  me.receive('suspect', { node: 'silent', incarnation: 1, from: 'other' })
  const { packets, pings } = me.wait(2_500)
  const asked = packets.flatMap(({ bytes }) => decodePacket(bytes).messages)
  const ping = asked.find((message) => message.kind === 'ping' && message.body.node === 'silent')
  const indirect = asked.find((message) => message.kind === 'indirectPing' && message.body.node === 'silent')
  expect(ping).toBeDefined()
  expect(indirect).toMatchObject({ body: { seqNo: ping?.kind === 'ping' && ping.body.seqNo, nack: true } })
  expect(pings.filter(({ node }) => node === 'silent')).not.toEqual([])
  const buddies = packets.map(({ bytes }) =>
    decodePacket(bytes)
      .messages.map(({ kind }) => kind)
      .join(),
  )
  expect(buddies).toContain('ping,suspect')
})

test('a member that answers only over TCP stays alive', () => {
  const me = new Member()
  me.receiveAlive('half deaf', 5)
  for (let waited = 0; waited < 60_000; waited += 100) {
    for (const { seqNo } of me.wait(100).pings) me.core.serf.swim.prober.onStreamPinged(seqNo)
  }
  expect(me.status('half deaf')).toBe('alive')
})

test('a member whose host refuses connections fails as quickly as in a small pool', () => {
  const me = new Member()
  for (let at = 2; at <= 60; at++) me.receiveAlive(`n${at}`, at)
  const refuse = (): boolean => {
    const gone = me.wait(100).pings.filter(({ node }) => node === 'n7')
    for (const { seqNo } of gone) me.core.serf.swim.prober.onStreamRefused(seqNo)
    return gone.length > 0
  }
  while (!refuse());
  me.wait(3_900)
  expect(me.status('n7')).toBe('alive')
  me.wait(200)
  expect(me.status('n7')).toBe('failed')
})

test.each([
  ['suspect', 10],
  ['dead', 5],
] as const)(
  'a %s message about this member is refuted with the next higher incarnation',
  (kind, incarnation) => {
    const me = new Member()
    me.receiveAlive('peer', 9)
    me.receive(kind, { node: 'me', incarnation, from: 'peer' })
    expect(me.sent('alive', 300).find(({ node }) => node === 'me')).toMatchObject({
      node: 'me',
      incarnation: incarnation + 1,
    })
    expect(me.core.serf.stats()['health_score']).toBe('1')
  },
)

test('after a leave nothing is refuted, or this member would return', () => {
  const me = new Member()
  me.receiveAlive('other', 6)
  let left = false
  me.core.serf.leave(() => (left = true))
  me.wait(3_100)
  expect(left).toBe(true)
  me.receive('dead', { node: 'me', incarnation: 50, from: 'peer' })
  expect(me.sent('alive', 3_000).filter(({ node }) => node === 'me')).toEqual([])
})

test('a join that succeeds during a leave does not cancel it', () => {
  const me = new Member()
  me.receiveAlive('other', 6)
  me.core.serf.leave(() => {})
  me.core.serf.announceJoin()
  expect(me.status('me')).toBe('leaving')
  expect(me.sentSerf('join', 3_000)).toEqual([])
})

test('a leaving member still responds after others have removed it', () => {
  const me = new Member()
  me.receiveAlive('other', 6)
  me.core.serf.leave(() => {})
  me.receiveSerf('leave', { lTime: 50, node: 'me', prune: true })
  me.wait(10_000)
  expect(me.core.serf.self()).toMatchObject({ name: 'me', status: 'left' })
})

test('an outdated message about a dead member is ignored, and a newer one brings it back', () => {
  const me = new Member()
  me.receiveAlive('other', 6, { incarnation: 3 })
  me.receive('dead', { node: 'other', incarnation: 2, from: 'me' })
  expect(me.status('other')).toBe('alive')
  me.receive('dead', { node: 'other', incarnation: 3, from: 'me' })
  expect(me.status('other')).toBe('failed')
  me.receiveAlive('other', 6, { incarnation: 3 })
  expect(me.status('other')).toBe('failed')
  me.receiveAlive('other', 6, { incarnation: 4 })
  expect(me.status('other')).toBe('alive')
  expect(me.wait(0).events.map(({ kind }) => kind)).toEqual(['join', 'join', 'failed', 'join'])
})

test('a suspicion and each confirmation are passed on with the name of the accuser', () => {
  const me = new Member()
  for (const at of [5, 6, 7, 8]) me.receiveAlive(`n${at}`, at)
  me.sent('alive', 2_000)
  me.receive('suspect', { node: 'n5', incarnation: 1, from: 'n6' })
  expect(me.sent('suspect', 250)[0]).toMatchObject({ from: 'n6' })
  me.receive('suspect', { node: 'n5', incarnation: 1, from: 'n7' })
  me.receive('suspect', { node: 'n5', incarnation: 1, from: 'n7' })
  expect(me.sent('suspect', 250)[0]).toMatchObject({ from: 'n7' })
})

test.each([
  ['no versions', { vsn: Buffer.alloc(0) }],
  ['an unsupported version', { vsn: Buffer.of(1, 9, 9, 2, 5, 4) }],
  ['an incompatible version range', { vsn: Buffer.of(3, 5, 3, 2, 5, 4) }],
  ['an address of five bytes', { addr: Buffer.alloc(5) }],
  ['too many tags', { meta: Buffer.concat([Buffer.of(0xff), Buffer.alloc(600)]) }],
  ['malformed tags', { meta: Buffer.of(0xff, 0x93) }],
  ['no name', { node: '' }],
])('a member with %s is not admitted', (_what, change) => {
  const me = new Member()
  me.receiveAlive('odd', 5, change)
  expect(me.core.serf.members().map(({ name }) => name)).toEqual(['me'])
})

test('a leave intent takes effect once, and an older one never', () => {
  const me = new Member()
  me.receiveAlive('other', 6)
  const hearIntent = (kind: 'join' | 'leave', lTime: number): void => {
    const body = { lTime, node: 'other', prune: false }
    me.core.packet(peerAddress, asUserMessage(encodeSerf(kind, body)))
  }
  hearIntent('join', 5)
  hearIntent('leave', 4)
  expect(me.status('other')).toBe('alive')
  hearIntent('leave', 6)
  expect(me.status('other')).toBe('leaving')
  me.sent('user', 3_000)
  hearIntent('leave', 6)
  expect(me.sent('user', 1_000)).toEqual([])
  hearIntent('join', 7)
  expect(me.status('other')).toBe('alive')
})

test('an intent that arrives before its member is kept for it', () => {
  const me = new Member()
  const leave = encodeSerf('leave', { lTime: 9, node: 'late', prune: false })
  me.core.packet(peerAddress, asUserMessage(leave))
  me.receiveAlive('late', 6)
  expect(me.status('late')).toBe('leaving')
})

test('a leave intent about this member is answered with a newer join', () => {
  const me = new Member()
  const leave = encodeSerf('leave', { lTime: 50, node: 'me', prune: false })
  me.core.packet(peerAddress, asUserMessage(leave))
  expect(me.status('me')).toBe('alive')
  me.receiveAlive('other', 6)
  expect(me.sent('user', 500)[0]?.toString('hex')).toBe('0182a54c54696d6533a44e6f6465a26d65')
})

test('a member that others consider dead is only suspected, in our own name, so that it can refute', () => {
  const me = new Member()
  for (const at of [5, 6, 7, 8]) me.receiveAlive(`n${at}`, at)
  me.wait(2_000)
  const dead = { name: 'n5', addr: Buffer.of(10, 0, 0, 5), port: 7946, incarnation: 1 }
  const node = { ...dead, meta: Buffer.alloc(0), vsn: Buffer.alloc(0), state: peerStates.indexOf('dead') }
  me.core.merge({ join: false, nodes: [node], userState: Buffer.alloc(0) }, true)
  expect(me.status('n5')).toBe('alive')
  expect(me.sent('suspect', 250)).toContainEqual({ node: 'n5', incarnation: 1, from: 'me' })
})

test('a member has two probe intervals to refute its death, because the accuser may have been cut off', () => {
  const me = new Member()
  for (const at of [5, 6, 7, 8]) me.receiveAlive(`n${at}`, at)
  for (const from of ['n7', 'n8'])
    for (const node of ['n5', 'n6']) me.receive('dead', { node, incarnation: 1, from })
  expect(me.sent('suspect', 1_900)).toContainEqual({ node: 'n5', incarnation: 1, from: 'n8' })
  expect([me.status('n5'), me.status('n6')]).toEqual(['alive', 'alive'])
  me.receiveAlive('n6', 6, { incarnation: 2 })
  me.wait(200)
  expect([me.status('n5'), me.status('n6')]).toEqual(['failed', 'alive'])
})

test('a member that left receives no more gossip', () => {
  const me = new Member()
  for (const at of [5, 6]) me.receiveAlive(`n${at}`, at)
  me.receive('dead', { node: 'n5', incarnation: 1, from: 'n5' })
  expect(me.status('n5')).toBe('left')
  const hosts = new Set(me.wait(1_000).packets.map(({ to }) => to.host))
  expect([...hosts]).toEqual(['10.0.0.6'])
})

test('an unhealthy member gives others more time, but requests indirect probes as early as usual', () => {
  const me = new Member()
  me.core.serf.swim.health.change(3)
  me.receiveAlive('silent', 5)
  for (const at of [6, 7]) me.receiveAlive(`n${at}`, at)
  me.receive('suspect', { node: 'silent', incarnation: 1, from: 'n6' })
  const after = (kind: 'ping' | 'indirectPing'): number => {
    let waited = 0
    while (!me.sent(kind, 10).some(({ node }) => node === 'silent')) waited += 10
    return waited
  }
  after('ping')
  expect(after('indirectPing')).toBeLessThanOrEqual(500)
  // Four intervals of one second, of which half a second has passed.
  me.wait(3_300)
  expect(me.core.serf.swim.health.score).toBe(3)
  me.wait(300)
  expect(me.core.serf.swim.health.score).toBeGreaterThan(3)
})

test('a member keeps its name if nobody answers the query about it', () => {
  const lost: unknown[] = []
  const me = new Member({ nameLost: (holder) => lost.push(holder) })
  me.receiveAlive('other', 6)
  me.receiveAlive('me', 66)
  expect(me.sentSerf('query', 15_000)[0]).toMatchObject({ name: '_serf_conflict' })
  me.wait(60_000)
  expect(lost).toEqual([])
})

test('an idle member wakes only for probes, but passes on changes without delay', () => {
  const me = new Member()
  me.receiveAlive('other', 6)
  const wakesWithin = (ms: number): number => {
    let wakes = 0
    for (let waited = 0; waited < ms; waited += 10) {
      if ((me.core.untilNextMs() ?? Infinity) <= 10) wakes += 1
      for (const { seqNo } of me.sent('ping', 10)) me.receive('ack', { seqNo, payload: Buffer.alloc(0) })
    }
    return wakes
  }
  wakesWithin(5_000)
  // Five gossip intervals per second would be fifty.
  expect(wakesWithin(10_000)).toBeLessThan(40)
  me.receiveAlive('third', 7)
  expect(me.sent('alive', lanTiming.gossipIntervalMs)[0]).toMatchObject({ node: 'third' })
})

test.each(['suspect', 'dead'] as const)(
  'a refutation may get lost, so an outdated %s message about this member is answered with it again',
  (kind) => {
    const me = new Member()
    me.receiveAlive('other', 5)
    const accusation = { node: 'me', incarnation: 1, from: 'other' }
    me.receive(kind, accusation)
    me.wait(2_000)
    me.receive(kind, accusation)
    expect(me.sent('alive', 500)).toContainEqual(expect.objectContaining({ node: 'me', incarnation: 2 }))
  },
)
