/** One stream: subscriptions, acknowledgements, timers, and the route of a dialer. */
import { afterEach, describe, expect, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { Session } from '../../../src/features/peering/link/session.ts'
import { Workload } from '../../../src/features/peering/link/workload.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { encode, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import type { PeeringPatch } from '../../../src/features/peering/state/peerings.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { list, resource, subscriptions } from './far-side.ts'
import { identityFor } from './identity.ts'
import { asDialer, Leader, withoutDialing, type FarEnd } from './world.ts'

let leader: Leader
afterEach(() => leader?.stop())

function connected(patch: PeeringPatch = {}): FarEnd {
  leader = new Leader(withoutDialing).accept('east', patch).lead()
  return leader.connect()
}

const requestsAt = ({ received }: FarEnd) => received.splice(0).flatMap(({ request }) => request ?? [])
const { service: services, list: lists, roots, addresses } = resourceTypes

test.each([
  ['an acceptor', {}, [services, lists], ''],
  ['a dialer', asDialer, [services, lists, roots, addresses], 'far-id'],
])('%s subscribes to what it stores', async (_, patch, types, peerId) => {
  const far = connected(patch)
  await leader.pass()
  expect(requestsAt(far).map((each) => [each.type, each.peerId ?? ''])).toEqual(
    types.map((type) => [type, peerId]),
  )
})

test.each([
  ['a nonce', lists, 'n'.repeat(256), true],
  ['no nonce', lists, '', false],
  ['a long nonce', lists, 'n'.repeat(257), false],
  ['an unknown type', 'other', '1', false],
])('a resource with %s is acknowledged: case %#', async (_, type, nonce, isAcknowledged) => {
  const far = connected(asDialer)
  await leader.pass()
  requestsAt(far)
  await far.send({ resource: { type, nonce } })
  expect([requestsAt(far), far.status]).toEqual([
    isAcknowledged ? [{ peerId: 'far-id', type, nonce }] : [],
    undefined,
  ])
})

test('the link keeps the time of the last heartbeat, resource and export, and the imported names', async () => {
  const far = connected()
  const link = leader.link()
  const times = () => (['heartbeat', 'receive', 'send'] as const).map((traffic) => link.lastMs(traffic))
  expect([times(), link.stream?.importedNames]).toEqual([[undefined, undefined, undefined], undefined])
  await far.send({ heartbeat: {} })
  await far.send(list('Mail', 'consul'))
  await far.send(...subscriptions)
  expect(link.stream?.importedNames).toEqual(['Mail'])
  await far.hangUp()
  expect([times(), link.stream]).toEqual([[1_000_000, 1_000_100, 1_000_200], undefined])
})

test('any bytes put off the end of a silent stream, which then leaves no timer', async () => {
  const far = connected()
  await leader.pass(30_000)
  far.channel.call.stream.write(Buffer.of(0))
  await leader.pass(39_000)
  expect(far.status).toBeUndefined()
  await leader.pass(1_000)
  expect(far.status).toEqual({ code: 9, text: 'the peer was silent for 40 s' })
  expect(far.received.filter(({ heartbeat }) => heartbeat)).toHaveLength(4)
  leader.stop()
  expect(leader.clock.pending).toBe(0)
})

test('a stream that has been replaced no longer counts', async () => {
  const first = connected()
  await first.send(list())
  const second = leader.connect()
  await first.send({ terminated: {} })
  await first.hangUp()
  await second.send(list())
  expect([second.status, leader.peering().state]).toEqual([undefined, 'ACTIVE'])
})

test('a peer that never reads its acknowledgements loses the stream', async () => {
  leader = new Leader().accept().lead()
  const { call, far } = leader.newCall()
  const link = leader.link()
  void link.run(new Session({ link, channel: new Channel(call), address: '' }, leader.namespace.sessionPorts))
  for (let count = 0; count < 18; count++) call.stream.write(Buffer.alloc(2 ** 20))
  await far.send(list())
  expect(far.status?.text).toBe('the peer does not read')
})

test('a closed link takes no stream', () => {
  connected()
  const link = leader.link()
  leader.stop()
  const channel = new Channel(leader.newCall().call)
  expect(() => link.run(new Session({ link, channel, address: '' }, leader.namespace.sessionPorts))).toThrow(
    'a closed link',
  )
})

describe("a dialer's route", () => {
  const { certificate } = identityFor('far.name')
  const stored = { roots: ['old'], addresses: ['old:1'] }
  const rootsOf = (...all: string[]) => resource(roots, '', encode('TrustBundle', { roots: all }))
  const addressesOf = (...names: string[]) => resource(addresses, '', encode('Names', { names }))

  test.each([
    ['new roots', [rootsOf(certificate)], { roots: [certificate] }],
    ['new addresses', [addressesOf('a:1', 'b:1')], { addresses: ['a:1', 'b:1'] }],
    ['empty lists', [rootsOf(), addressesOf()], {}],
    [
      'a root that is no certificate',
      [rootsOf(certificate, 'x'), addressesOf('a:1')],
      { addresses: ['a:1'] },
    ],
    ['an address without a port', [addressesOf('a:1', 'b')], {}],
    ['65 addresses', [addressesOf(...Array.from({ length: 65 }, (_, at) => `a:${at + 1}`))], {}],
  ])('after %s, it has only what is usable, which it stores once', async (_, frames, changed) => {
    const far = connected({ ...asDialer, ...stored })
    await far.send(...frames)
    await leader.pass(2_000)
    expect(leader.peering()).toMatchObject({ ...stored, ...changed })
    const { index } = leader.registry
    await far.send(...frames)
    await leader.pass(2_000)
    expect(leader.registry.index).toBe(index)
  })

  test('a late change does not reach a peering that has another secret by then', async () => {
    const far = connected({ ...asDialer, ...stored })
    await far.send(list())
    const release = leader.holdWrites()
    await far.send(addressesOf('a:1'))
    await leader.pass(2_000)
    leader.update({ streamSecret: 'of another peer' })
    release()
    await leader.pass()
    expect(leader.peering()).toMatchObject(stored)
  })
})

describe('the workload', () => {
  async function restsAfter(...busyTimes: number[]): Promise<number[]> {
    const clock = new ManualClock()
    const workload = new Workload(clock)
    const rests: number[] = []
    clock.after = (delayMs, run) => (rests.push(delayMs), queueMicrotask(run), () => {})
    function* work(ms: number) {
      clock.advance(ms / 2)
      yield
      clock.advance(ms / 2)
    }
    for (const ms of busyTimes) {
      await workload.run(work(ms))
      await workload.rest(new Cancellation())
    }
    return rests
  }

  test('a peer rests nine times as long as it has worked, for at most 2 s, and tiny rests add up', async () => {
    expect(await restsAfter(10, 1_000, 0.5, 0.5, 0)).toEqual([90, 2_000, 9])
  })
})

test('a peer that keeps the leader busy waits before its next message is read', async () => {
  const far = connected()
  await leader.pass()
  requestsAt(far)
  const link = leader.link()
  link.noteTraffic = () => leader.clock.advance(100)
  await far.send(list('a'), list('b'))
  expect(requestsAt(far)).toHaveLength(1)
  await leader.pass(800)
  expect(requestsAt(far)).toHaveLength(1)
})
