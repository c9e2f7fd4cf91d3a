import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { fromPs, ownProcess } from '../../src/system/process-table.ts'
import { startProgram } from '../../src/cli/program.ts'
import { eventually } from '../support/eventually.ts'

const shell = (script: string, environment: Record<string, string> = {}) =>
  startProgram({ command: '/bin/sh', args: ['-c', script], environment, withInput: false })

test.each([
  ['exit 0', undefined],
  ['exit 3', 'exit status 3'],
  ['test "$HELD" = yes', undefined],
  ['kill -9 $$', 'signal: SIGKILL'],
])('%s ends with %s', async (script, fault) => {
  expect(await shell(script, { HELD: 'yes' }).ended).toBe(fault)
})

test('a program that cannot be started ends with the reason, and accepts signals', async () => {
  const program = startProgram({ command: '/nowhere', args: [], environment: {}, withInput: false })
  program.signal('SIGTERM')
  expect(await program.ended).toContain('it could not be started: ')
})

test('a signal reaches all that the program started', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-program-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const file = join(folder, 'pid')
  const program = shell(`sleep 1000 & echo $! > ${file}; wait`)
  const pid = await eventually('it has a child', () => Number(readFileSync(file, 'utf8')))
  program.signal('SIGTERM')
  expect(await program.ended).toBe('signal: SIGTERM')
  await eventually('the child is gone', () => !isThere(pid))
  program.signal('SIGKILL')
})

test.runIf(existsSync('/bin/ps'))('ps, which macOS relies on, agrees about this process', () => {
  expect(fromPs('-A')).toContainEqual({ ...ownProcess(), identity: expect.stringMatching(/\d:\d/) })
})

/** Whoever is dead and not yet buried does not count. */
function isThere(pid: number): boolean {
  try {
    return !/^\d+ \(.*\) Z/.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}
