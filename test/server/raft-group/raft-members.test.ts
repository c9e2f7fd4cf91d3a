import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  canDoWithout,
  canWork,
  nextChange,
  type GroupView,
} from '../../../src/server/raft-group/raft-members.ts'
import {
  evaluateHealth,
  majorityOf,
  type ServerHealth,
} from '../../../src/server/raft-group/server-health.ts'
import { awaitedBeforeStop } from '../../../src/server/raft-group/stopping.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import type { Server } from '../../../src/raft/index.ts'

const voter = (id: string, address = `${id}:8300`): Server => ({ id, address, voter: true })
const nonVoter = (id: string, address = `${id}:8300`): Server => ({ id, address, voter: false })
const member = (id: string, more: Partial<ServerMember> = {}): ServerMember => ({
  id,
  node: `node-${id}`,
  host: id,
  address: `${id}:8300`,
  status: 'alive',
  expect: 0,
  build: '1.22.0',
  cluster: 'c',
  founded: 0,
  formatLevel: 1,
  accepts: [],
  ...more,
})
const failed = (id: string): ServerMember => member(id, { status: 'failed' })
const three = [voter('a'), voter('b'), voter('c')]
const nowMs = 100_000

interface Scene extends Partial<Omit<GroupView, 'settings' | 'health' | 'servers'>> {
  readonly settings?: Partial<GroupView['settings']>
  /** How long each server has been as it is; 60 s unless said. */
  readonly sinceMs?: Readonly<Record<string, number>>
  /** Names of servers that gossip no longer knows. */
  readonly names?: Readonly<Record<string, string>>
}

/** The group after the next change, `a` leading; undefined if there is none. Whoever gossip calls alive is healthy. */
function next(configured: readonly Server[], servers: readonly ServerMember[], scene: Scene = {}) {
  const { settings, sinceMs = {}, names = {}, ...more } = scene
  const health = configured.map(({ id }): [string, ServerHealth] => {
    const lastMs = sinceMs[id] ?? 60_000
    const healthy = servers.some((server) => server.id === id && server.status === 'alive')
    const silentMs = healthy ? 0 : lastMs
    return [id, { id, healthy, silentMs, sinceMs: nowMs - lastMs, lastIndex: 9, lastTerm: 1 }]
  })
  return nextChange({
    configuration: { servers: configured },
    servers,
    nameOf: (id) => names[id] ?? servers.find((server) => server.id === id)?.node,
    self: 'a',
    health: new Map(health),
    settings: { cleanupDeadServers: true, minQuorum: 0, serverStabilizationMs: 10_000, ...settings },
    nowMs,
    barred: new Set(),
    formatLevel: 1,
    cluster: 'c',
    ...more,
  })?.configuration.servers
}

test.each([
  ['', undefined, true],
  ['', 'c', true],
  ['c', 'c', true],
  ['other', undefined, false],
  ['other', 'c', false],
])('a server of cluster "%s" is added to cluster %s: %s', (theirs, cluster, isAdded) => {
  const group = next([voter('a')], [member('a'), member('b', { cluster: theirs })], { cluster })
  expect(group).toEqual(isAdded ? [voter('a'), nonVoter('b')] : undefined)
})

test('a group that gossip confirms stays as it is', () => {
  expect(next(three, [member('a'), member('b'), member('c')])).toBeUndefined()
})

test('a server that left loses its place, but the leader never removes itself', () => {
  const left = (id: string) => member(id, { status: 'left' })
  expect(next(three, [member('a'), member('b'), left('c')])).toEqual([voter('a'), voter('b')])
  expect(next(three, [left('a'), member('b'), member('c')])).toBeUndefined()
})

test('a server that moved is known by its new address', () => {
  const moved = member('c', { address: 'elsewhere:8300' })
  expect(next(three, [member('a'), member('b'), moved])).toEqual([
    voter('a'),
    voter('b'),
    voter('c', 'elsewhere:8300'),
  ])
})

