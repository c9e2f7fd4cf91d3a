import { expect, test } from 'vitest'
import { ClusterChoice, type SavedChoice } from '../../../src/agent/client/cluster/choice.ts'
import { watchCoexistence } from '../../../src/agent/client/cluster/coexistence.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import { jsonReply } from '../../../src/api/replies.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import type { ServerIdentity } from '../../../src/ports/operator.ts'
import { ManualClock } from '../../support/manual-clock.ts'

/** A name begins with the letter of its cluster, or with `-` for none, and ends with `!` if the server yields. */
const serversOf = (names: string): ServerMember[] =>
  names
    .split(' ')
    .map(
      (id) =>
        ({ id, address: id, cluster: id.replace(/[-\d!]/g, ''), yields: id.endsWith('!') }) as ServerMember,
    )

function client(saved?: Partial<SavedChoice>) {
  let alive: ServerMember[] = []
  const servers = {
    alive: () => alive,
    changes: new Listeners(),
    reached: new Listeners<[readonly ServerMember[]]>(),
  }
  const choice = new ClusterChoice(
    servers,
    'same',
    saved && { cluster: 'a', joining: 'same', excluded: [], ...saved },
  )
  const among = (names: string): string => {
    alive = serversOf(names)
    servers.changes.notify()
    return choice
      .alive()
      .map(({ id }) => id)
      .join(' ')
  }
  return { choice, servers, among, reach: (names: string) => servers.reached.notify(serversOf(names)) }
}

test('a new client takes the cluster of its join address, and any other only until that answers', () => {
  const { choice, among, reach } = client()
  expect(among('b1 b2')).toBe('')
  choice.stopWaiting()
  expect([among('b1 b2'), choice.toSave]).toEqual(['b1 b2', undefined])
  reach('a1')
  expect([among('b1 b2 a1'), choice.toSave?.cluster]).toEqual(['a1', 'a'])
})

test.each([
  [undefined, 'b1'],
  [{}, 'a1'],
])(
  'with the saved choice %j, join addresses of a lone founder and of another cluster lead to %s',
  (saved, chosen) => {
    const { servers, among, reach } = client(saved)
    servers.reached.notify(serversOf('a1').map((server) => ({ ...server, expect: 1 })))
    expect(among('a1')).toBe('a1')
    reach('b1')
    expect(among('a1 b1')).toBe(chosen)
  },
)

test('a restarted client keeps its cluster, whatever it meets first', () => {
  const { among, reach } = client({})
  expect(among('b1')).toBe('')
  expect(among('b1 a1')).toBe('a1')
  reach('b1')
  expect(among('b1 a1')).toBe('a1')
})

test.each<[string, Partial<SavedChoice> | undefined, boolean, string]>([
  ['no saved cluster', undefined, false, 'c1'],
  ['no saved cluster and a join address that answers first', undefined, true, 'b1'],
  ['changed join settings', { joining: 'former' }, false, 'b1'],
])('a client with %s meets its former pool', (_, saved, isJoinFirst, chosen) => {
  const { choice, among, reach } = client(saved)
  if (isJoinFirst) reach('b1')
  choice.noteFormerPool(serversOf('c1'))
  reach('b1')
  expect(among('b1 c1')).toBe(chosen)
})

test.each([
  { former: 3, joined: 3, isLate: false, chosen: 'b1' },
  { former: 1, joined: 3, isLate: false, chosen: 'b1' },
  { former: 3, joined: 1, isLate: false, chosen: 'c1' },
  { former: 3, joined: 3, isLate: true, chosen: 'c1' },
])('a join address in a former pool with two clusters: %o', ({ former, joined, isLate, chosen }) => {
  const { choice, servers, among } = client()
  choice.noteFormerPool(serversOf('c1').map((server) => ({ ...server, expect: former })))
  if (isLate) choice.settle()
  const behind = serversOf('b1').map((server) => ({ ...server, expect: joined }))
  choice.noteJoinInFormerPool(behind)
  servers.reached.notify(behind)
  expect(among('b1 c1')).toBe(chosen)
})

test('it moves to a rebuilt cluster, but not to one that it has seen beside its own', () => {
  const { choice, among, reach } = client({ excluded: ['b'] })
  choice.settle()
  expect(among('a1 -1')).toBe('a1 -1')
  reach('b1')
  expect(among('b1 -1')).toBe('')
  expect(choice.conditions()).toMatchObject([{ code: 'cluster-unreachable' }])
  expect([among('b1 c1'), choice.conditions()]).toEqual(['c1', []])
})

test('a server that yields releases it, and is used only if there is no other', () => {
  const { choice, among } = client({ excluded: ['b'] })
  choice.settle()
  expect([among('a1!'), choice.hasServers]).toEqual(['a1!', false])
  expect(among('a1! b1')).toBe('b1')
})

test('changed join settings move it, unless they also lead to its cluster', () => {
  const { among, reach } = client({ joining: 'former', excluded: ['b'] })
  reach('b1')
  expect(among('a1 b1')).toBe('b1')
  reach('a1')
  expect(among('a1 b1')).toBe('a1')
})

test('join moves it within its pool, but a wrong address changes nothing', () => {
  const { choice, among } = client({ excluded: ['b'] })
  among('a1 b1')
  choice.noteManualJoin(serversOf('c1'))
  expect(among('a1 b1 c1')).toBe('a1')
  choice.noteManualJoin(serversOf('b1'))
  expect(among('a1 b1')).toBe('b1')
})

test('join with a yielding server does not move it later', () => {
  const { choice, among } = client({})
  choice.settle()
  among('a1 b1!')
  choice.noteManualJoin(serversOf('b1!'))
  expect(among('a1 b1')).toBe('a1')
})

test.each<[string, Record<string, Partial<ServerIdentity>>, boolean]>([
  ['both have a leader', {}, true],
  ['the other has no leader', { b1: { HasLeader: false } }, false],
  ['its own has no leader', { a1: { HasLeader: false } }, false],
  ['a rebuilt server answers at the old address', { a1: { Cluster: 'b' } }, false],
  ['one process answers twice', { a1: { Process: 'b1' } }, false],
])('gossip shows two clusters, and %s', async (_, answers, isExcluded) => {
  const { choice, servers, among } = client({})
  const clock = new ManualClock()
  const request = async (address: string) =>
    jsonReply({ Cluster: address[0], Process: address, HasLeader: true, ...answers[address] })
  watchCoexistence({ choice, servers, clock, link: { request } })
  among('a1 b1')
  await clock.advanceUntil(() => clock.nowMs() > 1_000)
  expect(choice.excludes('b')).toBe(isExcluded)
})
