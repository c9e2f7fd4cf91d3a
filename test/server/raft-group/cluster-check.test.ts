import { expect, test } from 'vitest'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { ClusterCheck } from '../../../src/server/raft-group/agreement/cluster-check.ts'
import type { GroupMember, NamedServer, Report } from '../../../src/server/raft-group/agreement/peers.ts'
import { ManualClock } from '../../support/manual-clock.ts'

/** The other cluster, with one lost member. */
const listing = (member: Partial<GroupMember>, hasLeader = true): Partial<Report> | undefined => ({
  hasLeader,
  cluster: 'theirs',
  founded: 2,
  group: [{ id: 'old', node: 's1', address: 'self:8300', voter: true, isSilent: true, ...member }],
})

const usual = {
  /** When the server starts. */
  hasState: false,
  yieldedTo: [] as NamedServer[],
  founded: 3,
  leader: 'self' as string | undefined,
  by: 'refused' as 'refused' | 'namesakes' | 'question',
  voters: ['self'],
  isRestored: false,
  isInRetryJoin: false,
  report: listing({}),
}
const moved = { address: 'elsewhere:8300' }

/** The server `x` appears once. */
async function meet(changes: Partial<typeof usual>) {
  const world = { ...usual, ...changes }
  const [clock, servers] = [new ManualClock(), new ServerDirectory()]
  const configuration = { servers: world.voters.map((id) => ({ id, address: `${id}:8300`, voter: true })) }
  const metadata: Record<string, string> = {
    'cluster-id': 'ours',
    ...(world.isRestored && { restored: '1' }),
  }
  const senders: (NamedServer | undefined)[] = []
  const peers = {
    onForeignServer(_sender: NamedServer): void {},
    async askForeignServer(_id: string, _address: string, sender?: NamedServer) {
      senders.push(sender)
      return world.report as Report | undefined
    },
  }
  const check = new ClusterCheck({
    raft: {
      hasState: () => world.hasState,
      status: () => ({ id: 'self', leader: world.leader, configuration }) as unknown as RaftStatus,
    },
    state: { metadata: (key) => metadata[key] },
    peers,
    servers,
    clock,
    nodeName: 's1',
    address: 'self:8300',
    founded: () => world.founded,
    foundsAlone: true,
    yieldedTo: world.yieldedTo,
    onChange: () => {},
  })
  const server = { id: 'x', node: 'x', address: 'x:8300', cluster: 'theirs' } as ServerMember
  if (world.isInRetryJoin) servers.reached.notify([server])
  if (world.by === 'question') peers.onForeignServer(server)
  else servers[world.by].notify(server)
  const after = async (ms: number): Promise<string> => {
    const untilMs = clock.nowMs() + ms
    await clock.advanceUntil(() => clock.nowMs() >= untilMs)
    return check.yields ? 'yields' : check.conditions().length > 0 ? 'reports' : 'nothing'
  }
  return { world, after, check, senders, servers, server }
}

test.each<[string, Partial<typeof usual>, string]>([
  ['a cluster that lists its name and address', {}, 'yields'],
  [
    'a cluster that has already added its new ID',
    { report: listing({ id: 'self', voter: false }) },
    'yields',
  ],
  [
    'a cluster that has added it, but has lost no such voter',
    { report: listing({ id: 'self', voter: false, isNew: true }) },
    'reports',
  ],
  ['a cluster in retry_join that misses its name', { report: listing(moved), isInRetryJoin: true }, 'yields'],
  [
    'a cluster in retry_join with a running namesake',
    { report: listing({ ...moved, isSilent: false }), isInRetryJoin: true },
    'reports',
  ],
  ['its former cluster after an empty start with a slow clock', { founded: 1 }, 'yields'],
  ['a cluster that lists only its name', { report: listing(moved) }, 'reports'],
  [
    'a cluster that lists only its address',
    { report: listing({ node: 's2' }), isInRetryJoin: true },
    'reports',
  ],
  ['a cluster that does not list its group', { report: { hasLeader: true, cluster: 'theirs' } }, 'reports'],
  ['its former cluster without a leader', { report: listing({}, false) }, 'reports'],
  ['a cluster that lists it, after a start with data', { hasState: true }, 'reports'],
  [
    'the same if it has yielded before',
    { hasState: true, yieldedTo: [{ id: 'x', node: 'x', address: 'x:8300', cluster: 'theirs' }] },
    'yields',
  ],
  ['its former cluster after a restore', { isRestored: true }, 'reports'],
  ['its former cluster after it has grown', { voters: ['self', 'b', 'c'] }, 'reports'],
  ['a server that does not answer', { report: undefined }, 'nothing'],
  ['a server that has been emptied since', { report: { hasLeader: false, cluster: '' } }, 'nothing'],
])('a single server meets %s', async (_, changes, outcome) => {
  expect(await (await meet(changes)).after(4_000)).toBe(outcome)
})

