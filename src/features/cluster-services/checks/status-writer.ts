/** Runs on the leader: writes check results to the catalog, serialized per check. */
import pLimit, { type LimitFunction } from 'p-limit'
import { failure } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Meter, Metrics } from '../../../domain/metrics.ts'
import { TransientMap } from '../../../base/transient-map.ts'
import type { ChecksConfig } from '../../../config/checks.ts'
import type { RunResult } from '../../../ports/local-services.ts'
import type { Registry } from '../../../ports/registry.ts'
import { leaderMoved } from '../../../server/leader-moved.ts'
import type { CheckRecord, Command } from '../../../state/index.ts'
import { planExpiry } from '../expired-instances.ts'
import { viewOf } from '../instances.ts'
import { planEviction } from '../registration.ts'
import { checkDataOf } from '../tables.ts'
import { keyOf, type Job, type JobBoard } from './job-board.ts'

interface WriterParts {
  readonly registry: Pick<Registry, 'state' | 'write' | 'nowMs'>
  readonly board: Pick<JobBoard, 'noteHealthy'>
  readonly settings: Pick<ChecksConfig, 'discardOutput'>
  readonly log: Logger
  readonly metrics: Metrics
}

export interface Finding extends RunResult {
  /** The output replaces an earlier reason. */
  readonly isNewReason?: boolean
}

/** Only a status change is written to the log, or a new failure reason for a check that is not passing. */
export function isNews(check: RunResult, { status, output, isNewReason = false }: Finding): boolean {
  const isOpen = check.output === '' || (isNewReason && output !== check.output)
  return status !== check.status || (status !== 'passing' && isOpen && output !== '')
}

/** The maximum number of queued results for one check. */
const waitingMax = 64
const attemptsMax = 4

export class StatusWriter {
  readonly #parts: WriterParts
  readonly #turns = new TransientMap<string, LimitFunction>()
  readonly #changes: Meter

  constructor(parts: WriterParts) {
    this.#parts = parts
    this.#changes = parts.metrics.meter('cluster_services.status_changes')
  }

  /** `decide` sees the check after all earlier results, and returns undefined to leave it alone. */
  write(
    target: Pick<CheckRecord, 'node' | 'id'>,
    decide: (check: CheckRecord) => Finding | undefined,
  ): Promise<void> {
    const { registry, board, settings, log } = this.#parts
    return this.#inTurn(keyOf(target), async () => {
      for (let attempt = 0; attempt < attemptsMax; attempt++) {
        const check = registry.state.catalog.check(target.node, target.id)
        const found = check && decide(check)
        const result = found && { status: found.status, output: settings.discardOutput ? '' : found.output }
        if (!check || !result || !isNews(check, { ...found, ...result })) return
        if (check.status !== 'critical') board.noteHealthy(check)
        const written = await registry.write(resultCommand(check, result))
        if (!('done' in written.result && written.result.done)) continue
        if (check.status === result.status) return
        this.#changes.add(1)
        return log.info('check status changed', {
          node: check.node,
          check: check.id,
          from: check.status,
          to: result.status,
        })
      }
      throw failure('api.busy', {
        reason: `other requests keep changing the check ${JSON.stringify(target.id)}`,
      })
    })
  }

  /** Removes the service of a check that has been critical for too long, unless the check has changed since. */
  deregister({ key, check, isExternal }: Job, { isTtlExpired = false } = {}): Promise<void> {
    const { registry, log } = this.#parts
    const { node, id, serviceId } = check
    return this.#inTurn(key, async () => {
      if (registry.state.catalog.check(node, id)?.modifyIndex !== check.modifyIndex) return
      const view = viewOf(registry.state)
      const plan = (): Command =>
        isTtlExpired ? planExpiry(view, check, registry.nowMs()) : planEviction(view, serviceId)
      const { result } = await registry.write(
        isExternal ? { type: 'deregister', node, serviceId, checkId: '' } : plan(),
      )
      if ('done' in result && result.done)
        log.info('deregistered a critical service', { node, service: serviceId, check: id })
    })
  }

  /** For writes that no caller awaits. The condition that triggered them persists, so they are retried. */
  readonly logFailure = (error: unknown): void => {
    if (!leaderMoved(error)) this.#parts.log.warn('could not write a check result', { error: String(error) })
  }

  async #inTurn(key: string, run: () => Promise<void>): Promise<void> {
    const turn = this.#turns.get(key) ?? pLimit(1)
    const waiting = turn.activeCount + turn.pendingCount
    if (waiting >= waitingMax) throw failure('raft.overloaded', { waiting })
    this.#turns.set(key, turn)
    try {
      await turn(run)
    } finally {
      if (turn.activeCount === 0) this.#turns.delete(key)
    }
  }
}

/** The index ensures that a result never resurrects a check that was removed or replaced. */
function resultCommand(record: CheckRecord, result: RunResult): Command {
  const { node, modifyIndex: index } = record
  // A TTL check has an interval only while it is masked.
  const check = { ...checkDataOf(record), ...result, ...(record.type === 'ttl' && { interval: '' }) }
  return {
    type: 'transaction',
    operations: [{ on: 'check', verb: 'cas', node, check, index }],
  }
}
