/** `Belonging` and `Gates` together, on a pool whose members are what the test says. */
import { afterEach, expect, test, vi } from 'vitest'
import { Belonging } from '../../../../src/agent/membership/belonging/belonging.ts'
import { Gates } from '../../../../src/agent/membership/belonging/gates.ts'
import type { Home } from '../../../../src/agent/membership/belonging/home-file.ts'
import { ServerDirectory } from '../../../../src/agent/membership/server-directory.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import type { Meeting, PoolMember } from '../../../../src/gossip/index.ts'
import { FakePool, serverMember } from '../../../server/fake-pool.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

const [ours, theirs] = ['aaaaaaaa-1', 'bbbbbbbb-1']
const own = serverMember('own', 'dc1', { tags: { cluster: ours } })
const other = serverMember('other', 'dc1', { tags: { cluster: theirs, founded: '1000' } })
const theirClient = serverMember('web', 'dc1', { tags: { role: 'node', uses: 'bbbbbbbb' } })

afterEach(() => void vi.useRealTimers())

function agent(kind: 'client' | 'new client' | 'server' | 'empty server', entries = ['entry']) {
  const isServer = kind.endsWith('server')
  const fake = new FakePool(serverMember('me', 'dc1', isServer ? {} : { tags: { role: 'node' } }))
  const directory = new ServerDirectory()
  const home = { cluster: ours, servers: ['own-host:8301'], heardAtMs: Date.now(), entries }
  const saved: Home[] = []
  const save = async (each: Home): Promise<void> => void saved.push(each)
  const file = { loaded: kind === 'client' ? home : undefined, entries, save }
  const place = { datacenter: 'dc1', port: 8301 }
  const belonging = new Belonging({ directory, file, place, isServer, log: silentLogger })
  if (kind === 'server') belonging.useData(() => ours)
  const stop = belonging.follow({
    ...fake.pool,
    sayFarewell: () => void fake.orders.push('farewell'),
    expel: (whom) => void fake.orders.push(`expel ${whom}`),
  })
  directory.follow(fake.pool)
  const clock = new ManualClock()
  const gates = new Gates({ belonging, directory, clock })
  const attempt = (...answers: Meeting[]): void => belonging.joinRules().judge?.(answers, true)
  const codes = () => [...belonging.conditions(), ...gates.conditions()].map(({ code }) => code)
  return { clock, fake, belonging, gates, attempt, codes, saved, stop }
}

/** By default, an answer from a cluster that is an hour old. */
function state(members: readonly PoolMember[], changes: Partial<Meeting> = {}): Meeting {
  const how = { isAnswer: true, isJoin: true, isNamed: true }
  return { from: { host: 'x', port: 8301 }, ...how, mark: 'bbbbbbbb', nowMs: 4_600_000, members, ...changes }
}
const call = { isAnswer: false, isNamed: false }

test('two-clusters ends when the join addresses no longer lead to the other cluster', () => {
  const { fake, attempt, codes } = agent('client')
  fake.tell('join', own)
  attempt(state([other]))
  expect(codes()).toEqual(['two-clusters'])
  attempt()
  expect(codes()).toEqual([])
})

test.each([
  { repliesFrom: ours, joins: ours },
  { repliesFrom: theirs, joins: theirs },
])('only replies of its own cluster shorten the silence: $repliesFrom', ({ repliesFrom, joins }) => {
  vi.useFakeTimers({ toFake: ['Date'] })
  const { belonging, attempt } = agent('client')
  vi.setSystemTime(Date.now() + 7_200_000)
  belonging.noteReply(repliesFrom)
  attempt()
  attempt(state([other]))
  expect(belonging.clusterId).toBe(joins)
})

test('the time of the last reply is saved at a stop, and every ten minutes', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: 0 })
  const { belonging, saved, stop } = agent('client')
  for (const nowMs of [1_000, 600_001, 700_000]) {
    vi.setSystemTime(nowMs)
    belonging.noteReply(ours)
  }
  await stop()
  expect(saved.map(({ heardAtMs }) => heardAtMs)).toEqual([600_001, 700_000])
})

