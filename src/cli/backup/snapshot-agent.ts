/** Takes periodic backups. Of all instances that share a lock, only the holder is active. */
import { leaseTerms } from '../../../sdk/src/locks/lease.ts'
import { timerMsMax } from '../../base/clock.ts'
import { formatDurationMs } from '../../base/duration.ts'
import type { AgentApi } from '../agent-api.ts'
import type { Contest } from '../lock/contest.ts'
import { untilLost } from '../lock/guard.ts'
import { HeldSession } from '../lock/held-session.ts'
import { aborted, pause } from '../lock/pause.ts'
import { beatMs, type Registration } from './registration.ts'
import type { BackupStatus } from './status.ts'
import {
  lastGoodBackup,
  removeOldBackups,
  takeBackup,
  UnverifiedBackup,
  type BackupPlan,
} from './take-backup.ts'

interface Job {
  readonly api: AgentApi
  readonly plan: BackupPlan
  readonly contest: Contest
  readonly registration: Registration
  readonly status: BackupStatus
  /** The number of consecutive failures after which another instance takes over. */
  readonly maxFailures: number
  report(line: string): void
}

const ttlMs = 15_000
/** Delay before the next attempt after a failure, and before competing for the lock again. */
const retryMs = 30_000
/** The timeout for one attempt, unless the interval is longer. */
const attemptMsMax = 3_600_000
/** Timers of Node.js cannot run for months. */
const pauseMsMax = 3_600_000

export class SnapshotAgent {
  readonly #job: Job

  constructor(job: Job) {
    this.#job = job
  }

  /** Resolves after `signal` is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const beating = this.#beat(signal)
    while (!signal.aborted) {
      const isLeft = await this.#compete(signal).catch((error: Error) => {
        this.#job.report(error.message)
        return true
      })
      if (isLeft) await pause(Math.min(retryMs, this.#job.status.intervalMs), signal)
    }
    await beating
    await this.#job.registration.end().catch(() => {})
  }

  async #beat(signal: AbortSignal): Promise<void> {
    let problem = ''
    while (!signal.aborted) {
      const now = await this.#publish()
      if (now !== '' && now !== problem) this.#job.report(now)
      problem = now
      await pause(beatMs, signal)
    }
  }

  /** Resolves with an error message, or an empty text. */
  async #publish(): Promise<string> {
    const { registration, status } = this.#job
    return registration.update(status).then(
      () => '',
      (error: Error) => error.message,
    )
  }

  /** Waits for the lock, and works while it is held. Resolves with true if others should have it next. */
  async #compete(signal: AbortSignal): Promise<boolean> {
    const { api, plan, contest, status, report } = this.#job
    const wish = { name: 'Consul snapshot agent', behavior: contest.behavior, ...leaseTerms({ ttlMs }) }
    const session = await HeldSession.create(api, wish)
    const over = new AbortController()
    const active = AbortSignal.any([signal, session.lost, over.signal])
    try {
      const isHeld = await contest.acquire(session.id, active).catch((error: unknown) => {
        if (active.aborted) return false
        throw error
      })
      if (!isHeld) return false
      report('This instance takes the backups now')
      // A restart does not change when the next backup is due.
      status.last = await lastGoodBackup(plan, active).catch(() => undefined)
      status.isActive = true
      void untilLost({ contest, session, retries: 3 }, await contest.look({}), active).then(() =>
        over.abort(),
      )
      const isLeft = await this.#takeBackups(active)
      if (!signal.aborted) report(isLeft ? 'Leaving the backups to another instance' : 'Lock lost')
      return isLeft
    } finally {
      over.abort()
      status.isActive = false
      status.last = undefined
      status.problem = undefined
      await contest.release(session.id).catch(() => {})
      // If the request fails, the session expires after its TTL.
      await session.end().catch(() => {})
      if (!signal.aborted) await this.#publish()
    }
  }

  /** Resolves with true after too many failures in a row, and with false when `signal` is aborted. */
  async #takeBackups(signal: AbortSignal): Promise<boolean> {
    const { status, maxFailures } = this.#job
    const { intervalMs } = status
    // Uses the monotonic clock, because the wall clock may be set back.
    let dueMs = performance.now() + intervalMs - (Date.now() - (status.last?.takenMs ?? 0))
    let failures = 0
    while (!signal.aborted) {
      const leftMs = dueMs - performance.now()
      if (leftMs > 0) {
        if (status.last) await this.#publish()
        await pause(Math.min(leftMs, pauseMsMax), signal)
        continue
      }
      const startedMs = performance.now()
      const outcome = await this.#attempt(signal)
      failures = outcome === 'done' ? 0 : failures + 1
      if (maxFailures > 0 && failures >= maxFailures) return true
      // Unverified backups are kept, so quick retries would fill the store and displace the older ones.
      dueMs =
        outcome === 'failed' ? performance.now() + Math.min(retryMs, intervalMs) : startedMs + intervalMs
    }
    return false
  }

  async #attempt(signal: AbortSignal): Promise<'done' | 'unverified' | 'failed'> {
    const { plan, status, report } = this.#job
    const limitMs = Math.min(Math.max(status.intervalMs, attemptMsMax), timerMsMax)
    const either = AbortSignal.any([signal, AbortSignal.timeout(limitMs)])
    const startedMs = performance.now()
    try {
      const backup = await Promise.race([takeBackup(plan, either), aborted(either)])
      if (signal.aborted) return 'done'
      if (!backup) throw new Error(`it took longer than ${formatDurationMs(limitMs)}`)
      status.last = backup
      status.lastDurationMs = Math.round(performance.now() - startedMs)
      status.problem = undefined
      report(`Saved and verified ${backup.name} to index ${backup.index}`)
      await removeOldBackups(plan, either).catch(({ message }: Error) => {
        status.problem = `old backups cannot be removed: ${message}`
        report(status.problem)
      })
      return 'done'
    } catch (error) {
      if (signal.aborted) return 'done'
      status.failures += 1
      status.problem = (error as Error).message
      report(`Backup failed: ${status.problem}`)
      return error instanceof UnverifiedBackup ? 'unverified' : 'failed'
    } finally {
      if (!signal.aborted) await this.#publish()
    }
  }
}
