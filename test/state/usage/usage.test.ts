import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { anyCommand } from '../any-command.ts'
import { aPolicy, aToken, Registry } from '../builders.ts'
import { newStore } from '../../support/new-store.ts'

const anyLog = fc.array(anyCommand, { minLength: 20, maxLength: 60 })

function newRegistry(): Registry {
  const registry = new Registry()
  registry.write({ type: 'raise-format-level', level: 3 })
  return registry
}

function expectSameAfterRestore({ store, index }: Registry): void {
  const copy = newStore()
  const [restore, adoption] = [copy.restore(), store.adoption(index)]
  for (const chunk of store.snapshot()) restore.add(chunk)
  restore.finish(index)
  expect(copy.usage()).toEqual(store.usage())
  for (const chunk of store.snapshot()) adoption.add(chunk)
  expect(adoption.recordBytes()).toBe(store.usage().recordBytes)
}

test('the running count equals a count from scratch, and that of the snapshot', async () => {
  const property = fc.property(anyLog, (log) => {
    const registry = newRegistry()
    for (const command of log) registry.write(command)
    expectSameAfterRestore(registry)
  })
  await fc.assert(property, { numRuns: 150, seed: 1 })
})

test('no command adds more than was predicted, apart from locks and service names in transactions', async () => {
  const property = fc.property(anyLog, (log) => {
    const registry = newRegistry()
    const { store } = registry
    for (const command of log) {
      const [before, predicted] = [store.usage().recordBytes, store.growth(command)]
      registry.write(command)
      const slack = command.type === 'transaction' ? 1_100 * command.operations.length : 0
      expect(store.usage().recordBytes - before).toBeLessThanOrEqual(Math.max(0, predicted) + slack)
    }
  })
  await fc.assert(property, { numRuns: 150, seed: 1 })
})

test('records of access control count, and removed links are subtracted', () => {
  const registry = newRegistry()
  registry.setAccess({ policies: [aPolicy()], tokens: [aToken({ policies: ['policy-1'] })] })
  expect(registry.store.usage().recordBytes).toBeGreaterThan(1_000)
  registry.removeAccess({ policies: ['policy-1'] })
  expectSameAfterRestore(registry)
  registry.removeAccess({ tokens: ['token-1'] })
  expect(registry.store.usage().recordBytes).toBe(0)
})

test('a deleted range counts until it is swept, and tombstones until they are reaped', () => {
  const registry = newRegistry()
  for (let at = 0; at < 3_000; at++) registry.set(`tree/${at}`)
  registry.delete('tree/0')
  registry.delete('tree/', { recurse: true })
  expect(registry.store.usage().recordBytes).toBeGreaterThan(1_000_000)
  registry.store.reclaim()
  expect(registry.store.usage()).toEqual({ recordBytes: 0, catalogBytes: 0, historyBytes: 260 })
  registry.reap()
  expect(registry.store.usage()).toEqual({ recordBytes: 0, catalogBytes: 0, historyBytes: 0 })
})
