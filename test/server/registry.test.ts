import { expect, onTestFinished, test } from 'vitest'
import { Stores } from '../../src/state/namespaces/stores.ts'
import { ServerRegistry } from '../../src/server/registry.ts'
import { failure } from '../../src/base/failure.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { changeEntries } from '../../src/features/mesh/writes/apply.ts'
import { aCheck, aNode, Registry } from '../state/builders.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { newStore } from '../support/new-store.ts'
import { repeatOn } from '../support/task-loop.ts'

type Parts = ConstructorParameters<typeof ServerRegistry>[0]

async function* nothing(): AsyncGenerator<Buffer> {}

function registryOn(raft: object, state: Parts['state'], clock = new ManualClock()): ServerRegistry {
  const parts = {
    group: {
      raft: { status: () => ({ applied: 0 }), onStatus: () => () => {}, ...raft },
      levels: { require() {} },
    },
    tools: { clock, metrics: silentMetrics },
    state,
    stores: new Stores(state),
    network: { datacenters: { here: 'dc1', isOpening: true, missing: () => [] } },
    resources: {},
    pools: new Promise(() => {}),
  }
  const registry = new ServerRegistry(parts as unknown as Parts, {
    holdMs: 7_000,
    raftMultiplier: 1,
    nodeName: 's1',
  })
  onTestFinished(() => registry.stop())
  return registry
}

test('a restore that is sent again waits for the first one, whose sender was lost', async () => {
  const clock = new ManualClock()
  const begun: PromiseWithResolvers<number>[] = []
  const raft = {
    restoreSnapshot() {
      const restore = Promise.withResolvers<number>()
      begun.push(restore)
      return restore.promise
    },
  }
  const registry = registryOn(raft, newStore(), clock)
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

  const first = registry.restore(nothing())
  await turn()
  const second = registry.restore(nothing())
  await turn()
  expect(begun).toHaveLength(1)
  begun[0]?.reject(failure('api.cancelled'))
  await expect(first).rejects.toMatchObject({ code: 'api.cancelled' })
  await turn()
  expect(begun).toHaveLength(2)

  // Raft refuses it then.
  const third = registry.restore(nothing())
  clock.advance(30_000)
  await turn()
  expect(begun).toHaveLength(3)
  begun[1]?.resolve(8)
  begun[2]?.resolve(9)
  expect(await Promise.all([second, third])).toEqual([8, 9].map((index) => ({ index })))
  registry.stop()
  expect(clock.pending).toBe(0)
})

test('before its gossip runs, a server does not claim that no datacenter is missing', () => {
  expect(() => registryOn({}, newStore()).missingDatacenters()).toThrow('No cluster leader')
})

const deposed = failure('raft.no-leader')

test('a leader renews a session only after a majority has confirmed that it still leads', async () => {
  const [log, id] = [new Registry(), '1'.repeat(36)]
  log.register({ checks: [aCheck({ id: 'serfHealth' })] })
  log.createSession({ id, ttl: '10s' })
  let isDeposed = false
  const registry = registryOn(
    { readBarrier: () => (isDeposed ? Promise.reject(deposed) : Promise.resolve()) },
    log.store,
  )
  onTestFinished(repeatOn(log.store, new ManualClock())(registry.sessions.task()))
  expect(await registry.renewSession(id)).toMatchObject({ id })
  isDeposed = true
  await expect(registry.renewSession(id)).rejects.toBe(deposed)
  await expect(registry.renewSession('made by its successor')).rejects.toBe(deposed)
})

test('only a stale read needs no majority', async () => {
  const registry = registryOn({ readBarrier: () => Promise.reject(deposed) }, newStore())
  expect(registry.readBarrier('stale')).toBeUndefined()
  await expect(registry.readBarrier('default')).rejects.toBe(deposed)
  await expect(registry.readBarrier('consistent')).rejects.toBe(deposed)
})

test.each([
  { when: 'before it arrives', isVoid: true, admissions: 0 },
  { when: 'while it waits for the quota', isVoid: false, admissions: 1 },
])('a write whose ticket becomes void $when is not proposed', async ({ isVoid, admissions }) => {
  const registry = registryOn({ propose: () => expect.unreachable() }, newStore())
  let admitted = 0
  registry.quota.admit = (_, propose) => (admitted++, propose())
  const fence = (): void => {
    if (isVoid || admitted > 0) throw failure('sync.ticket-void')
  }
  const write = registry.write({ type: 'deregister', node: 'a', serviceId: '', checkId: '' }, undefined, {
    fence,
  })
  await expect(write).rejects.toMatchObject({ code: 'sync.ticket-void' })
  expect(admitted).toBe(admissions)
})

test('an unchanged registration needs no log entry, but a majority', async () => {
  const log = new Registry()
  const command = {
    type: 'register',
    node: aNode(),
    skipNodeUpdate: false,
    service: undefined,
    checks: [],
  } as const
  log.write(command)
  const status = () => ({ role: 'leader', applied: 2, lastIndex: 2 })
  const writeWith = (readBarrier: () => Promise<void>) =>
    registryOn({ status, readBarrier }, log.store).write(command)
  expect(await writeWith(async () => {})).toEqual({ index: 2, result: { done: true } })
  await expect(writeWith(() => Promise.reject(deposed))).rejects.toBe(deposed)
})

test('while a restore runs, it refuses the changes of peerings and exports that the restore would undo', async () => {
  const restore = Promise.withResolvers<number>()
  const raft = {
    restoreSnapshot: () => restore.promise,
    propose: async () => ({ index: 1, result: { done: true } }),
  }
  const state = newStore()
  const registry = registryOn(raft, state)
  registry.quota.admit = (_, propose) => propose()
  const creation = { type: 'change-peering', verb: 'create', name: 'east', id: '1' } as const
  const revocation = changeEntries([{ delete: { kind: 'exported-services', name: 'default' } }])
  const outcomes = () =>
    Promise.all(
      [creation, revocation].map((command) =>
        registry.write(command).then(
          () => 'done',
          ({ code }) => code,
        ),
      ),
    )
  const restored = registry.restore(nothing())
  await new Promise((resolve) => setImmediate(resolve))
  expect(await outcomes()).toEqual(['api.busy', 'done'])
  state.apply(1, creation)
  expect(await outcomes()).toEqual(['api.busy', 'api.busy'])
  restore.resolve(2)
  await restored
  expect(await outcomes()).toEqual(['done', 'done'])
})
