import { expect, test } from 'vitest'
import { ServerRegistry } from '../../src/server/registry.ts'
import { failure } from '../../src/base/failure.ts'
import { silentMetrics } from '../../src/base/metrics.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { newStore } from '../support/new-store.ts'

type Parts = ConstructorParameters<typeof ServerRegistry>[0]

async function* nothing(): AsyncGenerator<Buffer> {}

test('a restore that is sent again waits for the first one, whose sender was lost', async () => {
  const clock = new ManualClock()
  const begun: PromiseWithResolvers<number>[] = []
  const raft = {
    status: () => ({ applied: 0 }),
    onStatus: () => () => {},
    restoreSnapshot() {
      const restore = Promise.withResolvers<number>()
      begun.push(restore)
      return restore.promise
    },
  }
  const parts = {
    group: { raft },
    tools: { clock, metrics: silentMetrics },
    state: newStore(),
    network: { datacenters: { here: 'dc1' } },
    resources: {},
    pools: new Promise(() => {}),
  }
  const registry = new ServerRegistry(parts as unknown as Parts, {
    holdMs: 7_000,
    raftMultiplier: 1,
    nodeName: 's1',
  })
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
  expect(await Promise.all([second, third])).toEqual([8, 9].map((index) => ({ index, losses: {} })))
  registry.stop()
  expect(clock.pending).toBe(0)
})
