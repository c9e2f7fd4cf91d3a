/** Runs on every server: executes this server's share of the probes, and reports status changes to the leader. */
import { outputLimit } from '../../../agent/local/checks/check-terms.ts'
import { LiveCheck } from '../../../agent/local/checks/live-check.ts'
import type { ProbeResult } from '../../../agent/local/probes/probe.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import type { Metrics } from '../../../domain/metrics.ts'
import type { Random } from '../../../base/random.ts'
import { runSteps, type Steps } from '../../../base/steps.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { ChecksConfig } from '../../../config/checks.ts'
import type { AddressGuard } from '../../../ports/local-services.ts'
import type { RegistryReader } from '../../../ports/registry.ts'
import type { ApiHandler } from '../../../ports/request.ts'
import { isNetworkAction, type NetworkAction } from '../guard.ts'
import { Contact } from './contact.ts'
import { ProbeFaults } from './probe-faults.ts'
import { isOverdue, type Job, type JobBoard } from './job-board.ts'
import { LeaderClient } from './leader-client.ts'
import type { Roster } from './messages.ts'
import { Repeats } from './repeats.ts'
import { sharedProbe, type ProbeParts } from './shared-probe.ts'
import { shareAmong } from './sharing.ts'
import { isNews } from './status-writer.ts'

interface ProberParts {
  readonly registry: Pick<RegistryReader, 'state' | 'isCaughtUp' | 'contact'>
  readonly board: Pick<JobBoard, 'jobs' | 'onScan'>
  readonly ask: ApiHandler
  readonly guard: AddressGuard
  readonly nodeName: string
  readonly settings: ChecksConfig
  readonly clock: Clock
  readonly random: Random
  readonly metrics: Metrics
}

interface Running {
  job: Job
  readonly live: LiveCheck
  readonly cancelFirstRun: Stop
  /** The latest result that has met the check's thresholds. */
  last?: ProbeResult
  isRefused?: boolean
}

/** When checks start together, their first runs are spread by this much time per check. */
const firstRunMsEach = 1
/** A server suspects its own network if all its probes fail, on at least this many hosts. */
const failingHostsMin = 3

export class Prober {
  readonly #parts: ProberParts
  readonly #shared: ProbeParts & { readonly probeFaults: ProbeFaults }
  readonly #repeats: Repeats
  readonly #line: LeaderClient
  readonly #running = new Map<string, Running>()
  #servers: readonly string[] = []
  #requestedRuns = new Set<string>()
  #isNeeded = false
  /** All probes of this server have failed, and none has succeeded since. */
  #isFailing = false
  /** Other servers have taken over. This server keeps probing its old share to detect its own recovery, but reports nothing. */
  #isExcluded = false
  #assigning: 'idle' | 'busy' | 'due again' | 'stopped' = 'idle'

