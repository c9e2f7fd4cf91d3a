import { expect, test } from 'vitest'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { createMeshRoot } from '../../../src/server/leader/mesh-root.ts'
import { ClusterCheck } from '../../../src/server/raft-group/agreement/cluster-check.ts'
import type { Report } from '../../../src/server/raft-group/agreement/peers.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const founded = 1_800_000_000
const root = await createMeshRoot('ours', founded * 1_000)

const usual = {
  voters: ['self'],
  isRestored: false,
  isJoin: false,
  ageSeconds: 10,
  group: ['x:8300', 'y:8300'],
  report: { hasLeader: true, cluster: 'theirs', founded: founded - 60 } as Partial<Report> | undefined,
}

/** Gossip refuses the server `x` once. */
async function meet(changes: Partial<typeof usual>) {
  const world = { ...usual, ...changes }
  const [clock, servers] = [new ManualClock(), new ServerDirectory()]
  const configuration = { servers: world.voters.map((id) => ({ id, address: `${id}:8300`, voter: true })) }
  const metadata: Record<string, string> = {
    'cluster-id': 'ours',
    'mesh-root': root,
    ...(world.isRestored && { restored: '1' }),
  }
  const check = new ClusterCheck({
    raft: { status: () => ({ id: 'self', configuration }) as unknown as RaftStatus },
    state: { metadata: (key) => metadata[key] },
    peers: { askForeignServer: async () => world.report as Report | undefined },
    groupOf: async () => world.group,
    servers,
    clock,
    wallNowMs: () => (founded + world.ageSeconds) * 1_000,
    address: 'self:8300',
    foundsAlone: true,
    onChange: () => {},
  })
  servers.refused.notify(
    { id: 'x', node: 'x', address: 'x:8300', cluster: 'theirs' } as ServerMember,
    world.isJoin,
  )
  const after = async (ms: number): Promise<string> => {
    const untilMs = clock.nowMs() + ms
    await clock.advanceUntil(() => clock.nowMs() >= untilMs)
    return check.yields ? 'yields' : check.conditions().length > 0 ? 'reports' : 'nothing'
  }
  return { world, after }
}

test.each<[string, Partial<typeof usual>, string]>([
  ['an older cluster with a leader', {}, 'yields'],
  ['several servers of unknown age', { report: { hasLeader: true } }, 'yields'],
  ['a cluster that has its address', { isJoin: true, group: ['self:8300'] }, 'yields'],
  [
    'a cluster that has its address, a day after it started',
    { isJoin: true, group: ['self:8300'], ageSeconds: 86_400 },
    'reports',
  ],
  ['an older cluster in its pool, a day after it started', { ageSeconds: 86_400 }, 'yields'],
  ['a cluster that only a refused join has shown', { isJoin: true }, 'reports'],
  ['a single server of unknown age', { report: { hasLeader: true }, group: ['x:8300'] }, 'reports'],
  ['a younger cluster', { report: { ...usual.report, founded: founded + 60 } }, 'reports'],
  ['a cluster without a leader', { report: { ...usual.report, hasLeader: false } }, 'reports'],
  ['an older cluster after a restore', { isRestored: true }, 'reports'],
  ['an older cluster after it has grown', { voters: ['self', 'b', 'c'] }, 'reports'],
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

test('a join to a wrong address is reported for ten minutes', async () => {
  const { after } = await meet({ isJoin: true })
  expect(await after(590_000)).toBe('reports')
  expect(await after(20_000)).toBe('nothing')
})
