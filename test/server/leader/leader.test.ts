/** What the leader makes of the members of the gossip pool. */
import { afterEach, expect, test } from 'vitest'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { coreLeaderTasks, whileLeader } from '../../../src/server/leader/leader.ts'
import type { Autopilot } from '../../../src/server/raft-group/autopilot.ts'
import type { ServerRegistry } from '../../../src/server/registry.ts'
import type { SessionKeeper } from '../../../src/server/leader/session-keeper.ts'
import { WriteBudget } from '../../../src/server/leader/write-budget.ts'
import { SyncRequestPacer } from '../../../src/agent/membership/sync-request-pacer.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Stop } from '../../../src/base/stop.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import type { RaftServer, RaftStatus } from '../../../src/raft/index.ts'
import type { Command } from '../../../src/state/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { aCheck, aNode, anAutopilot, aService, aSession, Registry } from '../../state/builders.ts'
import { repeatOn } from '../../support/task-loop.ts'
import { FakePool, serverMember } from '../fake-pool.ts'
import { LocalRegistry } from '../../support/local-registry.ts'

let start = (): void => {}
let stop: Stop | undefined
let isGossipReliable = true
afterEach(() => {
  stop?.()
  isGossipReliable = true
})

const foreignChanges = new Listeners<[string]>()

const nothingToDo = (): (() => void) => () => {}

/** A leader whose writes are applied at once. */
function lead(
  pool: FakePool,
  clock = new ManualClock(),
  expectsAgents = (): boolean => false,
  writeBudget = new WriteBudget(clock),
): Registry {
  const log = new Registry()
  log.write({ type: 'raise-format-level', level: floorLevel })
  const status = { role: 'leader', ready: true, applied: 1, configuration: { servers: [] } }
  const registry: Partial<ServerRegistry> = {
    state: log.store,
    foreignChanges,
    agentSync: new LocalRegistry().agentSync,
    quota: { floorToRecord: () => undefined } as ServerRegistry['quota'],
    newId: () => 'id',
    nowMs: () => 0,
    write: async (command: Command) => ({ result: log.write(command), index: log.index }),
  }
  const raft: Partial<RaftServer> = {
    status: () => status as unknown as RaftStatus,
    onStatus: nothingToDo,
  }
  const parts = {
    repeat: repeatOn(log.store, clock),
    raft: raft as RaftServer,
    registry: registry as ServerRegistry,
    autopilot: { settings: anAutopilot() } as unknown as Autopilot,
    sessions: { task: () => ({ run: async () => {} }) } as unknown as SessionKeeper,
    pool: pool.pool,
    members: pool.pool,
    writeBudget,
    syncRequestPacer: new SyncRequestPacer(clock),
    expectsAgents,
    isGossipReliable: () => isGossipReliable,
    clock,
    log: silentLogger,
  }
  const tasks = coreLeaderTasks(parts, { issuesCertificates: false, versionLimits: { perKey: 0, bytes: 0 } })
  start = () => void (stop = whileLeader(parts.raft, log.store, tasks))
  return log
}

const client = (name: string): PoolMember => ({
  ...serverMember(name, 'dc1'),
  tags: { role: 'node', id: name },
})
const nodesIn = ({ store }: Registry): string[] =>
  store
    .nodes()
    .run()
    .value.map(({ name }) => name)

/** Resolves when the log grows no more. */
async function settled(log: Registry): Promise<void> {
  // Creating the root certificate takes several turns, during which nothing is written.
  while (log.store.metadata('mesh-root') === undefined) await new Promise((resume) => setImmediate(resume))
  for (let quiet = 0, index = 0; quiet < 10; quiet = log.index === index ? quiet + 1 : 0) {
    index = log.index
    await new Promise((resume) => setImmediate(resume))
  }
}

test('thousands of members are reconciled without a linear search for each', async () => {
  const names = Array.from({ length: 2_000 }, (_, at) => `client-${at}`)
  const pool = new FakePool(serverMember('server', 'dc1'), ...names.map(client))
  const log = lead(pool)
  start()
  await settled(log)
  expect(nodesIn(log)).toHaveLength(2_001)
  expect(pool.listed).toBeLessThan(10)
})

