/** Suggests HTTP threads to operators, once, if the main thread is saturated while other cores are idle. */
import { availableParallelism, loadavg } from 'node:os'
import { performance } from 'node:perf_hooks'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'

export interface Load {
  /** How long the main thread has worked since its start. */
  readonly busyMs: number
  readonly idleCores: number
}

const lookEveryMs = 60_000
const fullShare = 0.9
const idleCoresMin = 2
const suggestedMax = 8

function ownLoad(): Load {
  const [running = 0] = loadavg()
  return { busyMs: performance.eventLoopUtilization().active, idleCores: availableParallelism() - running }
}

export function suggestThreads(
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
  load: () => Load = ownLoad,
): Stop {
  const wait = (): Stop => {
    const [sinceMs, before] = [clock.nowMs(), load()]
    return clock.after(lookEveryMs, () => {
      const { busyMs, idleCores } = load()
      const isFull = busyMs - before.busyMs >= fullShare * (clock.nowMs() - sinceMs)
      if (!isFull || idleCores < idleCoresMin) return void (cancelTimer = wait())
      const sentence =
        'the main thread of this server was saturated for a minute while other cores were idle; ' +
        'if applications use its HTTP API directly, set performance.http_threads'
      log.info(sentence, { suggested: Math.min(Math.floor(idleCores), suggestedMax) })
    })
  }
  let cancelTimer = wait()
  return () => cancelTimer()
}
