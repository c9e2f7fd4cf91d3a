import { expect, test } from 'vitest'
import { Member } from '../support/member.ts'

const accusation = { node: 'suspect', incarnation: 1, from: 'other' }

/** Lets the time pass while the other member answers our probes in this way. */
function answer(me: Member, over: 'tcp' | 'udp', forMs: number): void {
  for (let waited = 0; waited < forMs; waited += 100) {
    if (over === 'tcp')
      for (const { seqNo } of me.wait(100).pings) me.core.serf.swim.prober.onStreamPinged(seqNo)
    else for (const { seqNo } of me.sent('ping', 100)) me.receive('ack', { seqNo, payload: Buffer.alloc(0) })
  }
}

/** In a pool of 30, a suspect's next regular probe usually comes after the end of the suspicion. */
function withTcpOnlyMembers(): Member {
  const me = new Member()
  me.receiveAlive('suspect', 2)
  for (let at = 3; at <= 30; at++) me.receiveAlive(`n${at}`, at)
  answer(me, 'tcp', 60_000)
  return me
}

const failed = (me: Member): string[] =>
  me.core.serf.members().flatMap(({ name, status }) => (status === 'failed' ? [name] : []))

test('a suspect that answers only over TCP, and so cannot refute, stays alive', () => {
  const me = withTcpOnlyMembers()
  me.receive('suspect', accusation)
  answer(me, 'tcp', 40_000)
  expect(failed(me)).toEqual([])
})

test('members that answer only over TCP stay alive after a short outage', () => {
  const me = withTcpOnlyMembers()
  for (let outages = 0; outages < 5; outages++) {
    me.wait(2_000)
    answer(me, 'tcp', 60_000)
  }
  expect(failed(me)).toEqual([])
})

test('a member that answers only over TCP stays alive when others report its death', () => {
  const me = withTcpOnlyMembers()
  me.receive('suspect', accusation)
  answer(me, 'tcp', 4_000)
  me.receive('dead', accusation)
  answer(me, 'tcp', 40_000)
  expect(failed(me)).toEqual([])
})

test('a suspect whose refutation was lost stays alive when UDP works again', () => {
  const me = new Member()
  me.receiveAlive('suspect', 2)
  answer(me, 'tcp', 5_000)
  me.receive('suspect', accusation)
  answer(me, 'udp', 10_000)
  expect(failed(me)).toEqual([])
})

test.each(['suspect', 'dead'] as const)(
  'a member that answered only over TCP fails once it is silent and reported as %s',
  (kind) => {
    const me = withTcpOnlyMembers()
    me.receive(kind, accusation)
    me.wait(kind === 'dead' ? 11_000 : 45_000)
    expect(me.status('suspect')).toBe('failed')
  },
)

test('a member that answered only over TCP leaves at once', () => {
  const me = withTcpOnlyMembers()
  me.receive('dead', { ...accusation, from: 'suspect' })
  expect(me.status('suspect')).toBe('left')
})
