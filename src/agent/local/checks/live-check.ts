import type { Clock } from '../../../base/clock.ts'
import type { Random } from '../../../base/random.ts'
import type { CheckStatus } from '../../../state/records.ts'
import { type HeldCheck, intervalMsMin } from './held-check.ts'
import { type Probe, type ProbeResult, fixedProbe } from '../probes/probe.ts'
import { ResultCounter } from './result-counter.ts'

export interface LiveCheckParts {
  readonly clock: Clock
  readonly random: Random
  /** Undefined for checks that probe nothing at intervals. */
  readonly probe: Probe | undefined
  /** For checks that follow others: reports now and at every change. The returned function stops following. */
  readonly watch?: (report: (result: ProbeResult) => void) => () => void
  readonly onResult: (result: ProbeResult) => void
  /** The application did not report within its TTL. */
  readonly onExpired: () => void
  /** The check was critical for longer than the registration allows. */
  readonly onGivenUp: () => void
  /** The service may need a longer time than its check allows. */
  readonly criticalMsMin?: () => number
}

/** Maximum delay before the first run of a new check, however long its interval is. */
const firstRunMsMax = 10_000

/** A check with a longer TTL is not treated as a heartbeat, since its next report may be hours away. */
const heartbeatMsMax = 300_000

const nothing = (): void => {}

/**
 * The timers of one check, and the run in progress. There is never more than one run at a time. The next run starts
 * one interval after the start of the last one, or immediately if that took longer.
 */
export class LiveCheck {
  readonly held: HeldCheck
  readonly #parts: LiveCheckParts
  #results: ResultCounter
  #stopped = false
  /** The agent started without a result for this check, and no run has produced one since. */
  #lacksResult = false
  /** Whether an alias check has reported a result. */
  #hasReported = false
  /** The check's status dates from before the agent started. */
  #isResumed = false
  #wasHealthy = false
  #cancelNext = nothing
  #abortRun = nothing
  #cancelGivingUp: (() => void) | undefined
  #ttlEndsAtMs: number | undefined
  #lastRunAtMs = -Infinity
  /** Spreads checks that start together over the interval. */
  #phaseMs = 0
  /** Callers of `runNow` share the result of the next run. */
  #requested: PromiseWithResolvers<ProbeResult | undefined> | undefined

  constructor(parts: LiveCheckParts, held: HeldCheck) {
    this.#parts = parts
    this.held = held
    this.#results = new ResultCounter(held)
  }

  /** Whether the check's status was determined by this process. */
  get isConfirmed(): boolean {
    const { action } = this.held
    return !this.#isResumed || this.#hasReported || (action?.kind === 'ttl' && action.ttlMs > heartbeatMsMax)
  }

  /** Whether a probe counts as healthy only because it did before the agent restarted. */
  get hasSavedSuccess(): boolean {
    const { action } = this.held
    return this.#isResumed && this.#wasHealthy && action !== undefined && 'intervalMs' in action
  }

