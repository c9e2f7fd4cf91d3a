import { expect, test } from 'vitest'
import { ClusterChoice, type SavedChoice } from '../../../src/agent/client/cluster/choice.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import { Listeners } from '../../../src/base/listeners.ts'

/** A name begins with the letter of its cluster, or with `-` for none, and ends with `!` if the server yields. `a1>b1` reports `b1` beside itself. */
const serversOf = (names: string): ServerMember[] =>
  names.split(' ').map((name) => {
    const [id = '', other] = name.split('>')
    const beside = other && { cluster: other[0], address: other }
    return {
      id,
      address: id,
      cluster: id.replace(/[-\d!]/g, ''),
      yields: id.endsWith('!'),
      beside,
    } as ServerMember
  })

function client(saved?: Partial<SavedChoice>) {
  let alive: ServerMember[] = []
  const servers = {
    all: () => alive,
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
  expect([among('b1 b2 a1'), choice.toSave?.cluster]).toEqual(['a1', undefined])
  choice.settle()
  expect(choice.toSave?.cluster).toBe('a')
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

test('gossip moves it to a rebuilt cluster, but not to one that has run beside its own', () => {
  const { choice, among } = client({ excluded: ['b'] })
  choice.stopWaiting()
  choice.settle()
  expect(among('a1 -1')).toBe('a1 -1')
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

test('join lifts the ban on a copy before gossip has noticed that the original is gone', () => {
  const { choice, among } = client({})
  choice.settle()
  among('a1>a2')
  choice.ban('a1 a2')
  choice.noteManualJoin(serversOf('a1').map((server) => ({ ...server, address: 'a2' })))
  expect(choice.toSave?.excluded).toEqual([])
})

test('join with a yielding server does not move it later', () => {
  const { choice, among } = client({})
  choice.settle()
  among('a1 b1!')
  choice.noteManualJoin(serversOf('b1!'))
  expect(among('a1 b1')).toBe('a1')
})

test.each([
  ['a1>b1', [], []],
  ['a1 b1>a1', [], []],
  ['a1>a2', [], []],
  ['a1 b1', ['a', 'b', 'b'], ['b']],
  ['a1!>b1', ['b'], []],
  ['a1>b1 b1!', ['b'], []],
])('among %s, a client of a that has confirmed %j bans %j', (names, confirmed, bans) => {
  const { choice, among } = client({})
  choice.settle()
  for (const key of confirmed) choice.ban(key)
  among(names)
  expect(choice.toSave?.excluded).toEqual(bans)
})

test.each([
  [{}, true],
  [{ joining: 'former' }, false],
  [undefined, false],
])('with the saved choice %j, it may ban during its first join attempt: %s', (saved, mayBan) => {
  const { choice, among } = client(saved)
  among('a1 b1')
  expect(choice.mayBan('b')).toBe(mayBan)
})

test('a join address moves it to a banned cluster only while its own has no leader', () => {
  const { choice, among, reach } = client({ excluded: ['b'] })
  reach('b1')
  choice.settle()
  expect(among('b1')).toBe('')
  expect(among('b1>a1')).toBe('')
  choice.stopWaiting()
  expect([among('b1>a1'), among('b1'), among('b1 a1')]).toEqual(['', 'b1', 'b1'])
  expect(choice.returned()).toMatchObject([{ id: 'a1' }])
  choice.noteLeader('a')
  expect([among('b1 a1'), among('b1'), among('b1>a1 a1>b1')]).toEqual(['a1', 'b1', 'a1'])
  expect(choice.toSave).toEqual({ cluster: 'a', joining: 'same', excluded: ['b'] })
})

test.each([
  ['a copy', 'a2', 1],
  ['a cluster that the latest attempt did not reach', 'b1', 2],
])('a join answer lifts no ban on %s', (_, name, attempts) => {
  const { choice, among, reach } = client({ excluded: ['b', 'a2 a2'] })
  choice.stopWaiting()
  reach(name)
  for (let count = 0; count < attempts; count++) choice.settle()
  expect(among(name)).toBe('')
})

test('changed join settings stay pending while its servers run, and then make the move final', () => {
  const { choice, among, reach } = client({ joining: 'former' })
  reach('b1')
  choice.stopWaiting()
  choice.settle()
  choice.ban('b')
  expect([among('a1>b1'), choice.toSave?.joining]).toEqual(['a1', ''])
  expect(choice.conditions()).toMatchObject([{ code: 'two-clusters' }])
  expect([among('b1'), choice.conditions()]).toEqual(['b1', []])
  expect(choice.toSave).toEqual({ cluster: 'b', joining: 'same', excluded: [] })
})
