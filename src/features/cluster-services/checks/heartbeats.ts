/**
 * Runs on the leader: keeps TTL check heartbeats in memory, and writes to the log when one is late. After an election or a
 * restore, each check gets a full TTL.
 */
import { cutOutput, expiredOutput } from '../../../agent/local/checks/check-output.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Meter, Metrics } from '../../../domain/metrics.ts'
import type { ChecksConfig } from '../../../config/checks.ts'
import type { RunResult } from '../../../ports/local-services.ts'
import { AwakeTime } from '../../../server/leader/awake-time.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import type { CheckRecord, StateReader } from '../../../state/index.ts'
import { checkTable } from '../tables.ts'
import { isOverdue, keyOf, type Job, type JobBoard } from './job-board.ts'
import { isNews, type Finding, type StatusWriter } from './status-writer.ts'

interface HeartbeatParts {
  readonly state: StateReader
  readonly board: Pick<JobBoard, 'jobs' | 'onScan'>
  readonly writer: StatusWriter
  readonly settings: Pick<ChecksConfig, 'outputBytesMax' | 'discardOutput'>
  readonly clock: Clock
  readonly metrics: Metrics
}

const tickMs = 250
/** Leaves room in Raft's queue for other writes when thousands of checks expire together. */
const writesMax = 256

/** Applications put counters and timestamps in their notes, and each new output costs a log entry. */
const reasonEveryMs = 30_000

interface Reason {
  /** Another instance may take over the ID. */
  readonly createIndex: number
  /** The application's most recent report. */
  readonly latest: RunResult
  /** The earliest time at which the output in the catalog may be replaced. */
  readonly openAtMs: number
}

export class Heartbeats {
  readonly #parts: HeartbeatParts
  readonly #received: Meter
  /** The last renewal of each check by check ID, on the time scale of `#now`. */
  readonly #renewedAtMs = new Map<string, number>()
  /** The failure reasons by check ID, for checks that are not passing. */
  readonly #reasons = new Map<string, Reason>()
  readonly #writing = new Set<string>()
  #restores: number
  readonly #time: AwakeTime
  /** The last reading of `#time`. */
  #awakeMs = 0
  #beganMs = 0

  constructor(parts: HeartbeatParts) {
    this.#parts = parts
    this.#received = parts.metrics.meter('cluster_services.heartbeats')
    this.#restores = parts.state.restores
    this.#time = new AwakeTime(parts.clock, 2 * tickMs)
  }

  task(): LeaderTask {
    return {
      purpose: 'expire the TTL checks of cluster services',
      start: () => this.#parts.board.onScan(() => this.#forgetRemoved()),
      run: async () => {
        this.#look()
        return tickMs
      },
    }
  }

  renew(id: string): void {
    const nowMs = this.#now()
    this.#renewedAtMs.set(id, nowMs)
  }

  /** Resolves once the status is in the catalog. */
  report(check: CheckRecord, { status, output }: RunResult): Promise<void> {
    const { board, writer, settings } = this.#parts
    this.#received.add(1)
    this.renew(check.id)
    const bytesMax = Math.min(
      board.jobs.get(keyOf(check))?.terms.outputBytesMax || Infinity,
      settings.outputBytesMax,
    )
    const result = { status, output: cutOutput(output, bytesMax) }
    if (status === 'passing') this.#reasons.delete(check.id)
    else
      this.#reasons.set(check.id, {
        openAtMs: 0,
        ...this.#reasonOf(check),
        createIndex: check.createIndex,
        latest: result,
      })
    return writer.write(check, (current) =>
      current.createIndex === check.createIndex ? this.#weigh(current, result) : undefined,
    )
  }

  /** Lets the result replace the check's failure reason, unless the reason was replaced recently. */
  #weigh(check: CheckRecord, result: RunResult): Finding {
    if (isNews(check, result) || !this.#isNewReason(check, result)) return result
    const { latest = result } = this.#reasonOf(check) ?? {}
    this.#reasons.set(check.id, {
      createIndex: check.createIndex,
      latest,
      openAtMs: this.#awakeMs + reasonEveryMs,
    })
    return { ...result, isNewReason: true }
  }

  #reasonOf({ id, createIndex }: CheckRecord): Reason | undefined {
    const reason = this.#reasons.get(id)
    return reason?.createIndex === createIndex ? reason : undefined
  }

  #isNewReason(check: CheckRecord, result: RunResult): boolean {
    if (this.#parts.settings.discardOutput || check.status !== result.status) return false
    const isOpen = (this.#reasonOf(check)?.openAtMs ?? 0) <= this.#awakeMs
    return isOpen && isNews(check, { ...result, isNewReason: true })
  }

  #now(): number {
    const { state } = this.#parts
    this.#awakeMs = this.#time.nowMs()
    if (this.#restores !== state.restores) {
      this.#restores = state.restores
      this.#beganMs = this.#awakeMs
      this.#renewedAtMs.clear()
      this.#reasons.clear()
    }
    return this.#awakeMs
  }

  #look(): void {
    const { board, writer, settings, clock } = this.#parts
    const nowMs = this.#now()
    for (const job of board.jobs.values()) {
      const { check, terms } = job
      if (terms.action.kind !== 'ttl') continue
      const { ttlMs } = terms.action
      if (!this.#renewedAtMs.has(check.id)) this.#renewedAtMs.set(check.id, nowMs)
      const isLate = (): boolean => this.#awakeMs - (this.#renewedAtMs.get(check.id) ?? Infinity) >= ttlMs
      const found = (): RunResult | undefined => {
        const { latest } = this.#reasonOf(check) ?? {}
        if (!isLate()) return latest?.status === check.status ? latest : undefined
        const last = latest?.output ?? (check.status === 'passing' ? '' : check.output)
        return { status: 'critical', output: settings.discardOutput ? '' : expiredOutput(last) }
      }
      const result = found()
      const isMasked = check.interval !== '' && clock.nowMs() < job.startingUntilMs
      // After an outage of the servers, or when its instance is restored, an application gets one TTL to report that it is healthy.
      if (isOverdue(job, clock.nowMs()) && nowMs - this.#beganMs >= ttlMs && !isMasked)
        this.#once(job, () => writer.deregister(job, { isTtlExpired: isLate() }))
      else if (result && (isNews(check, result) || this.#isNewReason(check, result))) {
        const decide = (current: CheckRecord): Finding | undefined => {
          const now = current.modifyIndex === check.modifyIndex ? found() : undefined
          return now && this.#weigh(current, now)
        }
        this.#once(job, () => writer.write(check, decide))
      }
    }
  }

  /** The job board may not have noticed yet that the check's status, TTL or kind has changed. */
  #isCurrent({ check, source }: Job): boolean {
    const { state } = this.#parts
    const terms = state.table(checkTable).rows().get(check.id)?.terms
    return terms === source && state.catalog.check(check.node, check.id)?.modifyIndex === check.modifyIndex
  }

  #once(job: Job, write: () => Promise<void>): void {
    const { key } = job
    if (this.#writing.has(key) || this.#writing.size >= writesMax || !this.#isCurrent(job)) return
    this.#writing.add(key)
    void write()
      .catch(this.#parts.writer.logFailure)
      .finally(() => this.#writing.delete(key))
  }

  #forgetRemoved(): void {
    const rows = this.#parts.state.table(checkTable).rows()
    for (const kept of [this.#renewedAtMs, this.#reasons])
      for (const id of kept.keys()) if (!rows.get(id)) kept.delete(id)
  }
}
