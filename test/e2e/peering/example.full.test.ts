/** `npm run example peering`, which the README recommends. Its alert takes 90 seconds. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../../support/agent-process.ts'

test('discovery continues when the link is cut, and an alert arrives', { timeout: 300_000 }, async () => {
  const args = [join(import.meta.dirname, '../../../scripts/example.ts'), 'peering']
  const { code, stdout, stderr } = await run(args, { CONSUL_HTTP_SSL: 'true' }, process.execPath)
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' })
  expect(stdout).toMatch(
    /is cut\.[^]+east +FAILING[^]+db\.service\.consul resolves to 192\.0\.2\.10[^]+\[CRITICAL\] west: peering-down for peer east/,
  )
})
