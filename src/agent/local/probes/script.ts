import { formatDurationMs } from '../../../base/duration.ts'
import type { CheckStatus } from '../../../state/records.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { failedWith, type Probe } from './probe.ts'
import { type RunningProgram, runProgram } from '../../programs/program.ts'

/** The exit code determines the status. A script that runs for too long is killed with all its descendants. */
export function scriptProbe(
  { args, timeoutMs }: Extract<CheckAction, { kind: 'script' }>,
  outputBytesMax: number,
): Probe {
  const late = `Timed out (${formatDurationMs(timeoutMs)}) running check`
  /** A killed script may linger, for example when it is blocked on a failed disk. No new run starts until it has exited. */
  let lastIsGone = Promise.resolve()
  return (done) => {
    let program: RunningProgram | undefined
    let brokenOff = false
    const begin = (): void => {
      if (brokenOff) return
      const { promise, resolve: gone } = Promise.withResolvers<void>()
      program = runProgram({ args }, outputBytesMax, ({ code, problem, error }) => {
        gone()
        if (brokenOff) return
        if (problem !== undefined) done(failedWith(error, problem))
        else done({ status: statusOf(code), output: program?.output() ?? '' })
      })
      lastIsGone = promise
    }
    // Some programs cannot be started at all: arguments with a zero byte, or a program that is being replaced.
    lastIsGone.then(begin).catch((error: Error) => done({ status: 'critical', output: error.message }))
    return (cause) => {
      brokenOff = true
      program?.kill()
      const output = program?.output()
      if (cause === 'timeout') done({ status: 'critical', output: output ? `${late}\n\n${output}` : late })
    }
  }
}

/** Follows the Nagios convention for exit codes. */
export function statusOf(exitCode: number | undefined): CheckStatus {
  if (exitCode === 0) return 'passing'
  return exitCode === 1 ? 'warning' : 'critical'
}
