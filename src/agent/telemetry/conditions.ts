/** Collects an agent's conditions for the log, `info`, metrics and the web UI. */
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Logger } from '../../base/logger.ts'
import type { Metrics } from '../../domain/metrics.ts'
import type { Stop } from '../../base/stop.ts'
import type { ConditionSink, ConditionSource } from '../../ports/conditions.ts'
import { conditionKey, mergeConditions } from './merge-conditions.ts'

interface Tools {
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

const pollMs = 2_000
/** A condition that lasts, or keeps returning, is logged this often. */
const repeatMs = 60_000

export class Conditions implements ConditionSink {
  #sources: readonly { readonly read: ConditionSource; readonly logsItself: boolean }[] = []
  #onPoll = (_current: readonly Condition[]): void => {}

  add(read: ConditionSource, { logsItself } = { logsItself: false }): Stop {
    const source = { read, logsItself }
    this.#sources = [...this.#sources, source]
    return () => void (this.#sources = this.#sources.filter((other) => other !== source))
  }

  /** Calls `run` with the unmerged conditions after each poll, until the returned function is called. */
  onPoll(run: (current: readonly Condition[]) => void): Stop {
    this.#onPoll = run
    return () => void (this.#onPoll = () => {})
  }

  /** Empty if all is well. */
  current(): readonly Condition[] {
    return mergeConditions(this.#sources.flatMap(({ read }) => read()))
  }

  /** Polls the sources for the log and the metrics. */
  start({ clock, log, metrics }: Tools): Stop {
    metrics.gauge('agent.conditions', () => this.current().length)
    const logChanges = changeLogger(clock, log)
    const poll = (): void => {
      cancel = clock.after(pollMs, poll)
      const polled = this.#sources.map(({ read, logsItself }) => ({ found: read(), logsItself }))
      const current = polled.flatMap(({ found }) => found)
      for (const { code } of mergeConditions(current))
        metrics.meter('agent.condition_seconds', { code }).add(pollMs / 1_000)
      logChanges(polled.flatMap(({ found, logsItself }) => (logsItself ? [] : found)))
      this.#onPoll(current)
    }
    let cancel = clock.after(pollMs, poll)
    return () => cancel()
  }
}

/** Returns a function that logs which conditions were raised and cleared since its last call. */
function changeLogger(clock: Clock, log: Logger): (found: readonly Condition[]) => void {
  const loggedAtMs = new Map<string, number>()
  const announced = new Map<string, Condition>()
  return (found) => {
    for (const [key, atMs] of loggedAtMs) if (clock.nowMs() >= atMs + repeatMs) loggedAtMs.delete(key)
    for (const condition of found) {
      if (loggedAtMs.has(conditionKey(condition))) continue
      loggedAtMs.set(conditionKey(condition), clock.nowMs())
      announced.set(conditionKey(condition), condition)
      log.warn(condition.message, { condition: condition.code })
    }
    const current = new Set(found.map(conditionKey))
    for (const [key, { code, namespace, peer }] of announced) {
      if (current.has(key)) continue
      announced.delete(key)
      log.info('the condition has cleared', {
        condition: code,
        ...(namespace && { namespace }),
        ...(peer && { peer }),
      })
    }
  }
}
