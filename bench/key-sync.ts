/**
 * What `kv diff` and `kv sync` cost for many YAML files of 1 kB, and how soon too many are refused. Needs GNU time.
 *
 *     node bench/key-sync.ts [--files=10000] [--refusal]
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ApiClient } from '../src/api/client/client.ts'
import { sideKeysMax } from '../src/cli/kv/limits.ts'
import { eventually } from '../test/support/eventually.ts'
import { claimNet } from '../test/support/loopback-net.ts'
import { ourBundle } from './bundles.ts'
import { option } from './option.ts'

const count = option('files', 10_000)
const program = process.env['PROCONSUL'] ?? ourBundle()
const host = `${await claimNet()}.1`
const root = mkdtempSync(join(tmpdir(), 'proconsul-key-sync-'))

const settings = (file: number): string =>
  Array.from({ length: 20 }, (_, at) => `upstream-${at}: https://service-${file}.example.com:8443\n`).join('')

function writeFiles(from: number, to: number, content: (file: number) => string): void {
  for (let file = from; file < to; file++) {
    const folder = join(root, `team-${file % 100}`)
    if (file < 100) mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, `${file}.yaml`), content(file))
  }
}

function measure(title: string, command: string, expectedCode: number): void {
  const args = [
    '--format=%e %U %S %M',
    program,
    'kv',
    command,
    `-http-addr=${host}:8500`,
    '-prune',
    '-split',
    root,
    'config',
  ]
  const { status, stderr, error } = spawnSync('time', args, {
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  if (status !== expectedCode) throw error ?? new Error(`${title}: exit code ${status}\n${stderr}`)
  const [wall = 0, user = 0, system = 0, peakKib = 0] = stderr.trim().split(/\s/).slice(-4).map(Number)
  console.log(
    `| ${title} | ${wall.toFixed(1)} s | ${(user + system).toFixed(1)} s | ${Math.round((peakKib * 1_024) / 1e6)} MB |`,
  )
}

const agent = spawn(program, ['agent', '-dev', `-bind=${host}`, `-client=${host}`], { stdio: 'ignore' })
try {
  const api = new ApiClient({ address: `${host}:8500` })
  await eventually(
    'the agent takes a write',
    async () => (await api.request('PUT', '/v1/kv/ready')).status === 200,
  )
  console.log(
    `| ${count.toLocaleString('en')} files | Wall time | CPU time | Peak memory |\n| --- | ---: | ---: | ---: |`,
  )
  writeFiles(0, count, settings)
  measure('First `sync`, which parses and writes all', 'sync', 0)
  measure('`diff`, all equal', 'diff', 0)
  writeFiles(0, count / 100, (file) => `${settings(file)}debug: true\n`)
  measure('`diff`, 1% changed', 'diff', 2)
  if (process.argv.includes('--refusal')) {
    writeFiles(count, sideKeysMax + 1, () => '')
    measure(`Refusing ${(sideKeysMax + 1).toLocaleString('en')} files`, 'diff', 1)
  }
} finally {
  agent.kill('SIGKILL')
  await once(agent, 'exit')
  rmSync(root, { recursive: true })
}
