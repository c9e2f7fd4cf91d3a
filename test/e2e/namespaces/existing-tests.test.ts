import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../../support/agent-process.ts'

const root = join(import.meta.dirname, '../../..')
const files = 'kv catalog session txn watch indexes filtering long-lists internal-ui named-ports agent-sync'
  .split(' ')
  .map((name) => `test/api/${name}`)

test('the tests of the routes also pass inside a namespace', async () => {
  const args = [
    join(root, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--maxWorkers=1',
    ...files,
    'test/features/queries',
  ]
  const { code, stdout, stderr } = await run(args, { TEST_NAMESPACE: 'dev', NO_COLOR: '1' }, process.execPath)
  expect(code, stdout + stderr).toBe(0)
  expect(Number(/Tests +(\d+) passed/.exec(stdout)?.[1])).toBeGreaterThan(300)
})
