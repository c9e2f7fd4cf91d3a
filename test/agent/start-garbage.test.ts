import { expect, onTestFinished, test, vi } from 'vitest'
import { collectStartGarbage } from '../../src/agent/start-garbage.ts'
import { eventually } from '../support/eventually.ts'
import { ManualClock } from '../support/manual-clock.ts'

test('our own program collects and trims its memory after the start, and other programs are left alone', async () => {
  const [gc, trim] = [vi.fn(), vi.fn()]
  const dlopen = vi.fn(() => ({ functions: { malloc_trim: trim } }))
  vi.doMock('node:ffi', () => ({ dlopen }))
  onTestFinished(() => vi.doUnmock('node:ffi'))
  onTestFinished(() => void vi.unstubAllGlobals())
  const clock = new ManualClock()
  vi.stubGlobal('gc', undefined)
  collectStartGarbage(clock)
  clock.advance(10_000)
  await import('node:ffi')
  expect(dlopen).not.toHaveBeenCalled()
  vi.stubGlobal('gc', gc)
  collectStartGarbage(clock)
  clock.advance(10_000)
  await eventually('it trims its heap', () => trim.mock.calls.length > 0)
  expect(gc).toHaveBeenCalledOnce()
})
