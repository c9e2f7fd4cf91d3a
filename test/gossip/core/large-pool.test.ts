import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { nodeStateOf } from '../../../src/gossip/core/state-encoder.ts'
import { FrameReader } from '../../../src/gossip/wire/frame.ts'
import { decodePacket } from '../../../src/gossip/wire/packet.ts'
import { Member, peerAddress } from '../support/member.ts'
import { Network } from '../support/network.ts'

const none = Buffer.alloc(0)
const nameOf = (at: number) => `a-member-with-a-long-name-${at}`
const vsn = Buffer.of(1, 5, 2, 2, 5, 4)
const node = (name: string, at: number) => ({
  name,
  addr: Buffer.of(10, 0, at >> 8, at),
  port: 8301,
  meta: none,
  incarnation: 1,
  state: 0,
  vsn,
})
const crowd = Array.from({ length: 500 }, (_, at) => node(nameOf(at), at + 2))

/** A member whose gossip about others will last for minutes. */
function withBacklog(): Member {
  const member = new Member()
  for (let at = 0; at < 2_000; at++) member.receiveAlive(nameOf(at), 2)
  return member
}

test('refutations, our own and those of others, are sent in full before a backlog', () => {
  const member = withBacklog()
  member.receiveAlive('x', 3)
  for (const name of ['me', 'x']) member.receive('suspect', { node: name, incarnation: 1, from: nameOf(0) })
  member.receiveAlive('x', 3, { incarnation: 2 })
  const sent = Object.groupBy(member.sent('alive', 1_200), (alive) => alive.node)
  expect([sent['me']?.length, sent['x']?.length]).toEqual([16, 16])
})

test('events and queries share the packets with a backlog, and an expired query is dropped', () => {
  const member = withBacklog()
  const { serf } = member.core
  serf.events.fire({ name: 'deploy', payload: Buffer.alloc(300), coalesce: false })
  expect(member.sentSerf('userEvent', 5_000)).toHaveLength(16)
  serf.queries.ask(
    { name: 'load', payload: Buffer.alloc(300), timeoutMs: 1_000 },
    { onAnswer() {} },
    () => {},
  )
  expect(member.sentSerf('query', 1_000).length).toBeGreaterThan(2)
  expect([member.sentSerf('query', 1_000), serf.stats()['query_queue']]).toEqual([[], '0'])
})

test('a starting member gossips only about itself and the newest members, and sends its refutation straight to its contact', () => {
  const member = new Member()
  const nodes = [...crowd, { ...node('me', 1), incarnation: 7, state: 2 }]
  member.core.merge({ join: true, nodes, userState: none }, true, peerAddress)
  const [packet] = member.core.takeEffects().packets
  expect(packet?.to).toEqual(peerAddress)
  expect(decodePacket(packet!.bytes).messages[0]).toMatchObject({
    kind: 'alive',
    body: { node: 'me', incarnation: 8 },
  })
  expect(new Set(member.sent('alive', 5_000).map((alive) => alive.node))).toEqual(
    new Set(nodes.slice(-32).map(({ name }) => name)),
  )
})

test('a contact that knows far less than an earlier one is sent the whole state', () => {
  const { core } = new Member()
  core.merge({ join: true, nodes: crowd, userState: none }, true, { host: '10.0.0.2', port: 8301 })
  core.merge({ join: true, nodes: [node('alone', 999)], userState: none }, true, peerAddress)
  expect(core.takeEffects().exchanges).toEqual([{ to: peerAddress, join: false }])
})

test.each([
  [4, 'smaller', 3_000],
  [4, 'larger', 3_000],
  [40, 'smaller', 120_000],
])('pools of 60 and %i members converge if a member of the %s one joins', (size, joining, withinMs) => {
  const network = new Network(1)
  const [large] = network.settle(60)
  const [small, ...others] = Array.from({ length: size }, (_, at) => network.add(`other-${at}`))
  for (const host of others) network.join(host, small!)
  network.run(5_000)
  if (joining === 'smaller') network.join(small!, large!)
  else network.join(large!, small!)
  const isWhole = () => network.hosts.every(({ core }) => core.serf.members().length === 60 + size)
  expect(network.run(withinMs, isWhole)).toBeLessThan(withinMs)
})

test('the state of a large pool is current after each kind of change', () => {
  const member = withBacklog()
  const { core } = member
  for (const change of [
    () => {},
    () => member.receiveAlive('new', 4),
    () => member.receiveAlive(nameOf(300), 2, { incarnation: 2, meta: Buffer.from('web') }),
    () => member.receive('suspect', { node: nameOf(700), incarnation: 1, from: 'new' }),
    () => member.receiveSerf('join', { node: nameOf(5), lTime: 900 }),
    () => core.serf.setTags({ role: 'other' }),
  ]) {
    change()
    const body = {
      join: false,
      nodes: core.serf.swim.peers().map(nodeStateOf),
      userState: core.serf.sharedState(),
    }
    expect(
      isDeepStrictEqual(new FrameReader().push(core.localState(false)), { kind: 'pushPull', body }),
    ).toBe(true)
  }
})

test('a member that learns of a large pool from a fellow newcomer gets no earlier events', () => {
  const network = new Network(1)
  const [contact] = network.settle(50)
  contact!.core.serf.events.fire({ name: 'deploy', payload: none, coalesce: false })
  network.run(5_000)
  const [a, b] = [network.add('a'), network.add('b')]
  network.join(b, a)
  for (const host of [a, b]) {
    network.join(host, contact!)
    network.run(500)
  }
  expect([b.core.serf.members().length, a.userEvents, b.userEvents]).toEqual([52, [], []])
})
