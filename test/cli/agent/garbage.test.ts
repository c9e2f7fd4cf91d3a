import { constants, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks'
import { runInNewContext } from 'node:vm'
import { expect, onTestFinished, test, vi } from 'vitest'
import { collectGarbageAfter } from '../../../src/cli/agent/garbage.ts'
import { eventually } from '../../support/eventually.ts'

test('an agent collects and trims its memory after the start, and leaves the flags of V8 as they were', async () => {
  const trim = vi.fn()
  vi.doMock('node:ffi', () => ({ dlopen: () => ({ functions: { malloc_trim: trim } }) }))
  onTestFinished(() => vi.doUnmock('node:ffi'))
  const collections: (PerformanceEntry & { detail?: { flags: number } })[] = []
  const observer = new PerformanceObserver((seen) => collections.push(...seen.getEntries()))
  observer.observe({ entryTypes: ['gc'] })
  onTestFinished(() => observer.disconnect())
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  expect(await collectGarbageAfter(Promise.resolve('the agent'))).toBe('the agent')
  vi.advanceTimersByTime(10_000)
  vi.useRealTimers()
  await eventually('it collects', () =>
    collections.some(({ detail }) => (detail?.flags ?? 0) & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED),
  )
  await eventually('it trims its heap', () => trim.mock.calls.length > 0)
  expect(runInNewContext('typeof gc')).toBe('undefined')
})
