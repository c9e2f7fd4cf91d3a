/** How a member detects which others are alive, and how that affects its own health score. */
import { expect, test } from 'vitest'
import { nodeStateOf } from '../../../src/gossip/core/state-encoder.ts'
import { encodeSwim, type SwimBody } from '../../../src/gossip/wire/swim-messages.ts'
import { Member } from '../support/member.ts'
import { tcpPing } from '../wire/vectors.ts'

/**
 * The newest memberlist version that a member supports: 3 for pings over TCP, 4 for nacks, 5 for checksums.
 */
const speaking = (newest: number): Partial<SwimBody<'alive'>> => ({ vsn: Buffer.of(1, newest, 2, 2, 5, 4) })

/** The health score after one of four silent members of this version was probed and the others sent nacks. */
function scoreAfterSilence({ newest, nacks }: { newest: number; nacks: number }): number {
  const me = new Member()
  for (let at = 1; at <= 4; at++) me.receiveAlive(`n${at}`, 20 + at, speaking(newest))
  let asked: number | undefined
  for (let waited = 0; waited < 2_000 && asked === undefined; waited += 10) {
    asked = me.sent('indirectPing', 10)[0]?.seqNo
  }
  if (asked === undefined) throw new Error('no member was asked')
  for (let sent = 0; sent < nacks; sent++) me.receive('nack', { seqNo: asked })
  me.wait(520)
  return me.core.serf.swim.health.score
}

test.each([
  ['none of the three members that should have sent a nack did', 5, 0, 3],
  ['one of the three members sent a nack', 5, 1, 2],
  ['all three members sent a nack, so we are not the problem', 5, 3, 0],
  ['the other members are too old to send nacks', 3, 0, 1],
])('after a failed probe where %s', (_what, newest, nacks, score) => {
  expect(scoreAfterSilence({ newest, nacks })).toBe(score)
})

test('a member that responds improves our own health score', () => {
  const me = new Member()
  me.core.serf.swim.health.change(3)
  me.receiveAlive('other', 5)
  for (let answered = 0; answered < 2;) {
    for (const { seqNo } of me.sent('ping', 100)) {
      me.receive('ack', { seqNo, payload: Buffer.alloc(0) })
      answered++
    }
  }
  expect(me.core.serf.swim.health.score).toBe(1)
})

test('a ping over TCP is the same as that of serf, and is sent only to members that support it', () => {
  const pingsTo = (newest: number): readonly Buffer[] => {
    const me = new Member()
    me.receiveAlive('js1', 5, speaking(newest))
    return me.wait(2_000).pings.map(({ frame }) => frame)
  }
  expect(pingsTo(2)).toEqual([])
  const [frame] = pingsTo(3)
  const source = { sourceAddr: Buffer.of(10, 0, 0, 1), sourcePort: 8301, sourceNode: 'me' }
  expect(frame).toEqual(encodeSwim('ping', { seqNo: 1, node: 'js1', ...source }))
  const asSerf = { sourceAddr: Buffer.of(127, 0, 0, 1), sourcePort: 27946, sourceNode: 'n1' }
  expect(encodeSwim('ping', { seqNo: 80, node: 'js1', ...asSerf })).toEqual(tcpPing)
})

test('gossip has a checksum for members that support it', () => {
  const firstBytes = (newest: number): Set<number | undefined> => {
    const me = new Member()
    me.receiveAlive('other', 5, speaking(newest))
    const gossip = me.wait(200).packets.filter(({ bytes }) => bytes[0] !== 0)
    return new Set(gossip.map(({ bytes }) => bytes[0]))
  }
  expect(firstBytes(5)).toContain(0x0c)
  expect(firstBytes(4)).not.toContain(0x0c)
})

test('a dead member receives gossip for a while and is then removed', () => {
  const me = new Member({ timing: { gossipToTheDeadMs: 2_000 } })
  me.receiveAlive('dead', 5)
  me.receiveAlive('alive', 6)
  me.receive('dead', { node: 'dead', incarnation: 1, from: 'me' })
  const hears = (withinMs: number): boolean => {
    me.core.serf.setTags({ news: `for ${withinMs} ms` })
    return me.wait(withinMs).packets.some(({ to }) => to.host === '10.0.0.5')
  }
  expect(hears(1_000)).toBe(true)
  me.wait(1_500)
  expect(hears(5_000)).toBe(false)
  expect(
    me.core.serf.swim
      .peers()
      .map(nodeStateOf)
      .map(({ name }) => name),
  ).not.toContain('dead')
})

test('wrong versions of ours are corrected, since they would keep others from joining', () => {
  const me = new Member()
  const [own] = me.core.serf.swim.peers().map(nodeStateOf)
  if (!own) throw new Error('this member does not know itself')
  const { meta, vsn } = own
  me.receiveAlive('me', 1, { port: 8301, meta, vsn })
  expect(me.core.serf.swim.self.incarnation).toBe(1)
  me.receiveAlive('me', 1, { port: 8301, meta, vsn: Buffer.alloc(0) })
  expect(me.core.serf.swim.self.incarnation).toBe(2)
})
