/** `.ci/run` runs here in a folder of its own, where scripts replace npm and the installation. */
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { prereleaseSuites, quickSuites, rest, restParts, suites } from './suites.ts'
import { run } from './support/agent-process.ts'

const root = join(import.meta.dirname, '..')
const folder = mkdtempSync(join(tmpdir(), 'proconsul-ci-'))
afterAll(() => rmSync(folder, { recursive: true }))
cpSync(join(root, '.ci/run'), join(folder, '.ci/run'))

function writeScript(path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true })
  writeFileSync(join(folder, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
}

async function runCi(args: string, { npm = 'echo 5 passed, 0 failed', install = 'true' } = {}) {
  writeScript('bin/npm', `echo npm "$@" $ENVOY\n${npm}`)
  writeScript('.ci/install', install)
  writeScript('scripts/get-envoy.sh', 'echo old-envoy')
  const command = `PATH="$0/bin:$PATH" exec "$0/.ci/run" ${args}`
  const { code, stdout, stderr } = await run(['-c', command, folder], { ENVOY: '' }, 'sh')
  const calls = stdout.match(/(?<=^npm test -- ).*/gm) ?? []
  return { code, stdout, stderr, calls, last: stdout.trim().split('\n').at(-1) }
}

test('each file of the rest is in exactly one part', () => {
  expect(Object.values(restParts).flat().toSorted()).toEqual(rest.toSorted())
})

test('the rest is every file that is neither in npm test nor left to a release', () => {
  const others = new Set([...quickSuites, ...prereleaseSuites].flatMap((name) => suites[name] ?? []))
  expect([...others, ...rest].toSorted()).toEqual(globSync('test/**/*.test.ts', { cwd: root }).toSorted())
})

test('the workflow has a job for each part', () => {
  const workflow = readFileSync(join(root, '.github/workflows/test.yml'), 'utf8')
  expect(workflow).toContain(`part: [${Object.keys(restParts).join(', ')}]`)
})

test.each([
  ['', ['--strict', 'rest --strict']],
  ['core', ['--strict', 'rest:core --strict']],
  ['e2e', ['rest:e2e --strict']],
  ['integration', ['rest:integration --strict']],
  [
    '--full',
    [
      '--strict --full',
      'rest prerelease --strict --full',
      'interop/mesh/envoy- interop/mesh/rejections --strict --full old-envoy',
    ],
  ],
])('with %j, it installs, runs its tests strictly and adds up their results', async (args, calls) => {
  const install = `[ "$*" = '${args === '--full' ? args : ''}' ]`
  const last = `${5 * calls.length} passed, 0 failed`
  expect(await runCi(args, { install })).toMatchObject({ code: 0, calls, last })
})

test.each([
  ['', { npm: 'echo 4 passed, 1 failed; exit 1' }, '8 passed, 2 failed'],
  ['', { npm: 'exit 1' }, '0 passed, 1 failed'],
  ['', { install: 'exit 1' }, '5 passed, 1 failed'],
  ['e2e', { npm: 'exit 1' }, '0 passed, 1 failed'],
  ['e2e', { install: 'exit 1' }, '0 passed, 1 failed'],
])('with %j, it fails after %j', async (args, scripts, last) => {
  expect(await runCi(args, scripts)).toMatchObject({ code: 1, last })
})

test('it prints the time of each stage', async () => {
  const { stdout } = await runCi('')
  expect(stdout.match(/(?<=^ +\d+:\d\d {2}).*/gm)?.toSorted()).toEqual([
    'in all',
    'npm test',
    'npm test -- rest',
    'the installation, in the background',
    'waiting for the installation',
  ])
})

test.each(['unit', 'core e2e', 'core --full'])('it refuses %j', async (args) => {
  expect(await runCi(args)).toMatchObject({ code: 2, calls: [], stderr: expect.stringContaining(args) })
})
