import { expect, test } from 'vitest'
import { WriteBudget } from '../../../src/server/leader/write-budget.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'

function leader() {
  const clock = new ManualClock()
  const budget = new WriteBudget(clock)
  let [inFlight, commit] = [[] as string[], Promise.withResolvers<void>()]
  /** Writes for this many members, in batches as the reconciler does. */
  const reconcile = async (namespace: string, members: number): Promise<void> => {
    const write = (): Promise<void> => (inFlight.push(namespace), commit.promise)
    for (let left = members; left > 0;) {
      await budget.run(namespace, (membersMax) => {
        const length = Math.min(left, membersMax)
        left -= length
        return Array.from({ length }, write)
      })
    }
  }
  /** Commits what is in flight, and returns its count by namespace. */
  const nextCommit = async (): Promise<Record<string, number>> => {
    for (let turn = 0; turn < 3; turn++) await settle()
    const counts = [...Map.groupBy(inFlight, (name) => name)].map(([name, { length }]) => [name, length])
    commit.resolve()
    ;[inFlight, commit] = [[], Promise.withResolvers<void>()]
    return Object.fromEntries(counts)
  }
  return { clock, budget, reconcile, nextCommit, inFlight: () => inFlight.length }
}

test('a cluster without namespaces starts its batch in the same turn', () => {
  const { reconcile, inFlight } = leader()
  void reconcile('default', 1_000)
  expect(inFlight()).toBe(128)
})

test('a lone namespace gets the whole budget', async () => {
  const { reconcile, nextCommit } = leader()
  void reconcile('dev', 300)
  expect([await nextCommit(), await nextCommit(), await nextCommit()]).toEqual([
    { dev: 128 },
    { dev: 128 },
    { dev: 44 },
  ])
})

test('a failure in prod is in the next commit, however long the backlog of dev is', async () => {
  const { reconcile, nextCommit } = leader()
  void reconcile('dev', 10_000)
  await settle()
  void reconcile('prod', 3)
  expect([await nextCommit(), await nextCommit()]).toEqual([{ dev: 128 }, { prod: 3, dev: 64 }])
})

test('many namespaces together have no more writes in flight than one, and all get their turn', async () => {
  const { reconcile, nextCommit } = leader()
  for (let at = 0; at < 256; at++) void reconcile(`n${at}`, 1_000)
  const commits = [await nextCommit(), await nextCommit()]
  expect(commits.map((counts) => Object.values(counts).reduce((a, b) => a + b))).toEqual([128, 128])
  expect(new Set(commits.flatMap(Object.keys)).size).toBe(256)
})

test('batches that take long begin in different turns of the event loop', async () => {
  const { clock, budget } = leader()
  const begun: string[] = []
  for (const name of ['dev', 'beta', 'prod'])
    void budget.run(name, () => (begun.push(name), clock.advance(5), []))
  await new Promise((resume) => setImmediate(resume))
  expect(begun).toEqual(['dev'])
})

test('a failed batch rejects only after all of its writes, and returns its part of the budget', async () => {
  const { budget, reconcile, nextCommit } = leader()
  const slow = Promise.withResolvers<void>()
  let error: unknown
  budget.run('dev', () => [Promise.reject(new Error('full')), slow.promise]).catch((each) => (error = each))
  await nextCommit()
  expect(error).toBeUndefined()
  slow.resolve()
  await settle()
  expect(error).toEqual(new Error('full'))
  void reconcile('prod', 1_000)
  expect(await nextCommit()).toEqual({ prod: 128 })
})

test('a batch that throws does not stop the other namespaces', async () => {
  const { budget, reconcile, nextCommit } = leader()
  const failed = expect(budget.run('dev', () => expect.unreachable())).rejects.toThrow()
  void reconcile('prod', 1)
  expect(await nextCommit()).toEqual({ prod: 1 })
  await failed
})

test('a namespace whose commits alternate with those of a storm gets its half', async () => {
  const budget = new WriteBudget(new ManualClock())
  /** Resolves with the size of the batch, and the function that commits it. */
  const batch = (namespace: string, members: number) =>
    new Promise<{ size: number; commit: () => void }>((started) => {
      void budget.run(namespace, (membersMax) => {
        const { promise, resolve: commit } = Promise.withResolvers<void>()
        const size = Math.min(members, membersMax)
        started({ size, commit })
        return Array.from({ length: size }, () => promise)
      })
    })
  const [prod, dev] = [await batch('prod', 1), await batch('dev', 1_000)]
  dev.commit()
  await batch('dev', 1_000)
  prod.commit()
  expect((await batch('prod', 1_000)).size).toBe(64)
})
