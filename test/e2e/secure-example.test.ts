/** `npm run example secure`, which the README recommends. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../support/agent-process.ts'

test('a host enrols, discovers without a token, may not write, and stops when it is removed', async () => {
  const TMPDIR = mkdtempSync(join(tmpdir(), 'proconsul-example-'))
  onTestFinished(() => rmSync(TMPDIR, { recursive: true }))
  const args = [join(import.meta.dirname, '../../scripts/example.ts'), 'secure']
  const { code, stdout, stderr } = await run(args, { TMPDIR, CONSUL_HTTP_SSL: 'true' }, process.execPath)
  expect(readdirSync(TMPDIR)).toEqual([])
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' })
  expect(stdout).toMatch(/^web-1 +alive /m)
  expect(stdout).toContain('On web-1, consul.service.consul resolves to 127.0.0.1')
  expect(stdout).toContain('Permission denied')
  expect(stdout).toMatch(/has stopped:\n.*removed/)
  expect(stdout).not.toMatch(/pc[ki]1_/)
})