test('later changes in gossip are written too, also if the catalog has another case of the name', async () => {
  const pool = new FakePool(serverMember('server', 'dc1'), client('one'))
  const log = lead(pool)
  log.register({
    node: aNode({ id: 'one', name: 'ONE', address: 'one-host' }),
    checks: [aCheck({ id: 'serfHealth' })],
  })
  start()
  await settled(log)
  pool.tell('join', client('two'))
  pool.tell('failed', { ...client('one'), status: 'failed' })
  await settled(log)
  expect(nodesIn(log)).toEqual(['ONE', 'server', 'two'])
  expect(log.store.nodeChecks('one').run().value).toMatchObject([{ status: 'critical' }])
  pool.tell('reap', client('one'))
  await settled(log)
  expect(nodesIn(log)).toEqual(['server', 'two'])
})

test('a member that joins at the end of a run does not wait for the next full pass', async () => {
  const pool = new FakePool(serverMember('server', 'dc1'))
  const log = lead(pool)
  start()
  await settled(log)
  for (let moments = 0; moments < 40; moments++) {
    pool.tell('join', client(`early-${moments}`))
    for (let moment = 0; moment < moments; moment++) await Promise.resolve()
    pool.tell('join', client(`late-${moments}`))
    await settled(log)
    expect(nodesIn(log)).toContain(`late-${moments}`)
  }
})

test('the last server that leaves stays in the catalog, with its sessions', async () => {
  const self = serverMember('server', 'dc1')
  const pool = new FakePool(self, client('one'))
  const log = lead(pool)
  start()
  await settled(log)
  log.createSession({ node: 'server' })
  for (const member of [self, client('one')]) pool.tell('leave', { ...member, status: 'left' })
  await settled(log)
  expect(nodesIn(log)).toEqual(['server'])
  expect(log.store.sessions().run().value).toMatchObject([aSession({ node: 'server' })])
})

test('a server that was started again ends no sessions while its gossip pool still gathers', async () => {
  const pool = new FakePool(serverMember('server', 'dc1'))
  const clock = new ManualClock()
  const log = lead(pool, clock)
  for (const name of ['one', 'two']) {
    log.register({ node: aNode({ id: name, name }), checks: [aCheck({ id: 'serfHealth' })] })
    log.createSession({ id: `of ${name}`, node: name })
  }
  start()
  await settled(log)
  pool.tell('join', client('one'))
  await settled(log)
  expect(log.store.sessions().run().value).toHaveLength(2)
  clock.advance(10_000)
  await settled(log)
  expect(log.store.sessions().run().value).toMatchObject([{ node: 'one' }])
  expect(log.store.nodeChecks('two').run().value).toMatchObject([{ status: 'critical' }])
})

test('all agents compare their services with a restored catalog at once', async () => {
  const pool = new FakePool(serverMember('server', 'dc1'))
  const log = lead(pool)
  start()
  await settled(log)
  pool.orders.length = 0

  const restoring = log.store.restore()
  for (const chunk of log.store.snapshot()) restoring.add(chunk)
  restoring.finish(1_000)
  expect(pool.orders).toEqual(['fire consul:new-leader'])
})

test('versions of keys are kept until no server wants them any more', async () => {
  const tags = { kv_versions: '50/1000' }
  const other = serverMember('other', 'dc1', { tags })
  const pool = new FakePool(serverMember('server', 'dc1'), { ...other, status: 'failed' })
  const clock = new ManualClock()
  const log = lead(pool, clock)
  log.write({ type: 'raise-format-level', level: 3 })
  log.write({ type: 'limit-key-versions', limits: { perKey: 100, bytes: 1_000 } })
  start()
  await settled(log)
  // The server with the higher limit may still start.
  expect(log.store.versionLimits.perKey).toBe(100)
  clock.advance(20_000)
  await settled(log)
  expect(log.store.versionLimits.perKey).toBe(50)
  pool.tell('update', serverMember('other', 'dc1', { tags: { kv_versions: '5/1000' } }))
  await settled(log)
  expect(log.store.versionLimits).toEqual({ perKey: 5, bytes: 1_000 })
})