describe('a server that lost its data directory', () => {
  const cases: readonly (readonly [string, ServerMember, Scene])[] = [
    ['at its old address', member('new', { address: 'c:8300' }), {}],
    ['under its old name', member('new', { node: 'consul-3' }), { names: { c: 'consul-3' } }],
  ]
  test.each(cases)('%s takes its own place at once', (_, newcomer, scene) => {
    const alive = [member('a'), member('b'), newcomer]
    const without = next(three, alive, scene) as Server[]
    expect(without).toEqual([voter('a'), voter('b')])
    const joined = next(without, alive, scene) as Server[]
    expect(joined).toEqual([...without, nonVoter('new', newcomer.address)])
    expect(next(joined, alive, { sinceMs: { new: 0 } })).toEqual([...without, voter('new', newcomer.address)])
  })

  test('replaces it after a while if its name is unknown', () => {
    const alive = [member('a'), member('b'), member('new')]
    const joined = next(three, alive) as Server[]
    expect(joined).toEqual([...three, nonVoter('new')])
    expect(next(joined, alive, { sinceMs: { new: 9_999 } })).toBeUndefined()
    const four = next(joined, alive, { sinceMs: { new: 10_000 } }) as Server[]
    expect(four).toEqual([...three, voter('new')])
    expect(next(four, alive)).toEqual([voter('a'), voter('b'), voter('new')])
  })

  test('takes no place that is only empty for now: another server of the group got the address', () => {
    const swapped = [voter('a', 'c:8300'), voter('b'), voter('c')]
    expect(next(swapped, [member('a', { address: 'c:8300' }), member('b')])).toBeUndefined()
  })
})

describe('the vote of a new server', () => {
  test.each([
    ['comes at once if the majority stays as large', [voter('a'), voter('b'), nonVoter('d')], 0, true],
    ['waits if more servers are then needed', [...three, nonVoter('d')], 9_999, false],
    ['comes when it has been healthy for long enough', [...three, nonVoter('d')], 10_000, true],
  ])('%s', (_, configured, sinceMs, votes) => {
    const alive = configured.map(({ id }) => member(id))
    const after = next(configured, alive, { sinceMs: { d: sinceMs } })
    expect(after?.some(({ id, voter: hasVote }) => id === 'd' && hasVote) ?? false).toBe(votes)
  })

  test('does not come while it is not healthy', () => {
    const joining = [voter('a'), voter('b'), nonVoter('d')]
    expect(next(joining, [member('a'), member('b'), failed('d')], { sinceMs: { d: 0 } })).toBeUndefined()
  })
})

describe('a dead server', () => {
  const five = [...three, voter('d'), voter('e')]
  const [a, b, c, d] = 'abcd'.split('').map((id) => member(id)) as [
    ServerMember,
    ServerMember,
    ServerMember,
    ServerMember,
  ]

  test('keeps its place among three: it may come back, and nothing is won without it', () => {
    expect(next(three, [a, b, failed('c')])).toBeUndefined()
    expect(next(three, [a, b])).toBeUndefined()
  })

  test('is removed once another has its place', () => {
    expect(next([...three, voter('d')], [a, b, failed('c'), d])).toEqual([voter('a'), voter('b'), voter('d')])
  })

  test('is removed like any other after gossip has dropped it', () => {
    expect(next([...three, voter('d')], [a, b, d])).toEqual([voter('a'), voter('b'), voter('d')])
  })

  test('is removed together with a second one, because the other three then tolerate a failure', () => {
    expect(next(five, [a, b, c, d, failed('e')])).toBeUndefined()
    const four = next(five, [a, b, c, failed('d'), failed('e')]) as Server[]
    expect(four).toEqual([...three, voter('e')])
    expect(next(four, [a, b, c, failed('d'), failed('e')])).toEqual(three)
  })

  test('without a vote is removed in any case', () => {
    expect(next([...three, nonVoter('d')], [a, b, c, failed('d')])).toEqual(three)
  })

  const four = [...three, voter('d')]
  test.each<[string, Scene]>([
    ['it was heard a moment ago', { sinceMs: { c: 9_999 } }],
    ['too few voters would remain', { settings: { minQuorum: 4 } }],
    ['cleanup is off', { settings: { cleanupDeadServers: false } }],
  ])('stays while %s', (_, scene) => {
    expect(next(four, [a, b, failed('c'), d], scene)).toBeUndefined()
  })
})

