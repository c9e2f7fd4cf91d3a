/** `scripts/test.ts` reports skipped tests, and fails on them with `--strict`. It runs here in a project of its own. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { allowedSkips, type AllowedSkip } from './allowed-skips.ts'
import { run } from './support/agent-process.ts'

const root = join(import.meta.dirname, '..')
const folder = mkdtempSync(join(tmpdir(), 'proconsul-skips-'))
afterAll(() => rmSync(folder, { recursive: true }))

const write = (file: string, text: string): void => writeFileSync(join(folder, file), text)
const file = 'test/example.test.ts'
const fullFile = 'test/example.full.test.ts'

mkdirSync(join(folder, 'test'))
symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
for (const name of ['format', 'test', 'test-report', 'test-skips', 'test-times'])
  cpSync(join(root, `scripts/${name}.ts`), join(folder, `scripts/${name}.ts`))
for (const name of ['processor-times', 'file-times', 'full'])
  cpSync(join(root, `test/support/${name}.ts`), join(folder, `test/support/${name}.ts`))
write('vitest.config.js', "export default { test: { tags: [{ name: 'full' }] } }")
write(fullFile, "import { test } from 'vitest'; test('in a file for releases', () => {})")
write('package.json', '{ "type": "module" }')
write(
  'test/suites.ts',
  `export const suites = { unit: ['${file}', '${fullFile}'] }, quickSuites = ['unit'], prereleaseSuites = []
  export const rest = [], restParts = {}`,
)
write(
  file,
  `import { describe, test } from 'vitest'
  import { ifFull } from './support/full.ts'
  test.each([1, ...ifFull(2)])('runs %i', () => {})
  test('for releases', { tags: 'full' }, () => {})
  test.skipIf(true)('by skipIf', () => {})
  test.runIf(false).each([1])('by runIf %i', () => {})
  test('by its context', ({ skip }) => skip())
  test.todo('as a plan')
  describe.skipIf(true)('in a group', () => test('too', () => {}))`,
)
const skipped = ['by skipIf', 'by runIf 1', 'by its context', 'as a plan', 'in a group too']

/** The exit code, the names in the lines SKIPPED and FAILED, and the last line. */
async function outcomeOf(allowed: readonly AllowedSkip[], ...options: readonly string[]): Promise<object> {
  write('test/allowed-skips.ts', `export const allowedSkips = ${JSON.stringify(allowed)}`)
  const runner = [
    '-c',
    'cd "$0" && exec "$@"',
    folder,
    process.execPath,
    'scripts/test.ts',
    'unit',
    ...options,
  ]
  const { code, stdout } = await run(runner, { RECORD_TIMES: '' }, 'sh')
  const lines = stdout.trim().split('\n')
  const after = (word: string): string[] =>
    lines
      .filter((line) => line.startsWith(word))
      .map((line) => line.slice(word.length).replace(`${file}: `, ''))
  return { code, skipped: after('SKIPPED '), failed: after('FAILED '), last: lines.at(-1) }
}

test('a plain run reports every kind of skip, and passes', async () => {
  expect(await outcomeOf([])).toEqual({ code: 0, skipped, failed: [], last: '1 passed, 0 failed' })
})

test('--full adds the files, tests and rows for releases', async () => {
  expect(await outcomeOf([], '--full')).toEqual({ code: 0, skipped, failed: [], last: '4 passed, 0 failed' })
})

test('a strict run fails on skips that are not listed, and on entries without a test', async () => {
  const allowed = [
    { file, test: 'by ', reason: 'why' },
    { file, test: 'renamed', reason: 'why' },
    { file: 'test/other.test.ts', reason: 'why' },
  ]
  expect(await outcomeOf(allowed, '--strict')).toEqual({
    code: 1,
    skipped: skipped.map((name) => (name.startsWith('by ') ? `${name} (why)` : name)),
    failed: ['as a plan', 'in a group too', 'test/allowed-skips.ts'],
    last: '1 passed, 3 failed',
  })
})

test('a strict run passes with listed skips, and tests that -t leaves out are no skips', async () => {
  expect(
    await outcomeOf([{ file, test: 'by skipIf', reason: 'why' }], '-t', 'runs|skipIf', '--strict'),
  ).toEqual({
    code: 0,
    skipped: ['by skipIf (why)'],
    failed: [],
    last: '1 passed, 0 failed',
  })
})

test('every allowed skip has a file and a reason', () => {
  expect(allowedSkips.filter((each) => !existsSync(join(root, each.file)) || each.reason === '')).toEqual([])
})
