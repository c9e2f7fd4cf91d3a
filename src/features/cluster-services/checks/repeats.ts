/** Runs on every server: repeats other servers' probes at the leader's request. */
import type { ProbeResult } from '../../../agent/local/probes/probe.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Stop } from '../../../base/stop.ts'
import { isNetworkAction, type NetworkAction } from '../guard.ts'
import type { Job, JobBoard } from './job-board.ts'
import type { FinishedRun, RunRequest } from './messages.ts'
import { attemptsMax, sharedProbe, type ProbeParts } from './shared-probe.ts'

interface RepeatParts extends ProbeParts {
  readonly board: Pick<JobBoard, 'jobs'>
  readonly clock: Clock
  readonly outputBytesMaxOf: (job: Job) => number
  readonly report: (run: FinishedRun) => void
}

export class Repeats {
  readonly #parts: RepeatParts
  /** The running probes by request ID, for as long as the leader lists the request. */
  readonly #begun = new Map<string, Stop>()

  constructor(parts: RepeatParts) {
    this.#parts = parts
  }

  /** Starts probes for new requests, and stops probes that are no longer listed. */
  follow(requests: readonly RunRequest[]): void {
    const listed = new Set(requests.map(({ ID }) => ID))
    for (const [id, stop] of this.#begun) {
      if (listed.has(id)) continue
      stop()
      this.#begun.delete(id)
    }
    for (const { ID, Key } of requests) {
      const job = this.#parts.board.jobs.get(Key)
      const action = job?.terms.action
      if (action && isNetworkAction(action) && !this.#begun.has(ID))
        this.#begun.set(ID, this.#run(ID, job, action))
    }
  }

  #run(id: string, job: Job, action: NetworkAction): Stop {
    const { clock, outputBytesMaxOf, report } = this.#parts
    const events = { onProbeFault() {}, onGuard: (isRefused: boolean) => isRefused && job.isExternal }
    const probe = sharedProbe(action, outputBytesMaxOf(job), { ...this.#parts, ...events })
    let isStopped = false
    let stopRun: Stop = () => {}
    const attempt = (attemptsLeft: number): void => {
      const abort = probe(({ status, isInconclusive }: ProbeResult) => {
        cancelTimeout()
        if (isStopped) return
        if (!isInconclusive) report({ ID: id, Status: status, Output: '' })
        else if (attemptsLeft > 0) attempt(attemptsLeft - 1)
      })
      const cancelTimeout = clock.after(action.timeoutMs, () => abort('timeout'))
      stopRun = () => {
        cancelTimeout()
        abort('stop')
      }
    }
    attempt(attemptsMax - 1)
    return () => {
      isStopped = true
      stopRun()
    }
  }
}
