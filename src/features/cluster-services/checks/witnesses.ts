/**
 * Runs on the leader: has other servers repeat the probes of critical checks. A network fault on one
 * server then raises a condition instead of deregistering instances.
 */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import type { RunResult } from '../../../ports/local-services.ts'
import { isNetworkAction } from '../guard.ts'
import { isRegisteredAgain, type Job, type JobBoard } from './job-board.ts'
import type { FinishedRun, RunRequest } from './messages.ts'
import { attemptsMax } from './shared-probe.ts'
import type { StatusWriter } from './status-writer.ts'

export interface WitnessParts {
  readonly board: Pick<JobBoard, 'jobs'>
  readonly writer: Pick<StatusWriter, 'deregister' | 'logFailure'>
  readonly clock: Clock
  newId(): string
  /** The server that runs the check. */
  serverOf(key: string): string | undefined
  /** The servers that are currently probing. */
  witnesses(): readonly string[]
  /** Runs the check once more on its own server. */
  runAgain(job: Job): Promise<RunResult | undefined>
}

/** The delay before the first round. Most failures have ended by then. */
const firstMs = 10_000
const everyMs = 30_000
const lookEveryMs = 1_000
/** Limited because each round is included in every response to a server's presence report. */
const roundsMax = 256
/** An allowance for the round trip to a server. */
const slackMs = 5_000

/** What is known about one version of a critical check. */
interface Case {
  readonly job: Job
  dueMs: number
  isOpen: boolean
  /** The server that has requested the instance's removal since the last round began. */
  accuser?: string | undefined
  /** Set while other servers can reach the target but the assigned server cannot. */
  dispute?: { readonly failing: string; readonly reaching: string } | undefined
  hasFailedRemoval?: boolean
}

interface Round {
  readonly key: string
  readonly waiting: Set<string>
  answer(server: string, result: Pick<FinishedRun, 'Status'>): void
}

export class Witnesses {
  readonly #parts: WitnessParts
  readonly #cases = new Map<string, Case>()
  readonly #rounds = new Map<string, Round>()
  #openCount = 0
  #lookedMs = -Infinity

  constructor(parts: WitnessParts) {
    this.#parts = parts
  }

  /** `server` has seen the check fail for too long. The instance is removed if the other servers see it fail too. */
  askRemoval(job: Job, server: string): void {
    const found = this.#caseOf(job)
    // After a round that removed nothing, the next round keeps its normal schedule.
    if (found.accuser === undefined && !found.hasFailedRemoval) found.dueMs = 0
    found.accuser = server
  }

  /** Returns the probes that this server should repeat. Servers poll several times a second, which also drives the rounds. */
  requestsFor(server: string): RunRequest[] {
    this.#look()
    return [...this.#rounds].flatMap(([ID, { key, waiting }]) =>
      waiting.has(server) ? { ID, Key: key } : [],
    )
  }

  accept(server: string, run: FinishedRun): void {
    this.#rounds.get(run.ID)?.answer(server, run)
  }

  conditions(): readonly Condition[] {
    const disputed = [...this.#cases.values()].filter((each) => each.dispute && this.#isCurrent(each))
    const [first] = disputed
    if (!first?.dispute) return []
    const { id, node } = first.job.check
    const { failing, reaching } = first.dispute
    const message =
      `checks are critical although other servers reach their targets: ${disputed.length}, such as ${JSON.stringify(id)} of ` +
      `${JSON.stringify(node)}, which fails on ${failing} and not on ${reaching}. Their instances are not removed. ` +
      `Check the routes, the firewall and cluster_services.allowed_cidrs of ${failing}`
    return [{ code: 'probes-disagree', message }]
  }

  #isCurrent({ job }: Case): boolean {
    return this.#parts.board.jobs.get(job.key) === job
  }

  #caseOf(job: Job): Case {
    const known = this.#cases.get(job.key)
    if (known?.job === job) return known
    const created = { job, dueMs: job.sinceMs + firstMs, isOpen: false }
    this.#cases.set(job.key, created)
    return created
  }

  #look(): void {
    const { board, clock, writer } = this.#parts
    const nowMs = clock.nowMs()
    if (nowMs - this.#lookedMs < lookEveryMs) return
    this.#lookedMs = nowMs
    for (const [key, each] of this.#cases) if (!this.#isCurrent(each)) this.#cases.delete(key)
    const due: Case[] = []
    for (const job of board.jobs.values()) {
      const each = job.check.status === 'critical' && isNetworkAction(job.terms.action) && this.#caseOf(job)
      if (each && !each.isOpen && each.dueMs <= nowMs) due.push(each)
    }
    for (const each of due.toSorted((a, b) => a.dueMs - b.dueMs).slice(0, roundsMax - this.#openCount)) {
      each.isOpen = true
      this.#openCount += 1
      void this.#hear(each)
        .catch(writer.logFailure)
        .finally(() => {
          each.isOpen = false
          this.#openCount -= 1
        })
    }
  }

  async #hear(heard: Case): Promise<void> {
    const parts = this.#parts
    const { job, accuser } = heard
    const failing = accuser ?? parts.serverOf(job.key) ?? ''
    heard.dueMs = parts.clock.nowMs() + everyMs
    heard.accuser = undefined
    heard.hasFailedRemoval ||= accuser !== undefined
    const answers = await this.#ask(
      job,
      parts.witnesses().filter((server) => server !== failing),
    )
    const [reaching] = [...answers].find(([, status]) => status !== 'critical') ?? []
    if (reaching === undefined) {
      heard.dispute = undefined
      const isConfirmed = accuser !== undefined && answers.size > 0
      if (isConfirmed && !isRegisteredAgain(job, parts.clock.nowMs())) await parts.writer.deregister(job)
      return
    }
    // The target may just have recovered.
    const again = await parts.runAgain(job)
    if (again) heard.dispute = again.status === 'critical' ? { failing, reaching } : undefined
  }

  /** Resolves with the status that each server found, omitting servers that did not respond in time. */
  #ask({ key, terms: { action } }: Job, servers: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const answers = new Map<string, string>()
    if (servers.length === 0 || !isNetworkAction(action)) return Promise.resolve(answers)
    const [id, waiting] = [this.#parts.newId(), new Set(servers)]
    return new Promise((resolve) => {
      const finish = (): void => {
        cancel()
        this.#rounds.delete(id)
        resolve(answers)
      }
      const cancel = this.#parts.clock.after(attemptsMax * action.timeoutMs + slackMs, finish)
      const answer: Round['answer'] = (server, { Status }) => {
        if (waiting.delete(server)) answers.set(server, Status)
        if (waiting.size === 0) finish()
      }
      this.#rounds.set(id, { key, waiting, answer })
    })
  }
}