test('it yields through an election of the others, but not when they are gone', async () => {
  const { world, after } = await meet({})
  await after(4_000)
  world.report = undefined
  expect(await after(8_000)).toBe('yields')
  expect(await after(12_000)).toBe('nothing')
})

test('it keeps yielding after the others have removed the lost member', async () => {
  const { world, after } = await meet({})
  await after(4_000)
  world.report = { ...world.report, group: [] }
  expect(await after(700_000)).toBe('yields')
})

test.each([
  { founded: 1, sender: { id: 'self', node: 's1', address: 'self:8300', cluster: 'ours' } },
  { founded: 3, sender: undefined },
])('it identifies itself only to a younger cluster: $founded', async ({ founded, sender }) => {
  const { after, senders } = await meet({ by: 'namesakes', founded, report: listing(moved) })
  expect(await after(4_000)).toBe('reports')
  expect(senders.at(-1)).toEqual(sender)
})

test('a slow clock does not make its cluster the older one', async () => {
  const report = { ...listing(moved), wallMs: Date.now() + 86_400_000 }
  const { after, senders } = await meet({ by: 'namesakes', founded: 1, report })
  expect(await after(4_000)).toBe('reports')
  expect(new Set(senders)).toEqual(new Set([undefined]))
})

test('a server that identifies itself is reported only while it asks, and is not reminded in return', async () => {
  const { after, senders } = await meet({ by: 'question', founded: 1, report: listing(moved) })
  expect([await after(4_000), await after(16_000)]).toEqual(['reports', 'nothing'])
  expect(new Set(senders)).toEqual(new Set([undefined]))
})

test.each([
  { hasState: false, caller: 'theirs', accepted: ['theirs'] },
  { hasState: false, caller: '', accepted: ['theirs', 'third'] },
  { hasState: false, caller: undefined, accepted: [] },
  { hasState: true, caller: undefined, accepted: ['theirs', 'third'] },
])(
  'an empty server follows only a leader that gossip has admitted: %o',
  async ({ caller, accepted, hasState }) => {
    const { check, servers, server } = await meet({ hasState, leader: undefined })
    servers.byId = () => (caller === undefined ? undefined : { ...server, cluster: caller })
    expect(['theirs', 'third'].filter((cluster) => check.mayJoin(cluster, 'x'))).toEqual(accepted)
  },
)

test.each([
  { leader: 'self', voters: ['self'], isAccepted: false },
  { leader: 'self', voters: ['self', 'x'], isAccepted: true },
  { leader: 'x', voters: [], isAccepted: true },
  { leader: undefined, voters: ['self'], isAccepted: true },
])('a server with a leader accepts only its own group: %o', async ({ isAccepted, ...changes }) => {
  expect((await meet({ ...changes, hasState: true })).check.mayJoin('theirs', 'x')).toBe(isAccepted)
})

test('a join to a wrong address is reported for ten minutes', async () => {
  const { after } = await meet({ report: listing(moved) })
  expect(await after(590_000)).toBe('reports')
  expect(await after(20_000)).toBe('nothing')
})

test.each([
  ['refused', 'yields'],
  ['namesakes', 'reports'],
  ['question', 'reports'],
] as const)('for a server known by "%s", it %s', async (by, outcome) => {
  expect(await (await meet({ by })).after(4_000)).toBe(outcome)
})

test.each([
  [{ peer: { expectedCluster: 'ours' } }, 200],
  [{ peer: { expectedCluster: 'theirs' } }, 500],
  [{ headers: { 'x-proconsul-cluster': 'theirs' } }, 500],
  [{}, 200],
])('a request with %j gets status %i', async (changes, status) => {
  const { check } = await meet({ hasState: true })
  const handle = check.refuseForOtherCluster(async () => ({ status: 200 }) as never)
  expect(await handle({ headers: {}, route: {}, ...changes } as never)).toMatchObject({ status })
})
