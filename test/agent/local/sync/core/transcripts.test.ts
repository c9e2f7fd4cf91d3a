import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { replay } from './transcript.ts'

const paths = globSync(join(import.meta.dirname, 'testdata/*.txt')).toSorted()

test('there are transcripts', () => {
  expect(paths.length).toBeGreaterThan(8)
})

test.each(paths.map((path) => [basename(path, '.txt'), path] as const))('%s', (_name, path) => {
  const script = readFileSync(path, 'utf8')
  const played = replay(script)
  if (process.env['UPDATE'] === '1') writeFileSync(path, played)
  else expect(played).toBe(script)
})
