import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { settleNodeId } from '../../src/config/identity.ts'

const pinned = 'adf4238a-882b-9ddc-4a9d-5b6758e4159e'
let dataDir: string
beforeEach(() => {
  dataDir = join(mkdtempSync(join(tmpdir(), 'proconsul-id-')), 'data')
})
afterEach(() => rmSync(join(dataDir, '..'), { recursive: true }))

test('an agent keeps its id over restarts, in a file that only its user can read', async () => {
  const id = await settleNodeId({ dataDir, nodeId: undefined })
  expect(id).toMatch(/^[0-9a-f-]{36}$/)
  expect(await settleNodeId({ dataDir, nodeId: undefined })).toBe(id)
  expect(readFileSync(join(dataDir, 'node-id'), 'utf8')).toBe(id)
  expect(statSync(join(dataDir, 'node-id')).mode & 0o777).toBe(0o600)
})

test('two agents on one host have different ids', async () => {
  const other = join(dataDir, 'other')
  expect(await settleNodeId({ dataDir, nodeId: undefined })).not.toBe(
    await settleNodeId({ dataDir: other, nodeId: undefined }),
  )
})

test('a pinned id replaces the kept one', async () => {
  await settleNodeId({ dataDir, nodeId: undefined })
  expect(await settleNodeId({ dataDir, nodeId: pinned })).toBe(pinned)
  expect(await settleNodeId({ dataDir, nodeId: undefined })).toBe(pinned)
})

test('without a data directory, a pinned id holds too', async () => {
  expect(await settleNodeId({ dataDir: undefined, nodeId: pinned })).toBe(pinned)
})

test('a data directory that is a file causes an error message', async () => {
  writeFileSync(dataDir, '')
  await expect(settleNodeId({ dataDir, nodeId: undefined })).rejects.toThrow(
    `data_dir "${dataDir}" is not a directory; set -data-dir to a directory`,
  )
})

test('other errors of the data directory are reported too', async () => {
  await expect(settleNodeId({ dataDir: '/proc/none', nodeId: undefined })).rejects.toThrow(
    'data_dir "/proc/none" cannot be used: ENOENT',
  )
})

test('a damaged id is never replaced in silence', async () => {
  await settleNodeId({ dataDir, nodeId: undefined })
  writeFileSync(join(dataDir, 'node-id'), 'adf4')
  await expect(settleNodeId({ dataDir, nodeId: undefined })).rejects.toThrow(
    `${dataDir}/node-id contains no UUID; restore it, or delete it to join the cluster as a new node`,
  )
})
