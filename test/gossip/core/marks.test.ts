import { expect, test } from 'vitest'
import { encodeMark, markBytes } from '../../../src/gossip/core/packet-sender.ts'
import type { ClusterRules } from '../../../src/gossip/ports.ts'
import { decodePacket, encodePacket } from '../../../src/gossip/wire/packet.ts'
import { encodeSwim } from '../../../src/gossip/wire/swim-messages.ts'
import { Member, peerAddress } from '../support/member.ts'
import { readState } from '../support/network.ts'

const [ours, theirs] = ['aaaaaaaa', 'bbbbbbbb']
const cluster: ClusterRules = {
  markOf: () => ours,
  wallMs: () => 1_234,
  admits: (mark) => mark === '' || mark === ours,
  onStranger: () => true,
  meet() {},
  onOwnState() {},
  refuseState: () => undefined,
}
const source = { sourceAddr: Buffer.alloc(0), sourcePort: 0, sourceNode: '' }
const ping = encodeSwim('ping', { seqNo: 7, node: 'me', ...source })

function send({ core }: Member, ...parts: Buffer[]) {
  core.takeEffects()
  core.packet(peerAddress, encodePacket(parts, false))
  const { packets, exchanges } = core.takeEffects()
  return { replies: packets.map(({ bytes }) => decodePacket(bytes).messages), exchanges }
}

test.each([
  { mark: ours, isAcked: true },
  { mark: '', isAcked: true },
  { mark: theirs, isAcked: false },
])('a ping with the mark $mark gets ours, and an ack: $isAcked', ({ mark, isAcked }) => {
  const [reply = []] = send(new Member({ cluster }), ...(mark ? [encodeMark(mark)] : []), ping).replies
  expect(reply[0]).toEqual({ kind: 'nack', body: { seqNo: 0, mark: ours } })
  expect(reply.some(({ kind }) => kind === 'ack')).toBe(isAcked)
})

test('a bare mark gets no reply, or two clusters would answer each other forever', () => {
  expect(send(new Member({ cluster }), encodeMark(theirs)).replies).toEqual([])
})

test('strangers are asked for their state at most every ten seconds', () => {
  const member = new Member({ cluster })
  const asked = [0, 9_990, 10].map((ms) => {
    member.wait(ms)
    return send(member, encodeMark(theirs)).exchanges.length
  })
  expect(asked).toEqual([1, 0, 1])
})

test('a state names the cluster and the time', () => {
  expect(readState(new Member({ cluster }).core.localState(true))).toMatchObject({ mark: ours, nowMs: 1_234 })
})

test('the room for a mark covers it, with its length in a compound packet', () => {
  expect(encodeMark(ours).length + 2).toBeLessThanOrEqual(markBytes)
})

test('what was queued for the former pool is not said in the next', () => {
  const member = new Member({ cluster })
  member.receiveAlive('old', 9)
  member.core.serf.expel(() => true)
  expect(member.core.serf.members().map(({ name }) => name)).toEqual(['me'])
  expect(
    send(member, ping)
      .replies.flat()
      .map(({ kind }) => kind),
  ).toEqual(['ack'])
})

test("a stranger at a member's address fails the probe, even if an ack without a mark follows", () => {
  const member = new Member({ cluster })
  member.receiveAlive('old', 9)
  let probe
  while (!probe) [probe] = member.sent('ping', 10)
  send(member, encodeMark(theirs))
  member.receive('ack', { seqNo: probe.seqNo, payload: Buffer.alloc(0) })
  expect(member.sent('suspect', 1_500)).toContainEqual(expect.objectContaining({ node: 'old' }))
})
