/** `bin/proconsul` as it is installed and called. */
import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { minimumNodeVersion } from '../../src/base/version.ts'
import { readAtStart } from '../../src/system/application-variables.ts'
import { commandTable } from '../../src/cli/command-table.ts'
import { RecordedAgent, runWith } from './fake-environment.ts'

const run = promisify(execFile)
const program = join(import.meta.dirname, '../../bin/proconsul')
let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-program-'))
})
afterAll(() => rmSync(folder, { recursive: true }))

test('version names both programs and the runtime, and nothing disturbs it', async () => {
  const { stdout, stderr } = await run(program, ['version'])
  expect(stdout).toMatch(/^Proconsul v\d+\.\d+\.\d+\nCompatible with Consul v1\.22\.\d+\nNode\.js .*\n$/)
  expect(stdout).toContain(`Node.js ${process.version} (OpenSSL ${process.versions.openssl}, `)
  expect(stderr).toBe('')
})

test('called as consul, through links in other folders, it behaves like Consul', async () => {
  symlinkSync(program, join(folder, 'real'))
  symlinkSync('real', join(folder, 'consul'))
  const { stdout } = await run('consul', ['version'], {
    env: { ...process.env, PATH: `${folder}:${process.env.PATH}` },
  })
  expect(stdout).toMatch(
    /^Consul v1\.22\.\d+\nProconsul v.*\nNode\.js v.*\nProtocol 2 spoken by default, .*\n\n$/,
  )
})

test('a closed output pipe is not an error', async () => {
  const { stdout, stderr } = await run('sh', ['-c', `"${program}" help | head -n 1`])
  expect({ stdout, stderr }).toEqual({
    stdout: 'Usage: proconsul <command> [flags] [arguments]\n',
    stderr: '',
  })
})

test('lock goes on when its output fails, because its program must not outlive it', async () => {
  const agent = new RecordedAgent({ 'GET /v1/agent/self': [200, {}] })
  await agent.start()
  onTestFinished(() => agent.stop())
  const outcome = run('sh', [
    '-c',
    `"${program}" lock -verbose -http-addr=${agent.address} job true > /dev/full`,
  ])
  await expect(outcome).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('/v1/session/create'),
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
    'resource list',
    127,
    /^There is no command 'resource', because Proconsul does not have Consul's resource API\.\n/,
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
  const root = launcherFor(
    `import { getHeapStatistics } from 'node:v8'\nconsole.log(getHeapStatistics().heap_size_limit)`,
  )
  const { stdout } = await run(join(root, 'bin/proconsul'))
  const hostBytes = Math.min(process.constrainedMemory() || Infinity, totalmem())
  expect(Number(stdout) / hostBytes).toBeGreaterThan(0.6)
})

/** A copy of the launchers that starts `main`. */
function launcherFor(main: string, minimum = '26.0.0'): string {
  const root = mkdtempSync(join(folder, 'copy-'))
  cpSync(dirname(program), join(root, 'bin'), { recursive: true })
  const manifest = { type: 'module', engines: { node: `>=${minimum}` } }
  writeFileSync(join(root, 'package.json'), JSON.stringify(manifest, undefined, 2))
  mkdirSync(join(root, 'src/cli'), { recursive: true })
  writeFileSync(join(root, 'src/cli/main.ts'), main)
  return root
}

function writeScript(file: string, line: string): void {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, `#!/bin/sh\n${line}\n`, { mode: 0o755 })
}

const withOurNode = `${dirname(process.execPath)}:/usr/bin:/bin`

test.each(['proconsul', 'windows.mjs'])(
  'bin/%s sets aside all that Node.js reads at its start',
  async (name) => {
    const root = launcherFor('console.log(JSON.stringify(process.env))')
    // The launcher for Windows itself runs on Node.js, so its variables arrive after that has started.
    const variables = Object.fromEntries(readAtStart.map((each) => [each, 'of an application']))
    const setter = `--import=data:text/javascript,Object.assign(process.env,${JSON.stringify(variables)})`
    const file = join(root, 'bin', name)
    const { stdout } = await (name === 'proconsul'
      ? run(file, { env: { ...variables, PATH: withOurNode } })
      : run(process.execPath, [setter, file], { env: {} }))
    const seen = JSON.parse(stdout) as Record<string, string>
    const kept = Object.keys(seen).filter((each) => seen[each] === 'of an application')
    expect(kept.toSorted()).toEqual(readAtStart.map((each) => `PROCONSUL_KEPT_${each}`).toSorted())
  },
)

