/**
 * Loaded into each of our servers, in front of the unchanged product. It appends the long turns of the event loop to the file
 * that `PROCONSUL_TURNS` names, one line each: the time of day, the processor time and the elapsed time, in milliseconds.
 */
import { appendFileSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'

const recordedMsMin = 10
const file = process.env['PROCONSUL_TURNS']
let [usedMs, activeMs] = [0, 0]

/** An immediate without a reference runs once in each turn, but does not wake an idle process. */
function endTurn(turns: string): void {
  const { user, system } = process.threadCpuUsage()
  const [used, { active }] = [(user + system) / 1_000, performance.eventLoopUtilization()]
  if (active - activeMs >= recordedMsMin)
    appendFileSync(turns, `${Date.now()} ${used - usedMs} ${active - activeMs}\n`)
  usedMs = used
  activeMs = active
  setImmediate(endTurn, turns).unref()
}

if (file && isMainThread && process.argv.includes('-server')) endTurn(file)
