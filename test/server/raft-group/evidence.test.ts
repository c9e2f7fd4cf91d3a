import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { saveRecording } from '../../../src/server/raft-group/evidence.ts'
import { silentLogger, type Fields } from '../../../src/base/logger.ts'
import type { Recording } from '../../../src/raft/index.ts'

test('the inputs that led to a violated invariant are saved, and the log contains the command to replay them', () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-evidence-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const told: (Fields | undefined)[] = []
  const log = { ...silentLogger, error: (_: string, fields?: Fields) => void told.push(fields) }
  const recording = { seed: 7, inputs: [], failure: 'one vote a term' } as object as Recording
  saveRecording(recording, folder, log)
  const [name = ''] = readdirSync(folder)
  expect(JSON.parse(readFileSync(join(folder, name), 'utf8'))).toEqual(recording)
  expect(told).toEqual([{ command: `npm run simulate-raft -- --replay=${join(folder, name)}` }])
  saveRecording(recording, join(folder, 'absent'), log)
  expect(told[1]).toMatchObject({ error: expect.stringContaining('ENOENT') })
})
