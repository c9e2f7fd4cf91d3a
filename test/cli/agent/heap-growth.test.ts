import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { growthPercent } from '../../../src/cli/agent/heap-growth.ts'

const MiB = 1_048_576

test('a heap may grow by 64 MB, but a large one only as much as V8 wants', () => {
  const percentAt = (megabytes: number): number => growthPercent(megabytes * MiB, megabytes * MiB)
  expect([10, 32, 64, 128, 160, 200, 2_000].map(percentAt)).toEqual([300, 200, 100, 50, 40, 0, 0])
})

test('it grows no further if all survives that has come since the last collection', () => {
  const percentAt = (megabytes: number): number => growthPercent(megabytes * MiB, 32 * MiB)
  expect([64, 128, 256].map(percentAt)).toEqual([100, 50, 25])
})

test('modules that load while a server starts can use their compiled code', () => {
  // In a process of its own, because this changes V8. Only the length of the source is compared with the compiled code.
  const program = `
    import { Script } from 'node:vm'
    import { letHeapGrowAfter } from './src/cli/agent/heap-growth.ts'
    const cachedData = new Script('0').createCachedData()
    const isUsed = (source) => !new Script(source, { cachedData }).cachedDataRejected
    const atStart = await letHeapGrowAfter(new Promise((resolve) => setImmediate(() => resolve(isUsed('1')))))
    console.log(atStart, isUsed('2'))`
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    cwd: `${import.meta.dirname}/../../..`,
    encoding: 'utf8',
  })
  expect(stdout, stderr).toBe('true false\n')
})
