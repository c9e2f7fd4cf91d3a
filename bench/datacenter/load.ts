/** What a phase costs the servers, and whether the simulator kept up with it. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { processorTime, runnableTime } from '../processor-time.ts'
import { isOurs } from '../products.ts'
import type { Datacenter } from './datacenter.ts'
import { termOf, type Rows } from './phases.ts'

/** A simulating process is saturated in a second in which it works, or waits for a core, for this share of the time. */
const saturatedShare = 0.95

/** Makes our servers record their turns, if they start after this call. */
export function probeTurns(): void {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-turns-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const { PROCONSUL_NODE_OPTIONS: given = '' } = process.env
  const file = join(folder, 'turns')
  writeFileSync(file, '')
  Object.assign(process.env, {
    PROCONSUL_TURNS: file,
    PROCONSUL_NODE_OPTIONS: `${given} --import=${join(import.meta.dirname, 'turn-probe.ts')}`,
  })
}

/** In processor time. On a busy machine a turn also waits for a core, so the longest by elapsed time follows. */
function longestTurnSince(beganAtMs: number): string {
  const turns = readFileSync(process.env['PROCONSUL_TURNS'] as string, 'utf8')
    .split('\n')
    .map((line) => line.split(' ').map(Number))
    .filter(([endedAtMs = 0]) => endedAtMs >= beganAtMs)
  const longest = (column: number): string =>
    turns.reduce((most, turn) => Math.max(most, turn[column] as number), 0).toFixed(0)
  return turns.length === 0 ? 'under 10 ms' : `${longest(1)} ms (${longest(2)} elapsed)`
}

/** The returned function ends the watch, and describes the load of these processes. */
function watchSimulator(pids: readonly number[]): () => string {
  const used = (): number => pids.reduce((sum, pid) => sum + processorTime(pid), 0)
  const sample = () => ({ atSeconds: performance.now() / 1_000, runnable: pids.map(runnableTime) })
  const [first, usedBefore] = [sample(), used()]
  let [last, saturatedSeconds] = [first, 0]
  const timer = setInterval(() => {
    const next = sample()
    const seconds = next.atSeconds - last.atSeconds
    const busiest = Math.max(...next.runnable.map((time, at) => time - (last.runnable[at] as number)))
    if (busiest >= saturatedShare * seconds) saturatedSeconds += seconds
    last = next
  }, 1_000)
  return () => {
    clearInterval(timer)
    const seconds = sample().atSeconds - first.atSeconds
    const cores = `${((used() - usedBefore) / seconds).toFixed(2)} cores`
    if (saturatedSeconds === 0) return `${cores}, not saturated`
    return `${cores}, saturated for ${saturatedSeconds.toFixed(0)} of ${seconds.toFixed(0)} s`
  }
}

/** Runs a phase, and adds its load to its rows. */
export async function withLoad(datacenter: Datacenter, run: () => Promise<Rows>): Promise<Rows> {
  const { cluster, simulator } = datacenter
  const term = await termOf(cluster.servers)
  const [beganAtMs, usedBefore] = [Date.now(), datacenter.serverSeconds()]
  // This process simulates the gossip.
  const describeSimulator = watchSimulator([simulator.pid as number, process.pid])
  const rows = await run()
  const simulated = describeSimulator()
  return {
    ...rows,
    "the servers' processor time": `${(datacenter.serverSeconds() - usedBefore).toFixed(1)} s`,
    'their longest turn': isOurs(cluster.product) ? longestTurnSince(beganAtMs) : '',
    elections: String((await termOf(cluster.servers)) - term),
    'the simulator': simulated,
  }
}
