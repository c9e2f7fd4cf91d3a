/**
 * Measures an idle client agent: CPU time of its start, memory, and CPU time when idle.
 *
 *     node scripts/run.mjs scripts/executable.ts /tmp/proconsul
 *     node scripts/run.mjs bench/footprint.ts /tmp/proconsul [--settle=60] [--seconds=60]
 *
 * Uses CPU time instead of elapsed time, because the machine may be busy.
 */
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ApiClient } from '../src/api/client/client.ts'
import { eventually } from '../test/support/eventually.ts'
import { findProgram } from '../test/support/find-program.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { ours } from './products.ts'

const seconds = option('seconds', 60)
/** The first minute still includes work of the start, such as compiling. */
const settleSeconds = option('settle', 60)
const measured = process.argv.slice(2).find((argument) => !argument.startsWith('--')) ?? ours
const rounds = 3

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN

async function measure(name: string, program: string, net: number): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-footprint-'))
  const started: ChildProcess[] = []
  const start = (number: number, flags: readonly string[]): ChildProcess => {
    const host = `127.0.${net}.${number}`
    const common = [
      `-bind=${host}`,
      `-client=${host}`,
      `-node=agent-${number}`,
      `-data-dir=${join(folder, String(number))}`,
    ]
    const settings = ['-hcl', 'disable_update_check = true']
    // As a service manager does. Variables such as NODE_EXTRA_CA_CERTS would count.
    const env = { PATH: process.env['PATH'] }
    const child = spawn(program, ['agent', ...common, ...settings, ...flags], { stdio: 'ignore', env })
    started.push(child)
    return child
  }
  const serves = (number: number): Promise<true> => {
    const api = new ApiClient({ address: `http://127.0.${net}.${number}:8500` })
    return eventually(`agent ${number} serves`, async () => {
      return (await api.request('GET', '/v1/kv/?keys&consistent')).status === 200
    })
  }
  try {
    start(1, ['-server', '-bootstrap-expect=1'])
    await serves(1)
    const startTimes: number[] = []
    let pid = 0
    for (let round = 0; round < rounds; round++) {
      const client = start(2 + round, [`-retry-join=127.0.${net}.1`])
      pid = client.pid ?? 0
      await serves(2 + round)
      startTimes.push(processorTime(pid))
      if (round < rounds - 1) client.kill('SIGKILL')
    }
    await sleep(settleSeconds * 1_000)
    const before = processorTime(pid)
    await sleep(seconds * 1_000)
    const percent = (100 * (processorTime(pid) - before)) / seconds
    const { resident, unshared } = memoryOf(pid)
    const memory = [resident, unshared].map((megabytes) => `${megabytes.toFixed(0)} MB`)
    console.log(
      `| ${name} | ${median(startTimes).toFixed(2)} s | ${memory.join(' | ')} | ${percent.toFixed(2)} % |`,
    )
  } finally {
    const running = started.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null)
    const ends = running.map((child) => once(child, 'exit'))
    for (const child of running) child.kill('SIGKILL')
    await Promise.all(ends)
    rmSync(folder, { recursive: true, force: true })
  }
}

console.log('| | Processor time until it serves | Memory | Of that its own | At rest, of a core |')
console.log('| --- | --- | --- | --- | --- |')
const consul = findProgram('consul')
await Promise.all([
  measure('Proconsul', measured, 51),
  ...(consul === undefined ? [] : [measure('Consul', consul, 52)]),
])
