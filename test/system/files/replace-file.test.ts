import { mkdir, mkdtemp, readFile, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { replaceFile } from '../../../src/system/files/replace-file.ts'

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'proconsul-replace-'))
})
afterEach(() => rm(folder, { recursive: true }))

test('a failed write leaves no file behind that would use up the last free space', async () => {
  const path = join(folder, 'states')
  await mkdir(path)
  await expect(replaceFile(path, 'new')).rejects.toThrow('EISDIR')
  expect(await readdir(folder)).toEqual(['states'])
  await rm(path, { recursive: true })
  await replaceFile(path, 'new')
  expect(await readFile(path, 'utf8')).toBe('new')
})
