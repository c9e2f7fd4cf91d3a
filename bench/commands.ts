/**
 * How long `kv get` takes from its start to its end. The bundle, the given programs and Consul take turns, and ask the same agent.
 *
 *     CONSUL=FILE node bench/commands.ts [EXECUTABLE ...] [--rounds=40]
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { ApiClient } from '../src/api/client/client.ts'
import { eventually } from '../test/support/eventually.ts'
import { findProgram } from '../test/support/find-program.ts'
import { claimNet } from '../test/support/loopback-net.ts'
import { ourBundle } from './bundles.ts'
import { option } from './option.ts'

const rounds = option('rounds', 40)
/** These fill the cache of compiled code. */
const warmUp = 3
const given = process.argv.slice(2).filter((argument) => !argument.startsWith('--'))
const bundle = process.env['PROCONSUL'] ?? ourBundle()
const consul = findProgram('consul')
/** The titles of the programs. */
const titles = new Map([
  ...given.map((file) => [file, given.length > 1 ? file : 'Proconsul, the single executable'] as const),
  [bundle, 'Proconsul from npm'],
  ...(consul ? [[consul, 'Consul'] as const] : []),
])
const programs = [...titles.keys()]
const host = `${await claimNet()}.1`
const address = `http://${host}:8500`

function timeMs(program: string): number {
  const beganMs = performance.now()
  execFileSync(program, ['kv', 'get', `-http-addr=${address}`, 'colour'])
  return performance.now() - beganMs
}

const agent = spawn(bundle, ['agent', '-dev', `-bind=${host}`, `-client=${host}`], { stdio: 'ignore' })
try {
  const api = new ApiClient({ address })
  const put = async (): Promise<boolean> =>
    (await api.request('PUT', '/v1/kv/colour', { body: 'blue' })).status === 200
  await eventually('the agent takes a write', put)
  const times = Array.from({ length: warmUp + rounds }, () => programs.map(timeMs)).slice(warmUp)
  console.log('| `kv get` | Median |\n| --- | ---: |')
  for (const [at, program] of programs.entries()) {
    const own = times.map((round) => round[at] as number).toSorted((a, b) => a - b)
    console.log(`| ${titles.get(program)} | ${own[rounds >> 1]?.toFixed(0)} ms |`)
  }
} finally {
  if (agent.kill('SIGKILL')) await once(agent, 'exit')
}
process.exit(0)
