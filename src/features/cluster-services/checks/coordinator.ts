/** On the leader: knows which servers probe, and takes their results. */
import { timingSafeEqual } from 'node:crypto'
import type { Clock } from '../../../base/clock.ts'
import { failure } from '../../../base/failure.ts'
import type { RunResult } from '../../../ports/local-services.ts'
import type { Registry } from '../../../ports/registry.ts'
import { parseDurationMs } from '../../../base/duration.ts'
import type { CheckRecord } from '../../../state/index.ts'
import { keyOf, type JobBoard } from './job-board.ts'
import type { Presence, Report, Result, Roster } from './messages.ts'
import type { StatusWriter } from './status-writer.ts'

interface CoordinatorParts {
  readonly registry: Pick<Registry, 'state' | 'readBarrier' | 'newId' | 'hashOf'>
  readonly board: Pick<JobBoard, 'jobs'>
  readonly writer: StatusWriter
  readonly clock: Clock
}

/** After this long without a word from a server, the others take over its probes. */
export const presenceMs = 1_500
const runsMax = 1_024

interface RequestedRun {
  readonly key: string
  readonly finish: (result: RunResult | undefined) => void
}

export class Coordinator {
  readonly #parts: CoordinatorParts
  readonly #beganMs: number
  readonly #present = new Map<string, { readonly seenMs: number; readonly isFailing: boolean }>()
  readonly #runs = new Map<string, RequestedRun>()

  constructor(parts: CoordinatorParts) {
    this.#parts = parts
    this.#beganMs = parts.clock.nowMs()
  }

  /** Results need no token, so nobody but a server may send them. */
  requireSecret(given = ''): void {
    const { registry } = this.#parts
    const secret = registry.state.metadata('server-secret')
    const digest = (text: string): Buffer => Buffer.from(registry.hashOf(text))
    if (secret !== undefined && timingSafeEqual(digest(given), digest(secret))) return
    throw failure('api.blocked', { reason: 'only servers use this path' })
  }

  /** An answer proves that the server is in contact with a majority. */
  async notePresence({ Server: server, IsFailing: isFailing }: Presence): Promise<Roster> {
    const { registry, clock } = this.#parts
    await registry.readBarrier('consistent')
    const nowMs = clock.nowMs()
    this.#present.set(server, { seenMs: nowMs, isFailing })
    for (const [name, { seenMs }] of this.#present)
      if (nowMs - seenMs > presenceMs) this.#present.delete(name)
    const all = [...this.#present.keys()].toSorted()
    const working = all.filter((name) => !this.#present.get(name)?.isFailing)
    return {
      // If the probes of all servers fail, the targets are at fault.
      Servers: working.length > 0 ? working : all,
      IsComplete: nowMs - this.#beganMs >= presenceMs / 2,
      Runs: Array.from(this.#runs, ([id, { key }]) => ({ ID: id, Key: key })),
    }
  }

  /** Resolves when the catalog has the results. */
  async accept({ Results, Runs }: Report): Promise<void> {
    await Promise.all(Results.map((result) => this.#accept(result)))
    for (const { ID, Status, Output } of Runs) this.#runs.get(ID)?.finish({ status: Status, output: Output })
  }

  #accept({
    Node: node,
    CheckID: id,
    Index: index,
    Status: status,
    Output: output,
    IsOverdue,
  }: Result): Promise<void> {
    const { board, writer } = this.#parts
    const job = board.jobs.get(keyOf({ node, id }))
    if (IsOverdue && job?.check.modifyIndex === index) return writer.deregister(job)
    return writer.write({ node, id }, (check) =>
      check.modifyIndex === index ? { status, output } : undefined,
    )
  }

  /** Asks the server that has the check to run it now. Resolves with undefined if no result arrives. */
  requestRun(check: CheckRecord): Promise<RunResult | undefined> {
    const { registry, clock } = this.#parts
    if (this.#runs.size >= runsMax)
      throw failure('api.busy', { reason: `${runsMax} requested runs of checks are waiting` })
    const id = registry.newId()
    return new Promise((resolve) => {
      const finish = (result: RunResult | undefined): void => {
        cancel()
        this.#runs.delete(id)
        resolve(result)
      }
      // A run in progress ends first, and the server may fail in between.
      const cancel = clock.after(2 * (parseDurationMs(check.timeout) ?? 0) + 4 * presenceMs, () =>
        finish(undefined),
      )
      this.#runs.set(id, { key: keyOf(check), finish })
    })
  }
}
