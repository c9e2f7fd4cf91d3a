import { lacksDescriptor } from '../../../system/files/descriptors.ts'
import type { CheckStatus } from '../../../state/records.ts'

export interface ProbeResult {
  readonly status: CheckStatus
  readonly output: string
  /** The agent had no file descriptor for this run, so the result reveals nothing about the service. */
  readonly isInconclusive?: true
}

/** The result of a run that ended with an error. */
export function failedWith(error: unknown, output: string): ProbeResult {
  return { status: 'critical', output, ...(lacksDescriptor(error) && { isInconclusive: true }) }
}

/**
 * One run of a check. Calls `done` once, in a later turn of the event loop. The returned function aborts the run:
 * after `timeout` the result is still needed, after `stop` it is not.
 */
export type Probe = (done: (result: ProbeResult) => void) => (cause: 'timeout' | 'stop') => void

/** For checks whose result is known without probing. */
export function fixedProbe(status: CheckStatus, output: string): Probe {
  return (done) => {
    const answer = setImmediate(done, { status, output })
    return (cause) => {
      if (cause === 'stop') clearImmediate(answer)
    }
  }
}
