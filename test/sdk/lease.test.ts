import { expect, test } from 'vitest'
import { keepLease, leaseTerms } from '../../sdk/src/locks/lease.ts'

test.each([
  // The SDK.
  [15, 0, undefined, 15, 15],
  [10, 0, undefined, 15, 10],
  [3_600, 0, undefined, 60, 60],
  // The command.
  [15, 5, undefined, 20, 15],
  [60, 5, undefined, 60, 55],
  [60, 5, 30, 30, 25],
  [600, 5, 300, 300, 55],
  [60, 5, 0, 0, 10],
  [4, 4, 1, 1, 4],
])(
  'a TTL of %d s, %d s to stop and the wish %s give a lock delay of %d s and a lease of %d s',
  (ttl, grace, wish, delay, lease) => {
    const terms = leaseTerms({
      ttlMs: ttl * 1_000,
      graceMs: grace * 1_000,
      lockDelayMs: wish && wish * 1_000,
    })
    expect(terms).toMatchObject({ lockDelayMs: delay * 1_000, leaseMs: lease * 1_000 })
  },
)

test('a renewal that gets no answer ends the lease', async () => {
  const renew = (signal: AbortSignal) =>
    new Promise<boolean>((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))))
  const lease = { leaseMs: 50, beganMs: performance.now(), renew }
  expect(await keepLease(lease, new AbortController().signal)).toBe(
    'its session could not be renewed for 50 ms',
  )
})
