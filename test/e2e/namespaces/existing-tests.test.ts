import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../../support/agent-process.ts'

const root = join(import.meta.dirname, '../../..')
const files = 'kv catalog session txn watch indexes filtering long-lists internal-ui named-ports agent-sync'
  .split(' ')
  .map((name) => `test/api/${name}`)

/** Resolves with the number of tests that have passed. */
async function passInNamespace(...paths: readonly string[]): Promise<number> {
  const args = [join(root, 'node_modules/vitest/vitest.mjs'), 'run', '--maxWorkers=1', ...paths]
  const { code, stdout, stderr } = await run(args, { TEST_NAMESPACE: 'dev', NO_COLOR: '1' }, process.execPath)
  expect(code, stdout + stderr).toBe(0)
  return Number(/Tests +(\d+) passed/.exec(stdout)?.[1])
}

test('the tests of the routes also pass inside a namespace', async () => {
  expect(await passInNamespace(...files, 'test/features/queries')).toBeGreaterThan(300)
})

test.each(['cluster-services', 'client-restart', 'sdk', 'sdk-workers'])(
  'the tests of e2e/%s also pass with agents whose default is a namespace',
  { tags: 'full' },
  async (name) => expect(await passInNamespace(`test/e2e/${name}.test.ts`)).toBeGreaterThan(1),
)
