import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import type { AgentConfig } from '../../../src/config/config.ts'
import { recordOrigin } from '../../../src/server/raft-group/origin.ts'

test('a server keeps its first name and address, until its data directory gets another node ID', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'proconsul-origin-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const start = async (id: string, nodeName: string, advertiseHost: string) => {
    const config = { dataDir, nodeName, advertiseHost, ports: { server: 8300 } } as AgentConfig
    await recordOrigin(config, id, silentLogger)
    return JSON.parse(readFileSync(join(dataDir, 'server-origin.json'), 'utf8')) as unknown
  }
  await start('a', 's1', '10.0.0.1')
  expect(await start('a', 's2', '10.0.0.2')).toEqual({ id: 'a', node: 's1', address: '10.0.0.1:8300' })
  expect(await start('b', 's2', '10.0.0.2')).toEqual({ id: 'b', node: 's2', address: '10.0.0.2:8300' })
})