test('an agent without retry_join forgets its servers when it leaves', async () => {
  const { fake, saved, stop } = agent('client', [])
  await stop()
  fake.tell('update', { ...fake.pool.self(), status: 'left' })
  await stop()
  expect(saved.map(({ servers }) => servers)).toEqual([['own-host:8301'], []])
})

test("a move from running servers says farewell and drops all members; one from lost servers keeps Consul's", () => {
  const [served, lost] = [agent('client'), agent('client')]
  served.fake.tell('join', own)
  for (const { belonging } of [served, lost]) belonging.commandRules(true).judge?.([state([other])], true)
  expect([served.fake.orders, lost.fake.orders]).toEqual([['farewell', 'expel all'], ['expel refused']])
})

test.each([
  { entries: [], joins: theirs },
  { entries: ['entry'], joins: undefined },
])("a new agent takes a caller's cluster only without join addresses: $entries", ({ entries, joins }) => {
  const { belonging, gates } = agent('new client', entries)
  expect(gates.onStranger()).toBe(joins !== undefined)
  gates.meet(state([other], call))
  expect(belonging.clusterId).toBe(joins)
})

test('an empty server is undecided from the first answer of a cluster until it has entered it', () => {
  const { belonging } = agent('empty server')
  const rules = belonging.joinRules()
  rules.see?.(state([other]))
  expect(belonging.isUndecided).toBe(true)
  rules.judge?.([state([other])], true)
  expect([belonging.isUndecided, belonging.clusterId]).toEqual([false, theirs])
})

test('an empty server is free again when the cluster that it waits for is lost', () => {
  const { fake, belonging, attempt } = agent('empty server')
  attempt(state([other]))
  fake.tell('join', other)
  fake.tell('failed', { ...other, status: 'failed' })
  expect([belonging.clusterId, fake.orders]).toEqual([undefined, ['expel refused']])
})

test.each<[string, PoolMember[], string, string | undefined]>([
  ['the mark of another cluster', [theirClient], 'bbbbbbbb', 'belongs to cluster bbbbbbbb'],
  ['no mark, and only servers of another cluster', [other], '', 'belongs to cluster bbbbbbbb'],
  ['no mark, and servers of both', [other, own], '', undefined],
  ['no mark, and no server', [theirClient], '', undefined],
  ['another datacenter', [serverMember('far', 'dc2')], 'bbbbbbbb', 'wrong datacenter'],
  ['a WAN port', [serverMember('far.dc1', 'dc1', { port: 8302 })], '', 'its WAN port'],
])('a state with %s', (_, members, mark, refusal) => {
  expect(agent('server').gates.refuseState(state(members, { mark }))).toEqual(
    refusal && expect.stringContaining(refusal),
  )
})

test.each<[string, PoolMember[], string, string?]>([
  ['has servers', [theirClient, other], 'a server never changes its cluster'],
  ['knows no server', [theirClient], '"proconsul operator adopt bbbbbbbb"'],
  ['is adopted', [theirClient], 'asked to move here', 'bbbbbbbb'],
  ['has lost its servers', [theirClient, { ...other, status: 'failed' }], 'operator adopt bbbbbbbb'],
])(
  'a server that joins an agent of another cluster that %s names the remedy',
  (_, members, remedy, adopts = '') => {
    const { fake, gates } = agent('server')
    fake.tell('join', { ...own, tags: { ...own.tags, adopts } })
    expect(gates.refuseState(state(members, { mark: 'bbbbbbbb' }))).toContain(remedy)
  },
)

test.each<[string, Meeting, string[]]>([
  ['joins without servers', state([theirClient], call), ['agents-waiting']],
  ['has servers', state([theirClient, other], call), []],
  ['only exchanges its state', state([theirClient], { ...call, isJoin: false }), []],
  ['is of another datacenter', state([{ ...theirClient, tags: { dc: 'dc2' } }], call), []],
])('a server is called by an agent of another cluster that %s', (_, meeting, expected) => {
  const { clock, gates, codes } = agent('server')
  gates.refuseState(meeting)
  clock.advance(5_000)
  gates.refuseState(meeting)
  expect(codes()).toEqual(expected)
})