test('a server that an operator removed is not taken in again at once', () => {
  const alive = [member('a'), member('b'), member('c')]
  const two = [voter('a'), voter('b')]
  expect(next(two, alive, { barred: new Set(['c']) })).toBeUndefined()
  expect(next(two, alive)).toEqual([...two, nonVoter('c')])
})

test('only servers that support the format level are added, or replace another', () => {
  const alive = [member('a', { formatLevel: 2 }), member('b', { formatLevel: 2 }), member('c')]
  const lost = [voter('a'), voter('b'), voter('d', 'c:8300')]
  for (const group of [[voter('a'), voter('b')], lost]) {
    expect(next(group, alive, { formatLevel: 2 })).toBeUndefined()
    expect(next(group, alive)).toBeDefined()
  }
})

test('removing dead servers never takes a living one, and never makes the group weaker', async () => {
  const tolerance = (servers: readonly Server[], dead: number): number => {
    const voters = servers.filter((server) => server.voter).length
    return voters - dead - majorityOf(voters)
  }
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 9 }), fc.nat(4), (size, down) => {
      const group = Array.from({ length: size }, (_, number) => voter(String.fromCharCode(97 + number)))
      fc.pre(down < majorityOf(size) && size - down >= majorityOf(size))
      const members = group.map(({ id }, number) => (number < size - down ? member(id) : failed(id)))
      let now: readonly Server[] = group
      for (let after = next(now, members); after; after = next(now, members)) now = after
      const dead = now.filter(({ id }) =>
        members.some((one) => one.id === id && one.status === 'failed'),
      ).length
      expect(now.length - dead).toBe(size - down)
      expect(tolerance(now, dead)).toBeGreaterThanOrEqual(tolerance(group, down))
    }),
    { seed: 1 },
  )
})

test.each([
  ['one of three that all live', 'abc', 'abc', true],
  ['one of three when another is dead', 'abc', 'ab', false],
  ['one of two: the other would be alone', 'ab', 'ab', false],
  ['a dead one', 'abc', 'bc', true],
  ['a server without a vote', 'bc', 'bc', true],
])('the group can do without %s', (_, group, alive, expected) => {
  const configuration = { servers: group.split('').map((id) => voter(id)) }
  expect(canDoWithout('a', configuration, (id) => alive.includes(id))).toBe(expected)
})

test.each([
  ['one of two that live', 'ab', 'ab', true],
  ['the last one', 'a', 'a', false],
  ['one of three when another is dead', 'abc', 'ab', false],
  ['one of four when another is dead', 'abcd', 'abc', true],
])('an operator can take out %s, for the rest can work', (_, group, alive, expected) => {
  const others = {
    servers: group
      .slice(1)
      .split('')
      .map((id) => voter(id)),
  }
  expect(canWork(others, (id) => alive.includes(id))).toBe(expected)
})

