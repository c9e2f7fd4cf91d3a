import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { manualPatterns } from '../scripts/package/manual.ts'

test('an installation from git has the same manual as the packages of a release', () => {
  const manifest: unknown = JSON.parse(readFileSync(join(import.meta.dirname, '../package.json'), 'utf8'))
  expect(manifest).toMatchObject({ files: expect.arrayContaining(manualPatterns) })
})