test('a task runs once in each term as the leader, and only when the log is applied and at the floor', () => {
  const events: string[] = []
  const listeners = new Set<(status: RaftStatus) => void>()
  const log = new Registry()
  let status = { role: 'follower', ready: false } as RaftStatus
  const raft: Pick<RaftServer, 'status' | 'onStatus'> = {
    status: () => status,
    onStatus: (listener) => (listeners.add(listener), () => void listeners.delete(listener)),
  }
  const become = (role: string, ready: boolean): void => {
    status = { role, ready } as RaftStatus
    for (const listener of listeners) listener(status)
  }
  const task = (name: string) => (): Stop => (events.push(`+${name}`), () => void events.push(`-${name}`))
  const stopLeading = whileLeader(raft, log.store, [task('a'), task('b')])
  become('leader', true)
  expect(events).toEqual([])
  log.write({ type: 'raise-format-level', level: floorLevel })
  expect(events).toEqual(['+a', '+b'])
  become('leader', true)
  become('follower', false)
  become('leader', false)
  expect(events).toHaveLength(4)
  become('leader', true)
  stopLeading()
  expect(events.join(' ')).toBe('+a +b -b -a +a +b -b -a')
  expect(listeners.size).toBe(0)
})

test('a steady stream of gossip events does not postpone the full pass', async () => {
  const pool = new FakePool(serverMember('server', 'dc1'), client('one'), client('busy'))
  const clock = new ManualClock()
  const log = lead(pool, clock)
  start()
  await settled(log)
  clock.advance(10_000)
  await settled(log)
  log.register({ node: aNode({ id: 'gone', name: 'gone' }), checks: [aCheck({ id: 'serfHealth' })] })
  for (let seconds = 0; seconds < 60; seconds += 20) {
    pool.tell('update', client('busy'))
    await settled(log)
    clock.advance(20_000)
  }
  await settled(log)
  expect(nodesIn(log)).toEqual(['busy', 'one', 'server'])
})

test('after a start from a snapshot, absent hosts keep their health for a while, and lost servers do not', async () => {
  const clock = new ManualClock()
  const log = lead(new FakePool(serverMember('server', 'dc1')), clock, () => clock.nowMs() < 60_000)
  const checks = [aCheck({ id: 'serfHealth', status: 'passing' })]
  log.register({ node: aNode({ id: 'late', name: 'late' }), checks })
  log.register({
    node: aNode({ id: 'lost', name: 'lost' }),
    service: aService({ id: 'consul', name: 'consul' }),
    checks,
  })
  start()
  const healthAfter = async (ms: number): Promise<unknown> => {
    await settled(log)
    clock.advance(ms)
    await settled(log)
    return ['late', 'lost'].map((node) => log.store.catalog.check(node, 'serfHealth')?.status)
  }
  expect(await healthAfter(10_000)).toEqual(['passing', 'critical'])
  expect(await healthAfter(60_000)).toEqual([undefined, undefined])
})

test('a leader that was elected meanwhile fails such a host without waiting for a full pass', async () => {
  const clock = new ManualClock()
  const log = lead(new FakePool(serverMember('server', 'dc1')), clock, () => clock.nowMs() < 15_000)
  const checks = [aCheck({ id: 'serfHealth', status: 'passing' })]
  log.register({ node: aNode({ id: 'dead', name: 'dead' }), checks })
  start()
  for (const status of ['passing', 'critical']) {
    await settled(log)
    clock.advance(10_000)
    await settled(log)
    expect(log.store.catalog.check('dead', 'serfHealth')?.status).toBe(status)
  }
})

const agent = (name: string, id = name): PoolMember => ({ ...client(name), tags: { id, proconsul: '0.6.0' } })
const questionsIn = ({ orders }: FakePool): string[] =>
  orders.splice(0).filter((each) => each.startsWith('ask'))

test('while gossip has both names of a renamed agent, a full pass keeps the new one', async () => {
  const [pool, clock] = [new FakePool(serverMember('server', 'dc1'), agent('old', 'same')), new ManualClock()]
  const log = lead(pool, clock)
  start()
  await settled(log)
  pool.tell('join', agent('new', 'same'))
  await settled(log)
  const { index } = log
  clock.advance(60_000)
  await settled(log)
  expect([nodesIn(log), log.index]).toEqual([['new', 'server'], index])
  // The agent has gone back to its old name, which gossip never lost.
  pool.tell('failed', { ...agent('new', 'same'), status: 'failed' })
  await settled(log)
  expect(nodesIn(log)).toEqual(['old', 'server'])
})