  constructor(parts: ProberParts) {
    this.#parts = parts
    const { guard, clock, metrics, board, settings } = parts
    const contact = new Contact(clock)
    this.#shared = { guard, clock, contact, open: { count: 0 }, probeFaults: new ProbeFaults(clock, metrics) }
    this.#repeats = new Repeats({
      ...this.#shared,
      board,
      clock,
      outputBytesMaxOf: ({ terms, check }) => outputLimit(settings, { ...terms, data: check }),
      report: (run) => this.#line.reportRun(run),
    })
    this.#line = new LeaderClient({
      ...parts,
      contact,
      isNeeded: () => this.#isNeeded,
      isFailing: () => this.#isFailing,
      onRoster: (roster) => this.#follow(roster),
      onLost: (keys) => keys.forEach((key) => void this.#running.get(key)?.live.runNow()),
    })
  }

  get size(): number {
    return this.#running.size
  }

  start(): Stop {
    const stopChecks = (): void => {
      this.#assigning = 'stopped'
      this.#repeats.follow([])
      for (const key of this.#running.keys()) this.#stop(key)
    }
    return stopAll([stopChecks, this.#line.start(), this.#parts.board.onScan(() => this.#assign())])
  }

  conditions(): readonly Condition[] {
    return [
      ...this.#refusedConditions(),
      ...this.#unreachableConditions(),
      ...this.#shared.probeFaults.conditions(),
    ]
  }

  /** This server is only at fault if another server can reach one of its targets. */
  #unreachableConditions(): readonly Condition[] {
    const disputed = this.#isExcluded
      ? [...this.#running.values()].find(({ job, last }) => last && job.check.status !== 'critical')
      : undefined
    if (!disputed) return []
    const { id, node } = disputed.job.check
    const message =
      `all probes of this server fail, so the other servers run its checks; they reach ${JSON.stringify(id)} of ${JSON.stringify(node)}. ` +
      `Check the routes, the firewall and cluster_services.allowed_cidrs of this server`
    return [{ code: 'probes-failing', message }]
  }

  #refusedConditions(): readonly Condition[] {
    const refused = [...this.#running.values()].filter(({ job, isRefused }) => isRefused && job.isExternal)
    const check = refused[0]?.job.check
    if (!check) return []
    const message =
      `checks of external nodes keep their status, because their targets are outside cluster_services.allowed_cidrs: ` +
      `${refused.length} on this server, such as ${JSON.stringify(check.id)} of ${JSON.stringify(check.node)}; add their networks`
    return [{ code: 'external-checks-refused', message }]
  }

  #follow({ Servers, IsComplete, Runs, Repeats: repeats }: Roster): void {
    this.#repeats.follow(repeats)
    const wasExcluded = this.#isExcluded
    // A new leader may not have heard from the working servers yet.
    if (wasExcluded && !IsComplete) return
    this.#isExcluded = this.#isFailing && !Servers.includes(this.#parts.nodeName)
    // Without any probes, this server could never detect its recovery.
    if (this.#isExcluded && this.#running.size === 0) this.#isFailing = false
    if (this.#isExcluded) return
    if (wasExcluded) {
      // Results from before the recovery must not reach the catalog.
      for (const key of this.#running.keys()) this.#stop(key)
      this.#assign()
    }
    this.#isFailing ||= this.#haveAllFailed()
    // Until a new leader has heard from all servers, the old assignment stays in effect.
    if ((IsComplete || this.#servers.length === 0) && Servers.join() !== this.#servers.join()) {
      this.#servers = Servers
      this.#assign()
    }
    const own = Runs.filter(({ Key }) => this.#running.has(Key))
    for (const { ID, Key } of own) if (!this.#requestedRuns.has(ID)) void this.#runOnRequest(ID, Key)
    this.#requestedRuns = new Set(own.map(({ ID }) => ID))
  }

  /** Only true once the failures are in the catalog, so that reassigning the checks never delays them. */
  #haveAllFailed(): boolean {
    const hosts = new Set<string>()
    for (const { job, last, isRefused } of this.#running.values()) {
      if (isRefused && job.isExternal) continue
      if (last?.status !== 'critical' || job.check.status !== 'critical') return false
      hosts.add(job.check.node)
    }
    return hosts.size >= failingHostsMin
  }

  async #runOnRequest(id: string, key: string): Promise<void> {
    const result = await this.#running.get(key)?.live.runNow()
    if (result && !result.isInconclusive)
      this.#line.reportRun({ ID: id, Status: result.status, Output: this.#outputOf(result) })
    // The leader still lists the request, so it is retried.
    else this.#requestedRuns.delete(id)
  }

  #assign(): void {
    if (this.#assigning === 'idle') void runSteps(this.#assignUntilCurrent(), this.#parts.board.jobs.size)
    else if (this.#assigning === 'busy') this.#assigning = 'due again'
  }

  *#assignUntilCurrent(): Steps<void> {
    const now = (): string => this.#assigning
    do {
      this.#assigning = 'busy'
      for (const _ of this.#startAndStop()) {
        yield
        if (now() === 'stopped') return
      }
    } while (now() === 'due again')
    this.#assigning = 'idle'
  }

  *#startAndStop(): Steps<void> {
    const { nodeName } = this.#parts
    const { jobs } = this.#parts.board
    const serverOf = shareAmong(this.#servers)
    for (const [key, running] of this.#running) {
      const job = jobs.get(key)
      const isSame =
        job?.terms === running.job.terms && job.check.createIndex === running.job.check.createIndex
      if (!job || !isSame || serverOf(key) !== nodeName) this.#stop(key)
      else if (job !== running.job) {
        running.job = job
        // The leader discards results for an older version of the check.
        this.#report(running, { isFresh: false })
      }
      yield
    }
    let [isNeeded, started] = [false, 0]
    for (const [key, job] of jobs) {
      const { action } = job.terms
      if (!isNetworkAction(action)) continue
      isNeeded = true
      if (!this.#running.has(key) && serverOf(key) === nodeName)
        this.#start(job, action, (started++ * firstRunMsEach) % action.intervalMs)
      yield
    }
    this.#isNeeded = isNeeded
  }

  #start(job: Job, action: NetworkAction, firstRunMs: number): void {
    const { settings, clock, random } = this.#parts
    // The job board tracks how long a check has been critical, because the check may move between servers.
    const held = { ...job.terms, data: job.check, deregisterCriticalAfterMs: undefined }
    const probe = sharedProbe(action, outputLimit(settings, held), {
      ...this.#shared,
      onProbeFault: () => void live.runNow(),
      // An external node did not opt in to being probed, so enabling the feature must not make it fail.
      onGuard: (isRefused) => (running.isRefused = isRefused) && job.isExternal,
    })
    const onResult = (result: ProbeResult): void => {
      running.last = result
      if (result.status !== 'critical') this.#isFailing = false
      this.#report(running, { isFresh: true })
    }
    const live = new LiveCheck({ clock, random, probe, onResult, onExpired() {}, onGivenUp() {} }, held)
    const running: Running = { job, live, cancelFirstRun: clock.after(firstRunMs, () => void live.runNow()) }
    this.#running.set(job.key, running)
    live.resume(job.check.status)
    live.start(job.check.status)
  }

  #stop(key: string): void {
    const running = this.#running.get(key)
    running?.cancelFirstRun()
    running?.live.stop()
    this.#running.delete(key)
    this.#line.report(key, undefined)
  }

  #report({ job, last }: Running, { isFresh }: { readonly isFresh: boolean }): void {
    if (!last || this.#isExcluded) return
    const { key, check } = job
    const result = { status: last.status, output: this.#outputOf(last) }
    const IsOverdue = isFresh && last.status === 'critical' && isOverdue(job, this.#parts.clock.nowMs())
    if (!IsOverdue && !isNews(check, result)) return this.#line.report(key, undefined)
    const { node: Node, id: CheckID, modifyIndex: Index } = check
    this.#line.report(key, { Node, CheckID, Index, Status: result.status, Output: result.output, IsOverdue })
  }

  #outputOf({ output }: ProbeResult): string {
    return this.#parts.settings.discardOutput ? '' : output
  }
}
