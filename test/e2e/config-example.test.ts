/** `npm run example config` and `environments`, which are also `kv sync -verify` with real checks and consumers. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { directoryOf } from '../cli/kv/world.ts'
import { run } from '../support/agent-process.ts'

test.each([
  ['config', /Verified shop[^]+fewer than 3 healthy instances for 2s\.\nRolled back[^]+healthy again/],
  [
    'environments',
    /strict_namespaces refuses them[^]+Rolled back[^]+This port needs a namespace[^]+dev have seen the values 10, 0, 20\.\n.*prod have seen the values 10, 20\./,
  ],
])(
  'in the example %s, a harmless change stays, a bad one is rolled back, and nothing is left',
  async (name, story) => {
    const TMPDIR = directoryOf({})
    const args = [join(import.meta.dirname, '../../scripts/example.ts'), name]
    const { code, stdout, stderr } = await run(args, { TMPDIR }, process.execPath)
    expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' })
    expect(stdout).toMatch(story)
    expect(readdirSync(TMPDIR)).toEqual([])
  },
)