test.each(['proconsul', 'container-entrypoint'])(
  'bin/%s replaces no variable of its caller',
  async (name) => {
    const root = launcherFor('console.log(JSON.stringify(process.env))')
    const file = join(root, 'bin', name)
    // Every word of the script could be the name of a variable.
    const words = readFileSync(file, 'utf8').match(/\b[a-z][a-z_]*\b/g) ?? []
    const variables = Object.fromEntries(words.map((word) => [word, 'of the caller']))
    const env = { ...variables, PATH: `${root}/bin:${withOurNode}`, NODE_OPTIONS: '--no-warnings' }
    const { stdout } = await run(file, ['agent'], { env: { ...env, CONSUL_DISABLE_PERM_MGMT: '' } })
    expect(JSON.parse(stdout)).toMatchObject(variables)
  },
)

/** Runs `bin/proconsul` with a `node` that reports this version, and otherwise prints `started`. */
function startOn(version: string, root = launcherFor('', '26.15.2')): Promise<{ stdout: string }> {
  writeScript(join(root, 'fake/node'), `[ "$1" = --version ] && echo ${version} || echo started`)
  return run(join(root, 'bin/proconsul'), { env: { PATH: `${root}/fake:/usr/bin:/bin` } })
}

const refusal = (found: string): object => ({
  code: 1,
  stderr: expect.stringMatching(
    `needs Node.js [\\d.]+ or newer, and .*${found}.*\nInstall a current Node.js`,
  ),
})

test.each(['26.15.2', '26.15.10', '26.100.0', '27.0.0-nightly20270110abc', '100.0.0'])(
  'bin/proconsul starts on Node.js %s if it needs 26.15.2',
  async (version) => expect((await startOn(`v${version}`)).stdout).toBe('started\n'),
)

test.each(['26.15.1', '26.14.99', '26.9.9', '25.99.0', '8.17.0'])(
  'bin/proconsul refuses Node.js %s if it needs 26.15.2',
  (version) => expect(startOn(`v${version}`)).rejects.toMatchObject(refusal(`fake/node is ${version}`)),
)

test('bin/proconsul finds the minimum in the package.json of the project', async () => {
  const root = launcherFor('')
  cpSync(join(program, '../../package.json'), join(root, 'package.json'))
  expect(minimumNodeVersion).toMatch(/^\d+\.\d+\.\d+$/)
  await expect(startOn('v20.0.0', root)).rejects.toThrow(`needs Node.js ${minimumNodeVersion} or newer`)
})

test('bin/proconsul says so if Node.js is missing or broken', async () => {
  await expect(startOn('')).rejects.toMatchObject(refusal('fake/node does not report its version'))
  const root = launcherFor('')
  writeScript(join(root, 'tools/dirname'), 'echo "${1%/*}"')
  const start = run(join(root, 'bin/proconsul'), { env: { PATH: `${root}/tools` } })
  await expect(start).rejects.toMatchObject(refusal('found no node in the PATH'))
})

test('the archive for macOS runs on its own Node.js', async () => {
  const root = launcherFor('')
  writeScript(join(root, 'libexec/node'), '[ "$1" = --version ] && echo v26.0.0 || echo its own')
  expect((await startOn('v20.0.0', root)).stdout).toBe('its own\n')
})

test.each(['bin/windows.mjs', 'scripts/set-up.mjs'])('%s refuses an older Node.js', async (file) => {
  const { node } = process.versions
  const nextPatch = node.replace(/\d+$/, (patch) => String(Number(patch) + 1))
  const nextMajor = `${Number.parseInt(node, 10) + 1}.0.0`
  const start = (minimum: string): Promise<unknown> => {
    const root = launcherFor('', minimum)
    cpSync(join(program, '../..', file), join(root, file))
    return run(process.execPath, [join(root, file)])
  }
  await start(node)
  for (const minimum of [nextPatch, nextMajor])
    await expect(start(minimum)).rejects.toMatchObject(refusal(` is ${node}`))
})

test('startAgent refuses an older Node.js', async () => {
  const script = `Object.defineProperty(process.versions, 'node', { value: '26.9.0' })
    const { startAgent } = await import('${join(program, '../../src/index.ts')}')
    await startAgent()`
  await expect(run(process.execPath, ['--input-type=module', '-e', script])).rejects.toThrow(
    `startAgent needs Node.js ${minimumNodeVersion} or newer, and this is 26.9.0; install`,
  )
})
