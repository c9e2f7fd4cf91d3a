import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { findProgram } from '../support/find-program.ts'
import { runWith } from './fake-environment.ts'

let home: string
beforeEach(() => (home = mkdtempSync(join(tmpdir(), 'proconsul-home-'))))
afterEach(() => rmSync(home, { recursive: true }))

async function ask(line: string): Promise<string[]> {
  const { code, stdout } = await runWith(['kv', 'kv', 'proconsul'], { environment: { COMP_LINE: line } })
  expect(code).toBe(0)
  return stdout.split('\n').slice(0, -1)
}

describe('completions for a command line:', () => {
  test.each([
    ['proconsul vali', ['validate']],
    ['consul operator ', ['raft', 'adopt', 'autopilot', 'usage']],
    ['proconsul operator raft list', ['list-peers']],
    ['proconsul kv get -rec', ['-recurse']],
    ['proconsul kv get app', []],
    ['proconsul nonsense ', []],
  ])('%s', async (line, words) => {
    expect(await ask(line)).toEqual(words)
  })

  test('where the cursor is, not where the line ends', async () => {
    const environment = { COMP_LINE: 'proconsul vali -quiet', COMP_POINT: '14' }
    expect((await runWith([], { environment })).stdout).toBe('validate\n')
  })
})

test("-autocomplete-install configures the user's shells once, and -autocomplete-uninstall reverts it", async () => {
  const bashrc = join(home, '.bashrc')
  const fish = join(home, '.config/fish/completions/proconsul.fish')
  writeFileSync(bashrc, 'alias ll="ls -l"')
  mkdirSync(join(home, '.config/fish'), { recursive: true })
  const environment = { HOME: home }
  await runWith(['-autocomplete-install'], { environment })
  const once = readFileSync(bashrc, 'utf8')
  expect(once).toMatch(/^alias ll="ls -l"\ncomplete -o default -C '.*\/bin\/proconsul' proconsul\n$/)
  expect(readFileSync(fish, 'utf8')).toContain('complete -f -c proconsul')
  expect(existsSync(join(home, '.zshrc'))).toBe(false)
  await runWith(['-autocomplete-install'], { environment })
  expect(readFileSync(bashrc, 'utf8')).toBe(once)
  await runWith(['-autocomplete-uninstall'], { environment })
  expect(readFileSync(bashrc, 'utf8')).toBe('alias ll="ls -l"\n')
  expect(existsSync(fish)).toBe(false)
})

test('without a supported shell it explains what to do', async () => {
  const { code, stderr } = await runWith(['-autocomplete-install'], { environment: { HOME: home } })
  expect({ code, stderr }).toEqual({
    code: 1,
    stderr: `No .bashrc, .zshrc or .config/fish in ${home}: create one of them, and run this command again\n`,
  })
})

test.skipIf(!findProgram('bash'))('bash takes the line that was written for it', async () => {
  writeFileSync(join(home, '.bashrc'), '')
  await runWith(['-autocomplete-install'], { environment: { HOME: home } })
  const told = execFileSync('bash', ['-c', `source ${home}/.bashrc; complete -p proconsul`], {
    encoding: 'utf8',
  })
  expect(told).toMatch(/^complete -o default -C '.*bin\/proconsul' proconsul\n$/)
})
