/** What a phase costs the servers, and whether the simulator kept up with it. */
import { processorTime, runnableTime } from '../processor-time.ts'
import { isOurs } from '../products.ts'
import { longestTurnSince } from '../turns.ts'
import type { Datacenter } from './datacenter.ts'
import { termOf, type Rows } from './phases.ts'

/** A simulating process is saturated in a second in which it works, or waits for a core, for this share of the time. */
const saturatedShare = 0.95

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
  const { cluster, hosts } = datacenter
  const term = await termOf(cluster.servers)
  const [beganAtMs, usedBefore] = [Date.now(), datacenter.serverSeconds()]
  // This process simulates the gossip.
  const describeSimulator = watchSimulator([hosts.simulator.pid as number, process.pid])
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
