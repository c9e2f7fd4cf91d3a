/** Runs the watches in the configuration. */
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { pause } from '../../base/pause.ts'
import { followPlan } from '../../watch/follow.ts'
import { WatchPlan, type WatchUpdate, type WatchAnswer } from '../../watch/plan.ts'
import type { Watch } from '../../config/watches.ts'
import { type ApiHandler, apiRequest } from '../../ports/request.ts'
import { runHandler } from './watch-handlers.ts'

interface RunnerParts {
  /** Handles requests like this agent's HTTP API. */
  readonly api: ApiHandler
  readonly clock: Clock
  readonly log: Logger
}

export class WatchRunner {
  readonly #parts: RunnerParts
  /** By definition. A watch that is unchanged after a reload continues, and does not run its handler again. */
  readonly #running = new Map<string, Cancellation>()

  constructor(parts: RunnerParts) {
    this.#parts = parts
  }

  /** Handlers that are already running are not interrupted. */
  set(watches: readonly Watch[]): void {
    const wanted = new Map(watches.map((watch) => [JSON.stringify(watch), watch]))
    for (const [name, cancellation] of this.#running) {
      if (wanted.has(name)) continue
      this.#running.delete(name)
      cancellation.cancel()
    }
    for (const [name, watch] of wanted) {
      if (this.#running.has(name)) continue
      const cancellation = new Cancellation()
      this.#running.set(name, cancellation)
      void this.#follow(watch, cancellation)
    }
  }

  #follow(watch: Watch, cancellation: Cancellation): Promise<void> {
    const { clock } = this.#parts
    const log = this.#parts.log.child({ area: 'watch', watch: watch.subject.type })
    return followPlan(new WatchPlan(watch), {
      cancellation,
      query: (target) => this.#ask(watch, target, cancellation),
      report: (update) => run(watch, update, log),
      failed: ({ message }, retryMs) =>
        log.warn('a watch could not read its data', { reason: message, retryMs }),
      pause: (ms) => pause(clock, ms, cancellation),
    })
  }

  async #ask({ token }: Watch, target: string, cancellation: Cancellation): Promise<WatchAnswer> {
    const headers = token === undefined ? {} : { 'x-consul-token': token }
    const reply = await this.#parts.api({ ...apiRequest('GET', target), headers, cancellation })
    return { status: reply.status, index: reply.headers['X-Consul-Index'], body: reply.body.toString() }
  }
}

async function run({ handler }: Watch, update: WatchUpdate, log: Logger): Promise<void> {
  try {
    log.debug('ran the handler of a watch', {
      index: update.index,
      output: await runHandler(handler, update),
    })
  } catch (error) {
    log.error('the handler of a watch failed', { index: update.index, reason: (error as Error).message })
  }
}
