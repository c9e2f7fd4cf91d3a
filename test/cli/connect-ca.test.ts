import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { aServer } from '../net/http/servers.ts'
import { runWith } from './fake-environment.ts'

test('set-config names the place of broken JSON, and does not quote the key', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-ca-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'ca.json')
  writeFileSync(file, '{"Config": {\n"PrivateKey": secret}}')
  const { url, heard } = await aServer()
  const flags = [`-http-addr=${url}`, `-config-file=${file}`]
  const { code, stderr } = await runWith(['connect', 'ca', 'set-config', ...flags])
  expect([code, heard]).toEqual([1, []])
  expect(stderr).toBe(`Error parsing config file: ${file}: At 2:15: invalid symbol in JSON\n`)
})
