/** Old releases of Consul crash on records that they do not know, so `snapshot save` says which release an archive needs. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'

test('an archive for an old release lacks virtual IPs, and is refused if an entry is too new', async () => {
  const agent = new AgentProcess(`${await claimNet()}.1`, 's1', ['-dev'])
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-old-consul-'))
  onTestFinished(async () => {
    await agent.kill()
    rmSync(folder, { recursive: true })
  })
  await agent.start()
  const entry = { Kind: 'service-intentions', Name: 'db', Sources: [{ Name: 'web', Action: 'deny' }] }
  await eventually('the entry is written', () => agent.put('/v1/config', entry))
  const file = join(folder, 'back.snap')
  const save = (flag: string) =>
    run(['snapshot', 'save', `-http-addr=${agent.host}:8500`, '-format=consul', flag, file])
  expect(await save('-consul-version=1.8.7')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('It needs Consul 1.9 or newer (service-intentions entries: 1.9)'),
  })
  expect(existsSync(file)).toBe(false)
  expect(await save('-consul-version=1.9')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('virtual IPs: 1'),
  })
})
