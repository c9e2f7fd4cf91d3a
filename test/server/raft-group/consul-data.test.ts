import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { openNodeId } from '../../../src/boot/identity.ts'
import { refuseConsulData, warnOfConsulData } from '../../../src/server/raft-group/consul-data.ts'
import { silentLogger } from '../../../src/base/logger.ts'

let dataDir: string
let warnings: string[]
const log = { ...silentLogger, warn: (sentence: string) => warnings.push(sentence) }
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'proconsul-consul-data-'))
  warnings = []
})
afterEach(() => rmSync(dataDir, { recursive: true }))

function write(...files: readonly string[]): void {
  for (const file of files) {
    mkdirSync(dirname(join(dataDir, file)), { recursive: true })
    writeFileSync(join(dataDir, file), '')
  }
}

test.each([
  [['raft/raft.db'], '(raft/raft.db)'],
  [['raft/wal/wal-meta.db'], '(raft/wal)'],
  [['raft/raft.db', 'raft/snapshots/2-10-1700000000000/meta.json'], '(raft/raft.db, raft/snapshots)'],
])('a server does not begin an empty cluster on %j of Consul', (files, found) => {
  write(...files)
  expect(() => refuseConsulData(dataDir)).toThrow(found)
})

test('a refused server writes no node ID', async () => {
  write('raft/raft.db')
  await expect(openNodeId({ server: true, dataDir } as never)).rejects.toThrow('nothing in it was changed')
  expect(readdirSync(dataDir)).toEqual(['raft'])
})

test('a directory with our log is accepted, also if Consul used it before', () => {
  write('node-id', 'serf/local.snapshot', 'raft/snapshots/0000000000000010-2.snapshot')
  refuseConsulData(dataDir)
  warnOfConsulData(dataDir, log)
  expect(warnings).toEqual([])
  write('raft/CURRENT', 'raft/raft.db')
  refuseConsulData(dataDir)
  warnOfConsulData(dataDir, log)
  expect(warnings).toEqual(['the data directory also contains the log of a Consul server, which is ignored'])
})
