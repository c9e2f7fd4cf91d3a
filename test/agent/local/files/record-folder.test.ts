import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { RecordFolder } from '../../../../src/agent/local/files/record-folder.ts'
import { silentLogger } from '../../../../src/base/logger.ts'

test('of the saves that share one write, the last one wins', async () => {
  const path = await mkdtemp(join(tmpdir(), 'proconsul-records-'))
  onTestFinished(() => rm(path, { recursive: true }))
  const folder = new RecordFolder(path, silentLogger)
  await Promise.all([folder.save('web', () => undefined), folder.save('web', () => ({ id: 'web' }))])
  expect(await new RecordFolder(path, silentLogger).load((json) => json)).toEqual([{ id: 'web' }])
})
