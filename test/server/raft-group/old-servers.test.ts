import { expect, test } from 'vitest'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { GossipPool, PoolMember } from '../../../src/gossip/index.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { agentsTooOld } from '../../../src/server/conditions/old-agents.ts'
import { OldServers } from '../../../src/server/raft-group/old-servers.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../fake-pool.ts'

const member = (name: string, format: number, status: PoolMember['status'] = 'alive'): PoolMember =>
  serverMember(name, 'dc1', { status, tags: { id: name, format: String(format), proconsul: '0.12.0' } })

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** Server `a`, whose gossip knows nobody yet. `answers`: what each other server says of itself. */
function aServer({ level = 10, group = ['a', 'b', 'c'], answers = [] as readonly PoolMember[] }) {
  const gossip = new FakePool(member('a', floorLevel))
  const servers = new ServerDirectory()
  servers.follow(gossip.pool)
  const [clock, state, exits, warnings] = [
    new ManualClock(),
    { formatLevel: level },
    [] as string[],
    [] as string[],
  ]
  const log = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
  const check = new OldServers({ state, servers, clock, log, onFatal: ({ message }) => exits.push(message) })
  const join: GossipPool['join'] = async ([address], rules) => {
    const own = answers.find(({ host, port }) => address === `${host}:${port}`)
    if (!own) throw new Error('refused')
    rules?.see?.({ from: own, members: [member('c', 10), own] } as never)
    return 1
  }
  const configuration = { servers: group.map((id) => ({ id, address: id, voter: true })) }
  const raft = {
    status: () => ({ configuration }) as unknown as RaftStatus,
    hasState: () => group.length > 0,
  }
  check.start(raft, { ...gossip.pool, join })
  const meet = (...members: PoolMember[]): void => members.forEach((each) => gossip.tell('join', each))
  return { admits: check.admits, meet, clock, state, exits, warnings }
}

const [old, upgraded] = [member('b', 10), member('b', floorLevel)]

test.each([
  ['is old', {}, old, [old], true],
  ['is old, and this one is new', { level: 1, group: [] }, old, [old], true],
  ['has failed', {}, member('b', 10, 'failed'), [old], false],
  ['has stopped, although gossip lists it', {}, old, [], false],
  ['was upgraded, although gossip has its old tags', {}, old, [upgraded], false],
  ['belongs to another group', { group: ['a', 'c'] }, old, [old], false],
  ['is old, and this one has reached the floor', { level: floorLevel }, old, [old], false],
  ['is upgraded', {}, upgraded, [upgraded], false],
])('a starting server meets one that %s', async (_, own, met, answers, doesExit) => {
  const { meet, admits, exits } = aServer({ ...own, answers })
  meet(member('c', floorLevel), met)
  await turn()
  expect(exits).toEqual(
    doesExit ? [expect.stringContaining('the server b runs 0.12.0 with format level 10')] : [],
  )
  expect(admits('c')).toBe(!doesExit)
})

test('a server with old data hears nobody whom gossip has not shown, nor anybody while it asks an old server', async () => {
  const { meet, admits } = aServer({})
  expect(admits('c')).toBe(false)
  meet(member('c', floorLevel), old)
  expect(admits('c')).toBe(false)
  await turn()
  expect([admits('c'), admits('b')]).toEqual([true, false])
})

test('a new server hears a founder whom gossip has not shown yet', () => {
  expect(aServer({ level: 1, group: [] }).admits('c')).toBe(true)
})

test.each(['has heard another', 'has waited alone'])(
  'a server that %s ignores an old one until the floor is reached',
  async (history) => {
    const { meet, admits, clock, state, exits, warnings } = aServer({ answers: [old] })
    meet(member('c', floorLevel))
    if (history === 'has heard another') admits('c')
    else clock.advance(30_000)
    meet(old, old)
    expect([admits('b'), admits('c')]).toEqual([false, true])
    await turn()
    expect([exits, warnings]).toEqual([[], [expect.stringMatching(/^ignoring a server .* the server b /)]])
    state.formatLevel = floorLevel
    expect(admits('b')).toBe(true)
  },
)

test('one condition names the live agents before 0.12.0, also the servers of other datacenters', () => {
  const agent = (
    name: string,
    tags: PoolMember['tags'],
    dc = 'dc1',
    status: PoolMember['status'] = 'alive',
  ) => serverMember(name, dc, { tags, status })
  const of = (proconsul: string) => ({ format: '11', proconsul })
  const current = [agent('self', of('0.13.0')), agent('last', of('0.12.0')), agent('later', of('1.0.0'))]
  const others = [agent('consul', {}), agent('gone', of('0.5.0'), 'dc1', 'failed')]
  expect(agentsTooOld({ lan: new FakePool(...current, ...others).pool })).toEqual([])
  const lan = new FakePool(...current, agent('nine', of('0.9.0')), agent('first', { format: '2' })).pool
  const wan = new FakePool(...current, agent('nine.dc1', of('0.9.0')), agent('far.dc2', of('0.11.0'), 'dc2'))
    .pool
  expect(agentsTooOld({ lan, wan })).toEqual([
    {
      code: 'agents-too-old',
      message: expect.stringContaining('upgrade far.dc2, first, nine;'),
      affected: ['far.dc2', 'first', 'nine'],
    },
  ])
})