test('an agent is told when its node returns to the catalog, or others change it, and else never', async () => {
  const [pool, clock] = [new FakePool(serverMember('server', 'dc1'), agent('one')), new ManualClock()]
  const log = lead(pool, clock)
  const questionsAfter = async (change: () => void): Promise<string[]> => {
    clock.advance(60_000)
    await settled(log)
    change()
    await settled(log)
    return questionsIn(pool)
  }
  start()
  await settled(log)
  pool.orders.length = 0
  expect(await questionsAfter(() => foreignChanges.notify('without-agent'))).toEqual([])
  expect(await questionsAfter(() => pool.tell('reap', agent('one')))).toEqual([])
  expect(await questionsAfter(() => pool.tell('join', agent('one')))).toEqual(['ask one'])
  const removeNode = (): void => {
    log.write({ type: 'deregister', node: 'one', serviceId: '', checkId: '' })
    foreignChanges.notify('ONE')
  }
  expect(await questionsAfter(removeNode)).toEqual(['ask one'])
  expect(log.store.nodeChecks('one').run().value).toMatchObject([{ id: 'serfHealth', status: 'passing' }])
})

test('a leader whose gossip lacks most voters fails and removes no node until it has them again', async () => {
  const pool = new FakePool(serverMember('server', 'dc1'), agent('dead'), agent('forgotten'))
  const clock = new ManualClock()
  const log = lead(pool, clock)
  const statusOf = (node: string) => log.store.nodeChecks(node).run().value[0]?.status
  start()
  await settled(log)
  isGossipReliable = false
  pool.tell('failed', { ...agent('dead'), status: 'failed' })
  pool.tell('reap', agent('forgotten'))
  for (let second = 0; second < 130; second += 2) {
    await settled(log)
    clock.advance(2_000)
  }
  expect([statusOf('dead'), statusOf('forgotten')]).toEqual(['passing', 'passing'])
  isGossipReliable = true
  clock.advance(2_000)
  await settled(log)
  expect([statusOf('dead'), statusOf('forgotten')]).toEqual(['critical', 'critical'])
})

test('an agent that is renamed by case does not inherit the failure of its old name', async () => {
  const [old, renamed] = [client('one'), { ...client('one'), name: 'ONE' }]
  const pool = new FakePool(serverMember('server', 'dc1'), old)
  const log = lead(pool)
  start()
  await settled(log)
  pool.tell('join', renamed)
  pool.tell('failed', { ...old, status: 'failed' })
  await settled(log)
  expect(log.store.nodeChecks('one').run().value).toMatchObject([{ status: 'passing' }])
})

test.each([
  ['one-host', {}, ['server']],
  ['', {}, ['one', 'server']],
  ['elsewhere', {}, ['one', 'server']],
  ['one-host', { 'external-node': 'true' }, ['one', 'server']],
  ['', { 'external-node': 'true' }, ['one', 'server']],
])(
  'a node at %j with %j that is written after its agent has left leaves %j',
  async (address, meta, expected) => {
    const log = lead(new FakePool(serverMember('server', 'dc1'), { ...client('one'), status: 'left' }))
    log.register({
      node: aNode({ id: 'one', name: 'one', address, meta }),
      service: aService(),
      checks: [],
    })
    start()
    await settled(log)
    expect(nodesIn(log)).toEqual(expected)
  },
)

test('an agent is asked to sync while the first pass still waits for another namespace', async () => {
  const agent = { ...client('one'), tags: { role: 'node', id: 'one', proconsul: '0.10.0' } }
  const [pool, clock] = [new FakePool(serverMember('server', 'dc1'), agent), new ManualClock()]
  const budget = new WriteBudget(clock)
  void budget.run('dev', (length) => Array.from({ length }, () => new Promise(() => {})))
  await new Promise((resume) => setImmediate(resume))
  const log = lead(pool, clock, undefined, budget)
  start()
  await settled(log)
  foreignChanges.notify('one')
  expect(nodesIn(log)).toEqual([])
  expect(pool.orders).toContain('ask one')
})

test('a pass whose term has ended while it waited for another namespace writes nothing', async () => {
  const [pool, clock] = [new FakePool(serverMember('server', 'dc1'), client('one')), new ManualClock()]
  const [budget, commit] = [new WriteBudget(clock), Promise.withResolvers<void>()]
  void budget.run('dev', (length) => Array.from({ length }, () => commit.promise))
  await new Promise((resume) => setImmediate(resume))
  const log = lead(pool, clock, undefined, budget)
  start()
  await settled(log)
  stop?.()
  commit.resolve()
  await settled(log)
  expect(nodesIn(log)).toEqual([])
})
