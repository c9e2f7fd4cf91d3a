import { expect, test } from 'vitest'
import { MiB } from '../../src/formats/bytes.ts'
import { idleHeapBytes, MemoryAccount, type Owner, type Release } from '../../src/system/memory.ts'

const accountOf = (totalMiB: number): MemoryAccount => new MemoryAccount(idleHeapBytes + totalMiB * MiB)

/** Reserves until it is refused, and returns what the owner then holds. */
function fill(account: MemoryAccount, owner: Owner, isFirstOfClient = false): number {
  while (!(account.reserve(owner, MiB, isFirstOfClient) instanceof Error));
  return account.heldBy(owner) / MiB
}

test('the total is what the state leaves, and at least half of the limit', () => {
  const account = accountOf(944)
  const leave = account.addState(() => 144 * MiB)
  expect(account.totalBytes).toBe(800 * MiB)
  account.addState(() => 700 * MiB)
  expect(account.totalBytes).toBe(500 * MiB)
  leave()
  account.threads = 4
  expect(account.totalBytes).toBe(125 * MiB)
})

test('a small host keeps room for the process itself', () => {
  const totalOn = (hostMiB: number): number =>
    new MemoryAccount(0.75 * hostMiB * MiB, hostMiB * MiB).totalBytes / MiB
  expect([200, 400, 4_000].map(totalOn)).toEqual([20, 192, 2_944])
})

test('the largest owner is refused while others still get memory', () => {
  const account = accountOf(800)
  expect([fill(account, 'answers'), fill(account, 'requests')]).toEqual([600, 100])
  expect(account.reserve('answers', MiB)).toMatchObject({ status: 429, code: 'api.busy' })
  expect(account.reserve('incoming', MiB)).toBeTypeOf('function')
})

test('clients that hold nothing get more, but not without limit', () => {
  expect(fill(accountOf(800), 'answers', true)).toBe(700)
})

test('one reservation may exceed the total, and is released only once', () => {
  const account = accountOf(100)
  const release = account.reserve('answers', 200 * MiB) as Release
  release()
  release()
  expect(account.heldBy('answers')).toBe(0)
})

test('caches shrink before an owner is refused', () => {
  const account = accountOf(800)
  const cache = { bytes: 300 * MiB, shrinkTo: (bytes: number): void => void (cache.bytes = bytes) }
  account.addCache(cache)
  expect([fill(account, 'requests'), cache.bytes / MiB]).toEqual([400, 200])
})
