/** Distinguishes a container that was stopped from one that crashed. Pure. */
import type { Ending } from '../../domain/ending.ts'

export interface Exit {
  readonly name: string
  readonly exitCode: number | undefined
  /** Only set by an inspection. The event stream has a separate event for running out of memory. */
  readonly ranOutOfMemory?: boolean
}

/** What the agent observed about a container before it exited. */
export interface ExitEvidence {
  readonly stopSignal: number
  /** Whether the engine reported a stop, the container received its stop signal, or it may have while the agent was not listening. */
  stop: 'reported' | 'seen' | 'possible' | 'no'
  /** Whether it received any signal, which `docker stop --signal` may have sent. */
  wasSignalled?: boolean
  wasKilled: boolean
  ranOutOfMemory: boolean
}

export const killSignal = 9
/** A process that is killed by a signal exits with this value plus the signal number. */
const signalled = 128

const ending = (cause: Ending['cause'], name: string, what: string): Ending => ({
  cause,
  output: `the container ${name.slice(0, 255)} ${what}`,
})

export const stopped = (name: string): Ending => ending('stopped', name, 'was stopped')
export const paused = (name: string): Ending => ending('stopped', name, 'was paused')

export function endingOf(exit: Exit, { stop, stopSignal, wasKilled, ranOutOfMemory }: ExitEvidence): Ending {
  const { name, exitCode } = exit
  const isKilled = exitCode === signalled + killSignal
  const hasObeyed = exitCode === 0 || exitCode === signalled + stopSignal
  if (stop === 'reported') return stopped(name)
  // The engine kills a container that takes too long to stop.
  if ((stop !== 'no' && hasObeyed) || (stop === 'seen' && wasKilled)) return stopped(name)
  if (exitCode === undefined) return ending('crashed', name, 'has ended')
  // The OOM flag may also stem from another process in the container that the kernel killed long ago.
  const isOutOfMemory = isKilled && !wasKilled && (ranOutOfMemory || exit.ranOutOfMemory)
  const what = isOutOfMemory ? 'ran out of memory' : isKilled ? 'was killed' : 'exited'
  return { ...ending('crashed', name, `${what} (exit code ${exitCode})`), exitCode }
}
