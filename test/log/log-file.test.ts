import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { LogFileConfig } from '../../src/config/log.ts'
import { LogFile } from '../../src/log/log-file.ts'
import { runWith } from '../cli/fake-environment.ts'

let folder: string
let nowMs: number
let failures: string[]
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-log-'))
  nowMs = 1_600_000_000_000
  failures = []
})
afterEach(() => rmSync(folder, { recursive: true }))

const parts = { wallNowMs: () => nowMs, onFailure: ({ message }: Error) => void failures.push(message) }

const open = (name: string, more: Partial<LogFileConfig> = {}): LogFile =>
  new LogFile(
    { path: join(folder, name), bytesMax: Infinity, rotateMs: 86_400_000, keep: Infinity, ...more },
    parts,
  )

function write(log: LogFile, line: string): Promise<void> {
  log.write(line)
  return log.flushed()
}

const contents = (): string[] =>
  readdirSync(folder)
    .toSorted()
    .map((name) => readFileSync(join(folder, name), 'utf8'))

test('the log has the configured name, and rotated files have a timestamp', async () => {
  const log = open('agent.txt', { bytesMax: 4 })
  for (const line of ['one\n', 'two\n', 'three\n']) await write(log, line)
  await write(open('./'), 'one\n')
  expect(readdirSync(folder).toSorted()).toEqual([
    'agent-1600000000000000000.txt',
    'agent-1600000000000000001.txt',
    'agent.txt',
    'consul.log',
  ])
  expect(contents()).toEqual(['one\n', 'two\n', 'three\n', 'one\n'])
})

test('lines that wait for the disk together are still divided by the size of a file', async () => {
  const log = open('a.log', { bytesMax: 8 })
  for (const line of ['one\n', 'two\n', 'three\n', 'four\n', 'five\n']) log.write(line)
  await log.flushed()
  expect(contents()).toEqual(['one\ntwo\n', 'three\nfour\n', 'five\n'])
})

test('a folder without a slash at the end gets a file too', async () => {
  await write(open('.'), 'one\n')
  expect(readdirSync(folder)).toEqual(['consul.log'])
})

test('a new file begins when one is old enough', async () => {
  const log = open('a.log', { rotateMs: 1_000 })
  await write(log, 'one\n')
  await write(log, 'two\n')
  nowMs += 1_000
  await write(log, 'three\n')
  expect(contents()).toEqual(['one\ntwo\n', 'three\n'])
})

test('a restarted agent appends to the file, however long it is', async () => {
  await write(open('a.log'), 'one\n')
  const log = open('a.log', { bytesMax: 8 })
  for (const line of ['two\n', 'three\n']) await write(log, line)
  expect(contents()).toEqual(['one\ntwo\n', 'three\n'])
})

test('a file that another program moved is replaced by a new one', async () => {
  const log = open('a.log', { bytesMax: 4 })
  await write(log, 'one\n')
  renameSync(join(folder, 'a.log'), join(folder, 'moved'))
  await write(log, 'two\n')
  expect(readFileSync(join(folder, 'a.log'), 'utf8')).toBe('two\n')
  expect(failures).toEqual([])
})

test('only the configured number of old files is kept, and other files are not touched', async () => {
  writeFileSync(join(folder, 'a-notes.log'), 'mine')
  const log = open('a.log', { bytesMax: 1, keep: 1 })
  for (const line of ['1', '2', '3', '4']) {
    nowMs += 1
    await write(log, line)
  }
  expect(contents()).toEqual(['3', 'mine', '4'])
})

test('while a new file cannot be created, the log continues in the old one', async () => {
  const log = open('a.log', { bytesMax: 4 })
  await write(log, 'one\n')
  mkdirSync(join(folder, `a-${nowMs}000000.log`))
  await write(log, 'two\n')
  expect(readFileSync(join(folder, 'a.log'), 'utf8')).toBe('one\ntwo\n')
  expect(failures).toEqual([expect.stringContaining('EISDIR')])
  await write(log, 'three\n')
  expect(readFileSync(join(folder, 'a.log'), 'utf8')).toBe('three\n')
})

test('a deleted folder is reported once', async () => {
  const log = open('gone/', { path: `${folder}/`, bytesMax: 1 })
  await write(log, '1')
  rmSync(folder, { recursive: true })
  await write(log, '2')
  await write(log, '3')
  expect(failures).toHaveLength(1)
  expect(existsSync(folder)).toBe(false)
  folder = mkdtempSync(join(tmpdir(), 'proconsul-log-'))
})

test('an agent that cannot write its log does not start', async () => {
  const { code, stderr } = await runWith(['agent', '-dev', `-log-file=${folder}/no/such/folder/a.log`])
  expect(code).toBe(1)
  expect(stderr).toMatch(/^==> Failed to setup logging: ENOENT.*see -log-file\n$/)
})

test('old files are pruned at the start, without a rotation', async () => {
  for (const name of ['agent-1.log', 'agent-2.log', 'agent-3.log', 'agent-notes.log'])
    writeFileSync(join(folder, name), '')
  await open('agent.log', { keep: 1 }).flushed()
  expect(readdirSync(folder).toSorted()).toEqual(['agent-3.log', 'agent-notes.log', 'agent.log'])
})
