/** Runs on the leader: tracks which servers are probing, and accepts their results. */
import { timingSafeEqual } from 'node:crypto'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { failure } from '../../../base/failure.ts'
import type { RunResult } from '../../../ports/local-services.ts'
import type { Registry } from '../../../ports/registry.ts'
import { parseDurationMs } from '../../../base/duration.ts'
import type { CheckRecord } from '../../../state/index.ts'
import { isRegisteredAgain, keyOf, type JobBoard } from './job-board.ts'
import type { Presence, Report, Result, Roster } from './messages.ts'
import { shareAmong } from './sharing.ts'
import type { StatusWriter } from './status-writer.ts'
import { Witnesses } from './witnesses.ts'

interface CoordinatorParts {
  readonly registry: Pick<Registry, 'state' | 'readBarrier' | 'newId' | 'hashOf'>
  readonly board: Pick<JobBoard, 'jobs'>
  readonly writer: StatusWriter
  readonly clock: Clock
}

/** If a server is silent for this long, the others take over its probes. */
export const presenceMs = 1_500
const runsMax = 1_024
/** A server seen within this time is expected to return, so no other server counts as the only prober. */
const absenceMs = 60_000

interface RequestedRun {
  readonly key: string
  readonly finish: (result: RunResult | undefined) => void
}

export class Coordinator {
  readonly #parts: CoordinatorParts
  readonly #beganMs: number
  readonly #present = new Map<string, Presence & { readonly seenMs: number }>()
  readonly #witnesses: Witnesses
  #serverOf = shareAmong([])
  readonly #runs = new Map<string, RequestedRun>()

  constructor(parts: CoordinatorParts) {
    this.#parts = parts
    this.#beganMs = parts.clock.nowMs()
    this.#witnesses = new Witnesses({
      ...parts,
      newId: () => parts.registry.newId(),
      serverOf: (key) => this.#serverOf(key),
      witnesses: () => this.#seenWithin(presenceMs).map(({ Server }) => Server),
      runAgain: ({ check }) => this.requestRun(check),
    })
  }

  conditions(): readonly Condition[] {
    return this.#witnesses.conditions()
  }

  #seenWithin(ms: number): readonly Presence[] {
    const nowMs = this.#parts.clock.nowMs()
    return [...this.#present.values()].filter(({ seenMs }) => nowMs - seenMs <= ms)
  }

  /** Results carry no ACL token, so the shared secret ensures that only servers can send them. */
  requireSecret(given = ''): void {
    const { registry } = this.#parts
    const secret = registry.state.metadata('server-secret')
    const digest = (text: string): Buffer => Buffer.from(registry.hashOf(text))
    if (secret !== undefined && timingSafeEqual(digest(given), digest(secret))) return
    throw failure('api.blocked', { reason: 'only servers use this path' })
  }

  /** A response proves to the server that it is in contact with a quorum. */
  async notePresence(presence: Presence): Promise<Roster> {
    const { registry, clock } = this.#parts
    await registry.readBarrier('consistent')
    const nowMs = clock.nowMs()
    this.#present.set(presence.Server, { ...presence, seenMs: nowMs })
    for (const [name, { seenMs }] of this.#present) if (nowMs - seenMs > absenceMs) this.#present.delete(name)
    const all = this.#seenWithin(presenceMs)
      .map(({ Server }) => Server)
      .toSorted()
    const working = all.filter((name) => !this.#present.get(name)?.IsFailing)
    // If the probes fail on all servers, the targets are at fault.
    const servers = working.length > 0 ? working : all
    this.#serverOf = shareAmong(servers)
    return {
      Servers: servers,
      Repeats: this.#witnesses.requestsFor(presence.Server),
      IsComplete: nowMs - this.#beganMs >= presenceMs / 2,
      Runs: Array.from(this.#runs, ([id, { key }]) => ({ ID: id, Key: key })),
    }
  }

  /** Resolves once the results are in the catalog. */
  async accept({ Server, Results, Runs }: Report): Promise<void> {
    for (const run of Runs) this.#witnesses.accept(Server, run)
    await Promise.all(Results.map((result) => this.#accept(Server, result)))
    for (const { ID, Status, Output } of Runs) this.#runs.get(ID)?.finish({ status: Status, output: Output })
  }

  #accept(
    server: string,
    { Node: node, CheckID: id, Index: index, Status: status, Output: output, IsOverdue }: Result,
  ): Promise<void> {
    const { board, writer, clock } = this.#parts
    const job = board.jobs.get(keyOf({ node, id }))
    if (IsOverdue && job?.check.modifyIndex === index && !isRegisteredAgain(job, clock.nowMs())) {
      if (this.#isOnly(server)) return writer.deregister(job)
      this.#witnesses.askRemoval(job, server)
    }
    return writer.write({ node, id }, (check) =>
      check.modifyIndex === index ? { status, output } : undefined,
    )
  }

  /** A new leader has not heard from all servers yet. */
  #isOnly(server: string): boolean {
    const hasHeardAll = this.#parts.clock.nowMs() - this.#beganMs >= 4 * presenceMs
    return hasHeardAll && this.#seenWithin(absenceMs).every(({ Server }) => Server === server)
  }

  /** Requests an immediate run from the server that is assigned the check. Resolves with undefined if no result arrives. */
  requestRun(check: CheckRecord): Promise<RunResult | undefined> {
    const { registry, clock } = this.#parts
    if (this.#runs.size >= runsMax)
      throw failure('api.busy', { reason: `${runsMax} requested check runs are already queued` })
    const id = registry.newId()
    return new Promise((resolve) => {
      const finish = (result: RunResult | undefined): void => {
        cancel()
        this.#runs.delete(id)
        resolve(result)
      }
      // Allow time for a run in progress to finish first, and for the server to fail in between.
      const cancel = clock.after(2 * (parseDurationMs(check.timeout) ?? 0) + 4 * presenceMs, () =>
        finish(undefined),
      )
      this.#runs.set(id, { key: keyOf(check), finish })
    })
  }
}