describe('servers that stop', () => {
  const leaves = (id: string) => member(id, { stopping: 'leaves' })
  const voters = (ids: string) => ids.split('').map((id) => voter(id))
  const members = (ids: string, leaving: string) =>
    ids.split('').map((id) => (leaving.includes(id) ? leaves(id) : member(id)))
  /** The voters that remain when the leader has nothing more to change. */
  function settled(group: readonly Server[], servers: readonly ServerMember[], scene: Scene = {}): string {
    const changed = next(group, servers, scene)
    return changed
      ? settled(changed, servers, scene)
      : group.flatMap((each) => (each.voter ? each.id : [])).join('')
  }

  test.each([
    ['abcdef', 'bcd', 'aef'],
    ['abcdef', 'def', 'abc'],
    ['abcde', 'bcd', 'ade'],
    ['abc', 'b', 'abc'],
    ['abcde', 'abcde', 'abcde'],
  ])('of %s, with %s asking to leave, the leader keeps %s', (group, leaving, kept) => {
    expect(settled(voters(group), members(group, leaving))).toBe(kept)
  })

  test('a failed voter does not count as one that remains', () => {
    expect(settled(voters('abcde'), [...members('abcd', 'b'), failed('e')])).toBe('abcde')
  })

  test('a successor gets its vote at once, and then the old server may leave', () => {
    const scene = { sinceMs: { d: 0 } }
    expect(settled([...three, nonVoter('d')], members('abcd', ''), scene)).toBe('abc')
    expect(settled([...three, nonVoter('d')], members('abcd', 'b'), scene)).toBe('acd')
  })

  test('a successor that is short of space gets its vote only to keep the majority', () => {
    const short = member('d', { capacity: { bytes: 1, source: 'memory', isDiskFull: false, isShort: true } })
    const group = [...three, nonVoter('d')]
    const outcomeBeside = (c: ServerMember) => {
      const servers = [member('a'), leaves('b'), c, short]
      const configuration = { servers: group }
      const replica = { silentMs: 0, lastIndex: 9, lastTerm: 1 }
      const view = {
        configuration,
        replicas: new Map(group.map(({ id }) => [id, replica])),
        member: (id: string) => servers.find((each) => each.id === id),
        leader: { commit: 9, lastTerm: 1 },
        settings: { lastContactThresholdMs: 200, maxTrailingLogs: 250 },
        nowMs,
      }
      const others = servers.filter(({ id, status }) => id !== 'b' && status === 'alive')
      return [
        next(group, servers, { health: evaluateHealth(view, new Map()) } as Scene)?.at(-1),
        awaitedBeforeStop({ self: 'b', leaves: true, configuration, others, cleanupDeadServers: true }),
      ]
    }
    expect(outcomeBeside(member('c'))).toEqual([undefined, undefined])
    expect(outcomeBeside(failed('c'))).toEqual([voter('d'), 'successor'])
  })

  test('a successor at the same address gets its vote after its predecessor is removed', () => {
    const successor = member('e', { address: 'd:8300' })
    const group = [...voters('abcd'), nonVoter('e', 'd:8300')]
    const health = group.map(({ id }): [string, ServerHealth] => [
      id,
      { id, healthy: id !== 'd', silentMs: id === 'd' ? 3_000 : 0, sinceMs: 0, lastIndex: 9, lastTerm: 1 },
    ])
    const unnoticed = { health: new Map(health) } as Scene
    expect(settled(group, [...members('abcd', ''), successor], unnoticed)).toBe('abcd')
    expect(settled(group, [...members('abc', ''), failed('d'), successor], { sinceMs: { d: 5_000 } })).toBe(
      'abce',
    )
    const justElected = { sinceMs: { d: 500 } }
    expect(next(group, [...members('abc', ''), failed('d'), successor], justElected)).toBeUndefined()
  })

  /** What `a` waits for. `running`: the others; capitals are stopping too. */
  test.each([
    ['abc', 'bc', true, undefined],
    ['abc', 'bcd', true, 'successor'],
    ['abc', 'bcd', false, 'successor'],
    ['abcd', 'bcd', true, 'removal'],
    ['abcd', 'bcd', false, undefined],
    ['abcd', 'cd', false, 'cleanup'],
    ['abc', 'c', false, undefined],
    ['abcde', 'de', false, undefined],
    ['abcdef', 'BCdef', true, 'removal'],
    ['abcde', 'BCDE', true, undefined],
    ['abcde', 'BCDEfgh', true, 'successor'],
    ['bcd', 'bcd', true, undefined],
  ])('a server of %s, beside %s, leaving: %s, waits for %s', (group, running, isLeaving, expected) => {
    const others = running.split('').map((id) => (id < 'a' ? leaves(id.toLowerCase()) : member(id)))
    const view = { self: 'a', leaves: isLeaving, others, cleanupDeadServers: true }
    expect(awaitedBeforeStop({ ...view, configuration: { servers: voters(group) } })).toBe(expected)
  })
})

test('of two servers that retire together one loses its vote, and keeps the log until it has left', () => {
  const retiring = (id: string) => member(id, { stopping: 'retires' })
  const demoted = [voter('a'), nonVoter('b'), voter('c')]
  expect(next(three, [member('a'), retiring('b'), retiring('c')])).toEqual(demoted)
  expect(next(demoted, [member('a'), retiring('b'), retiring('c')])).toBeUndefined()
  expect(next(demoted, [member('a'), member('b', { status: 'left' }), member('c')])).toEqual([
    voter('a'),
    voter('c'),
  ])
  expect(next(demoted, [member('a'), member('b'), member('c')])).toEqual(three)
})
