/** `npm run example config`, which is also `kv sync -verify` with real checks and consumers. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { directoryOf } from '../cli/kv/world.ts'
import { run } from '../support/agent-process.ts'

test('a harmless change stays, a bad one is rolled back, and nothing is left', async () => {
  const TMPDIR = directoryOf({})
  const args = [join(import.meta.dirname, '../../scripts/example.ts'), 'config']
  const { code, stdout, stderr } = await run(args, { TMPDIR }, process.execPath)
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' })
  expect(stdout).toMatch(
    /Verified shop[^]+fewer than 3 healthy instances for 2s\.\nRolled back[^]+healthy again/,
  )
  expect(readdirSync(TMPDIR)).toEqual([])
})
