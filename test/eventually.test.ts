import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { eventually, timeoutMs, statusError } from './support/eventually.ts'

vi.mock('node:timers/promises', () => ({ setTimeout: async (ms: number) => void vi.advanceTimersByTime(ms) }))
beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Waits for a look that throws for `lastsMs`. */
async function outcomeOf(error: Error, lastsMs = Infinity) {
  const startMs = performance.now()
  const look = () => (performance.now() - startMs < lastsMs ? Promise.reject(error) : 'seen')
  const outcome = await eventually('it works', look).catch(String)
  return { outcome, waitedMs: performance.now() - startMs }
}

test.each([new TypeError('x is undefined'), new SyntaxError('no JSON'), statusError(400, 'unknown field')])(
  '%s fails the wait within seconds, unless it passes at once',
  async (error) => {
    const { outcome, waitedMs } = await outcomeOf(error)
    expect(outcome).toBe(`Error: cannot wait until it works: ${String(error)}`)
    expect(waitedMs).toBeLessThan(5_000)
    expect(await outcomeOf(error, 1_000)).toMatchObject({ outcome: 'seen' })
  },
)

test.each([
  statusError(500, 'No cluster leader'),
  new TypeError('fetch failed', { cause: new Error('refused') }),
])('%s counts as "not yet" until the limit', async (error) => {
  expect(await outcomeOf(error, timeoutMs - 1_000)).toMatchObject({ outcome: 'seen' })
  expect(await outcomeOf(error)).toMatchObject({
    outcome: `Error: not seen within ${timeoutMs} ms: it works; last: ${String(error)}`,
  })
})
