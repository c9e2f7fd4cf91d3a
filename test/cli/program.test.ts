/** `bin/proconsul` as it is installed and called. */
import { execFile } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir, totalmem } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { commandTable } from '../../src/cli/command-table.ts'
import { runWith } from './fake-world.ts'

const run = promisify(execFile)
const program = join(import.meta.dirname, '../../bin/proconsul')
let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-program-'))
})
afterAll(() => rmSync(folder, { recursive: true }))

test('version names both programs and nothing disturbs it', async () => {
  const { stdout, stderr } = await run(program, ['version'])
  expect(stdout).toMatch(/^Proconsul v\d+\.\d+\.\d+\nCompatible with Consul v1\.22\.\d+\n$/)
  expect(stderr).toBe('')
})

test('called as consul, through links in other folders, it behaves like Consul', async () => {
  symlinkSync(program, join(folder, 'real'))
  symlinkSync('real', join(folder, 'consul'))
  const { stdout } = await run('consul', ['version'], {
    env: { ...process.env, PATH: `${folder}:${process.env.PATH}` },
  })
  expect(stdout).toMatch(/^Consul v1\.22\.\d+\nProconsul v.*\nProtocol 2 spoken by default, .*\n\n$/)
})

test('a closed output pipe is not an error', async () => {
  const { stdout, stderr } = await run('sh', ['-c', `"${program}" help | head -n 1`])
  expect({ stdout, stderr }).toEqual({
    stdout: 'Usage: proconsul <command> [flags] [arguments]\n',
    stderr: '',
  })
})

test('output that cannot be written is a failure: half a backup is none', async () => {
  const outcome = run('sh', ['-c', `"${program}" help > /dev/full`])
  await expect(outcome).rejects.toMatchObject({
    code: 1,
    stderr: 'Error writing the output: ENOSPC: no space left on device, write\n',
  })
})

const names = Object.keys(commandTable)

test.each(names)('help for %s fits a terminal and shows how to call it', async (name) => {
  const { code, stdout, stderr } = await runWith(['help', ...name.split(' ')])
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).toContain(`\n\nUsage: proconsul ${name} `)
  expect(stdout).toContain(`    $ proconsul ${name}`)
  expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([])
  expect((await runWith([...name.split(' '), '-h'])).stdout).toBe(stdout)
})

test.each([
  ['', 127, /^Usage: proconsul <command>/],
  [
    'peering list',
    127,
    /^There is no command 'peering', because Proconsul does not have cluster peering\.\n/,
  ],
  ['membres', 127, /^Unknown command 'membres'; did you mean 'members'\?\n\nUsage: proconsul <command>/],
  ['kv', 1, /^Usage: proconsul kv <command>.*\n\n {4}kv get /],
  [
    'operator raft lst-peers',
    1,
    /^Unknown command 'operator raft lst-peers'; did you mean 'operator raft list-peers'\?/,
  ],
])("'%s' is not a command: usage on stderr", async (line, code, text) => {
  const outcome = await runWith(line.split(' ').filter(Boolean))
  expect(outcome).toEqual({ code, stdout: '', stderr: expect.stringMatching(text) })
})

test('the heap may grow with the memory of the host', async () => {
  const root = join(folder, 'other')
  for (const each of ['bin', 'src/cli']) mkdirSync(join(root, each), { recursive: true })
  copyFileSync(program, join(root, 'bin/proconsul'))
  symlinkSync(join(program, '../../node_modules'), join(root, 'node_modules'))
  const main = `import { getHeapStatistics } from 'node:v8'\nconsole.log(getHeapStatistics().heap_size_limit)`
  writeFileSync(join(root, 'src/cli/main.ts'), main)
  const { stdout } = await run(join(root, 'bin/proconsul'))
  const hostBytes = Math.min(process.constrainedMemory() || Infinity, totalmem())
  expect(Number(stdout) / hostBytes).toBeGreaterThan(0.6)
})