  /** The check starts over as a new one does, unless a run has confirmed its status. */
  discardSavedSuccess(output: string): void {
    if (this.#stopped || !this.hasSavedSuccess) return
    this.#isResumed = false
    this.#results = new ResultCounter(this.held)
    this.#parts.onResult({ status: 'critical', output })
  }

  /** `ttlLeftMs`: what remained of the application's TTL before a restart. */
  start(status: CheckStatus, ttlLeftMs?: number): void {
    const { action } = this.held
    const { watch, onResult, random } = this.#parts
    if (action?.kind === 'ttl') this.#renew(ttlLeftMs)
    else if (watch) {
      this.#abortRun = watch((result) => {
        this.#hasReported = true
        onResult(result)
      })
    } else if (action && 'intervalMs' in action) {
      this.#phaseMs = random.next() * action.intervalMs
      const firstMs = this.#phaseMs % firstRunMsMax
      this.#runAfter(firstMs, { pauseMs: this.#phaseMs - firstMs || action.intervalMs })
    }
    this.follow(status)
  }

  stop(): void {
    this.#stopped = true
    this.#cancelNext()
    this.#cancelGivingUp?.()
    this.#abortRun()
    this.#requested?.resolve(undefined)
  }

  /**
   * Brings the next run forward, to one minimum interval after the start of the last one. A run in progress finishes
   * first, because it may have missed what the caller wants to see. Resolves with undefined if the check probes nothing
   * or stops. Call it only after `start`.
   */
  runNow(): Promise<ProbeResult | undefined> {
    const { action } = this.held
    if (this.#stopped || !action || !('intervalMs' in action)) return Promise.resolve(undefined)
    if (this.#requested) return this.#requested.promise
    this.#requested = Promise.withResolvers()
    if (this.#abortRun === nothing) {
      this.#cancelNext()
      // After a restart, all checks are run together, and must not stay in lockstep.
      this.#runAfter(this.#minimumDelayMs(), { pauseMs: this.#isResumed ? this.#phaseMs : action.intervalMs })
    }
    return this.#requested.promise
  }

  #minimumDelayMs(): number {
    return Math.max(0, this.#lastRunAtMs + intervalMsMin - this.#parts.clock.nowMs())
  }

  /** The application reported: restarts its TTL. Does nothing for checks that run by themselves. */
  noteReport(): void {
    this.#isResumed = false
    this.#renew()
  }

  #renew(leftMs?: number): void {
    const { action } = this.held
    if (action?.kind !== 'ttl') return
    const { clock, onExpired } = this.#parts
    const ttlMs = Math.min(leftMs ?? action.ttlMs, action.ttlMs)
    this.#cancelNext()
    this.#cancelNext = clock.after(ttlMs, onExpired)
    this.#ttlEndsAtMs = clock.nowMs() + ttlMs
  }

  /** An equal registration is a sign of life: it restarts the TTL, and the time until a critical service is deregistered. */
  restartTimers(): void {
    if (this.held.action?.kind === 'ttl') this.noteReport()
    if (!this.#cancelGivingUp) return
    this.#cancelGivingUp()
    this.#cancelGivingUp = undefined
    this.follow('critical')
  }

  /**
   * What remains of the application's TTL; undefined for checks that run by themselves. With `restartMs`, a
   * TTL that has not expired lasts for the restart and then once more in full.
   */
  ttlLeftMs(restartMs?: number): number | undefined {
    const { action } = this.held
    if (this.#ttlEndsAtMs === undefined || action?.kind !== 'ttl') return undefined
    const leftMs = this.#ttlEndsAtMs - this.#parts.clock.nowMs()
    return restartMs !== undefined && leftMs > 0 ? restartMs + action.ttlMs : leftMs
  }

  /** The check had this status before the agent restarted; undefined if none was saved. */
  resume(status: CheckStatus | undefined): void {
    this.#lacksResult = status === undefined
    this.#isResumed = true
    this.#wasHealthy = status !== undefined && status !== 'critical'
    if (this.#wasHealthy) this.#results.forgetFailures()
  }

  /**
   * Adopts the result that the node's previous agent left in the catalog. It applies until the first run, because Consul does not save
   * probe results, and a critical check would invalidate the sessions that depend on it.
   */
  inherit(result: ProbeResult): void {
    if (!this.#lacksResult || !this.#correctsItself()) return
    this.resume(result.status)
    this.#parts.onResult(result)
  }

  /**
   * Probes run soon, and local aliases follow every change. Nothing would correct a TTL check before it expires, or an alias
   * that has already read another node.
   */
  #correctsItself(): boolean {
    const { action } = this.held
    if (action?.kind === 'alias') return action.node === '' || !this.#hasReported
    return action !== undefined && 'intervalMs' in action
  }

  /** Tracks how long the check has been critical without interruption. */
  follow(status: CheckStatus): void {
    const limitMs = this.held.deregisterCriticalAfterMs
    if (status !== 'critical') {
      this.#cancelGivingUp?.()
      this.#cancelGivingUp = undefined
    } else if (limitMs && !this.#cancelGivingUp) {
      this.#giveUpAfter(limitMs, 0)
    }
  }

  #giveUpAfter(limitMs: number, passedMs: number): void {
    const { clock, criticalMsMin, onGivenUp } = this.#parts
    this.#cancelGivingUp = clock.after(limitMs - passedMs, () => {
      const neededMs = criticalMsMin?.() ?? 0
      if (neededMs > limitMs) this.#giveUpAfter(neededMs, limitMs)
      else onGivenUp()
    })
  }

  /** `pauseMs`: time between that run and the next one. */
  #runAfter(delayMs: number, { pauseMs }: { readonly pauseMs: number }): void {
    this.#cancelNext = this.#parts.clock.after(delayMs, () => this.#run(pauseMs))
  }

  #run(pauseMs: number): void {
    const { action } = this.held
    if (!action || !('intervalMs' in action)) return
    const { clock, onResult } = this.#parts
    this.#lastRunAtMs = clock.nowMs()
    const requested = this.#requested
    this.#requested = undefined
    let over = false
    const abort = this.#probe((result) => {
      if (over || this.#stopped) return
      over = true
      cancelTimeout()
      this.#abortRun = nothing
      // A short pause would count one outage as two consecutive failures.
      const hasFailedEarly = requested !== undefined && result.status === 'critical'
      const nextAtMs = this.#lastRunAtMs + (hasFailedEarly ? action.intervalMs : pauseMs)
      const delayMs = this.#requested ? this.#minimumDelayMs() : nextAtMs - clock.nowMs()
      this.#runAfter(delayMs, { pauseMs: action.intervalMs })
      const news = result.isInconclusive ? undefined : this.#results.weigh(result)
      if (!result.isInconclusive) this.#lacksResult = false
      // A failure below `FailuresBeforeCritical` may be published as a warning, which confirms nothing.
      if (news?.status === result.status || result.status === 'passing') this.#isResumed = false
      if (news) onResult(news)
      requested?.resolve(result)
    })
    const cancelTimeout = clock.after(action.timeoutMs, () => abort('timeout'))
    this.#abortRun = () => {
      cancelTimeout()
      abort('stop')
      requested?.resolve(undefined)
    }
  }

  /** Rejects values that no request can carry, such as a line break in a header, before anything is sent. */
  #probe(done: (result: ProbeResult) => void): ReturnType<Probe> {
    const { probe = fixedProbe('critical', '') } = this.#parts
    try {
      return probe(done)
    } catch (error) {
      return fixedProbe('critical', (error as Error).message)(done)
    }
  }
}
