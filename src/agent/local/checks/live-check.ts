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
  /** A probe has not passed since the agent started, so its application may have started later than the agent. */
  #awaitsSuccess = false
  /** Such a probe has been critical for too long. If its next regular run fails too, the service is deregistered. */
  #isOverdue = false
  #regular = { atMs: 0, pauseMs: 0 }
  /** Set from the first call of `confirm`. */
  #confirmation: PromiseWithResolvers<void> | undefined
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
  get hasResult(): boolean {
    return !this.#isResumed || this.#hasReported
  }

  /** Whether the check has neither a saved result nor a new one. */
  get lacksResult(): boolean {
    return this.#lacksResult
  }

  /**
   * Runs the probe once beside its schedule, unless a run is in progress. A failure of that run counts for nothing. Resolves when it has
   * ended; undefined if there is nothing to run, or after the first call. Call it only after `start`.
   */
  confirm(): Promise<void> | undefined {
    if (this.#confirmation || !this.#awaitsSuccess || this.#stopped) return undefined
    this.#confirmation = Promise.withResolvers()
    if (this.#abortRun === nothing && !this.#requested) {
      this.#cancelNext()
      this.#execute((result) => {
        const { atMs, pauseMs } = this.#regular
        this.#runAfter(this.#requested ? 0 : atMs - this.#parts.clock.nowMs(), { pauseMs })
        if (result.status !== 'critical') this.#count(result)
      })
    }
    return this.#confirmation.promise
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
    this.#confirmation?.resolve()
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
    this.#cancelNext = clock.after(ttlMs, () => {
      this.#isResumed = false
      onExpired()
    })
    this.#ttlEndsAtMs = clock.nowMs() + ttlMs
  }

  /** An equal registration is a sign of life: it restarts the TTL, and the time until a critical service is deregistered. */
  restartTimers(): void {
    if (this.held.action?.kind === 'ttl') this.noteReport()
    if (!this.#cancelGivingUp) return
    this.follow('passing')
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
    this.#awaitsSuccess = this.held.action !== undefined && 'intervalMs' in this.held.action
    if (status !== undefined && status !== 'critical') this.#results.forgetFailures()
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
      this.#isOverdue = false
    } else if (limitMs && !this.#cancelGivingUp) {
      this.#giveUpAfter(limitMs, 0)
    }
  }

  #giveUpAfter(limitMs: number, passedMs: number): void {
    const { clock, criticalMsMin, onGivenUp } = this.#parts
    this.#cancelGivingUp = clock.after(limitMs - passedMs, () => {
      const neededMs = criticalMsMin?.() ?? 0
      if (neededMs > limitMs) this.#giveUpAfter(neededMs, limitMs)
      else if (this.#awaitsSuccess) this.#isOverdue = true
      else onGivenUp()
    })
  }

  /** `pauseMs`: time between that run and the next one. */
  #runAfter(delayMs: number, { pauseMs }: { readonly pauseMs: number }): void {
    this.#regular = { atMs: this.#parts.clock.nowMs() + delayMs, pauseMs }
    this.#cancelNext = this.#parts.clock.after(delayMs, () => this.#run(pauseMs))
  }

  #run(pauseMs: number): void {
    const { action } = this.held
    if (!action || !('intervalMs' in action)) return
    const { clock, onGivenUp } = this.#parts
    this.#lastRunAtMs = clock.nowMs()
    const [requested, wasOverdue] = [this.#requested, this.#isOverdue]
    this.#requested = undefined
    const onEnd = (result: ProbeResult): void => {
      const hasFailed = result.status === 'critical'
      // A short pause would count one outage as two consecutive failures.
      const nextAtMs = this.#lastRunAtMs + (requested && hasFailed ? action.intervalMs : pauseMs)
      const delayMs = this.#requested ? this.#minimumDelayMs() : nextAtMs - clock.nowMs()
      this.#runAfter(delayMs, { pauseMs: action.intervalMs })
      this.#count(result)
      requested?.resolve(result)
      if (wasOverdue && this.#isOverdue && hasFailed && !result.isInconclusive) onGivenUp()
    }
    this.#execute(onEnd, () => requested?.resolve(undefined))
  }

  #count(result: ProbeResult): void {
    if (result.isInconclusive) return
    const news = this.#results.weigh(result)
    this.#lacksResult = false
    if (result.status !== 'critical') this.#awaitsSuccess = false
    // A failure below `FailuresBeforeCritical` may be published as a warning, which confirms nothing.
    if (news?.status === result.status) this.#isResumed = false
    if (news) this.#parts.onResult(news)
  }

  #execute(onEnd: (result: ProbeResult) => void, onStop = nothing): void {
    const { action } = this.held
    if (!action || !('intervalMs' in action)) return
    let over = false
    const abort = this.#probe((result) => {
      if (over || this.#stopped) return
      over = true
      cancelTimeout()
      this.#abortRun = nothing
      onEnd(result)
      this.#confirmation?.resolve()
    })
    const cancelTimeout = this.#parts.clock.after(action.timeoutMs, () => abort('timeout'))
    this.#abortRun = () => {
      cancelTimeout()
      abort('stop')
      onStop()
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
