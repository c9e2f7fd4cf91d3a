/** What the leader does with invalid or oversized messages. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import { instance, instances, list, resource, service } from './far-side.ts'
import { Leader } from './world.ts'

let leader: Leader
beforeEach(() => void (leader = new Leader().accept().lead()))
afterEach(() => leader.stop())

test('an unreadable service keeps its rows, and stops no other', async () => {
  const far = leader.connect()
  await far.send(list('a', 'b'), service('a', [instance('a', 1)]))
  await far.send(
    resource(resourceTypes.service, 'a', Buffer.of(0x0a, 0x7f, 1)),
    service('b', [instance('b', 1)]),
  )
  expect([leader.rows(), far.status]).toEqual([['a-1', 'b-1'], undefined])
  expect(leader.conditions()['peering-incomplete']).toContain('import of a: it keeps its last instances')
})

test('an invalid or repeated instance is skipped, and reported until it is gone', async () => {
  const far = leader.connect()
  const twin = instance('a', 1, { Node: { Node: 'N1' }, status: 'critical' })
  await far.send(list('a'), service('a', [instance('a', 1), instance('other', 2), twin]))
  expect(leader.rows()).toEqual(['a-1'])
  expect(leader.conditions()['peering-incomplete']).toContain(
    '2 instances skipped, the first because it belongs to "other"',
  )
  await far.hangUp()
  expect(leader.conditions()).toHaveProperty('peering-incomplete')
  await leader.connect().send(list('a'), service('a', [instance('a', 1)]))
  expect(leader.conditions()).toEqual({})
})

const megabytes = (name: string) => resource(resourceTypes.service, name, Buffer.alloc(7 * 2 ** 20))
test.each([
  ['a message above 8 MiB', () => [Buffer.alloc(8 * 2 ** 20 + 1)], 8, 'may have 8 MiB'],
  ['messages above 32 MiB', () => ['a', 'b', 'c', 'd', 'e'].map(megabytes), 8, 'exceed 32 MiB'],
  [
    'a list of 30,000 names',
    () => [list(...Array.from({ length: 30_000 }, String))],
    8,
    'more than 10000 values',
  ],
  ['a malformed frame', () => [Buffer.of(0x1a, 0x7f)], 12, 'malformed'],
])('%s ends the stream, and leaves the rows', async (_, frames, code, text) => {
  const far = leader.connect()
  await far.send(list('x'), service('x', [instance('x', 1)]))
  await far.send(...frames())
  expect(far.status).toEqual({ code, text: expect.stringContaining(text) })
  expect(leader.rows()).toEqual(['x-1'])
})

test('an acceptor takes no roots or addresses from its dialer', async () => {
  const far = leader.connect()
  await far.send(list(), resource(resourceTypes.addresses, 'server-addrs', Buffer.from('\n\x03a:1')))
  expect(leader.peering().addresses).toEqual([])
})

test("Consul's invented sidecars take no room, however large they are", async () => {
  const far = leader.connect()
  const sidecar = { Node: { Meta: { pad: 'x'.repeat(100_000) } }, Service: { Kind: 'connect-proxy' } }
  for (let number = 0; number < 20; number++) {
    const name = `s${number}-sidecar-proxy`
    await far.send(service(name, instances(name, 1, 20, sidecar)))
  }
  await far.send(list('a'), service('a', [instance('a', 1, sidecar), instance('a', 2)]))
  expect([far.status, leader.rows()]).toEqual([undefined, ['a-2']])
  await far.send(service('a', [instance('a', 2, sidecar)]))
  expect(leader.rows()).toEqual([])
})
