import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

test('the estimate of each kind of record is close to its real memory, also after a restore', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [
    '--expose-gc',
    join(import.meta.dirname, 'measure.ts'),
  ])
  const rows = JSON.parse(stdout) as [kind: string, ...ratios: number[]][]
  expect(rows.length).toBeGreaterThan(10)
  expect(rows.filter(([, ...ratios]) => ratios.some((ratio) => ratio < 0.75 || ratio > 1.7))).toEqual([])
})
