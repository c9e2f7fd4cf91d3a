/**
 * Measures an idle client agent: CPU time of its start, memory, and CPU time when idle. Three idle servers run beside it.
 *
 *     node scripts/executable.ts /tmp/proconsul
 *     node bench/footprint.ts /tmp/proconsul [--settle=60] [--seconds=60]
 *     node bench/footprint.ts --release=0.7.0      beside that release; both run from their bundles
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
import { chosenRelease, ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { median } from './median.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { ours, products, titleOf, type Product } from './products.ts'

const seconds = option('seconds', 60)
/** The first minute still includes work of the start, such as compiling. */
const settleSeconds = option('settle', 60)
const release = chosenRelease()
const given = process.argv.slice(2).find((argument) => !argument.startsWith('--'))
const measured = given ?? (Object.keys(release).length > 0 ? ourBundle() : ours)
const rounds = 3

/** Returns the cells of its row. */
async function measure(product: Product, net: number): Promise<readonly string[]> {
  const idle = new BenchCluster(product, net + 1)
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
    const child = spawn(product.program, ['agent', ...common, ...settings, ...flags], {
      stdio: 'ignore',
      env,
    })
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
    await idle.start()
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
    const [before, serversBefore] = [processorTime(pid), idle.processorSeconds()]
    await sleep(seconds * 1_000)
    const share = (used: number, digits: number): string => `${((100 * used) / seconds).toFixed(digits)} %`
    const shares = [share(processorTime(pid) - before, 2), share(idle.processorSeconds() - serversBefore, 1)]
    const { resident, unshared } = memoryOf(pid)
    const memory = [resident, unshared].map((megabytes) => `${megabytes.toFixed(0)} MB`)
    return [titleOf(product), `${median(startTimes).toFixed(2)} s`, ...memory, ...shares]
  } finally {
    const running = started.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null)
    const ends = running.map((child) => once(child, 'exit'))
    for (const child of running) child.kill('SIGKILL')
    await Promise.all([...ends, idle.stop()])
    rmSync(folder, { recursive: true, force: true })
  }
}

const compared = products(measured, release).filter(({ name }) => name !== 'etcd')
const rows = await Promise.all(compared.map((product, at) => measure(product, 51 + 2 * at)))
console.log(
  '| | Start of a client agent | Its memory | Of that unshared | Its share of a core | That of three servers |',
)
console.log(`|${' --- |'.repeat(6)}`)
for (const cells of rows) console.log(`| ${cells.join(' | ')} |`)
