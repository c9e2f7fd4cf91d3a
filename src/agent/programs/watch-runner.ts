/** Runs the watches in the configuration. */
import { defaultNamespace } from '../../domain/namespace.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { Logger } from '../../base/logger.ts'
import { createFollow, type Follow, type FollowParts } from '../../follow/follow.ts'
import { followWatch } from '../../watch/follow.ts'
import type { WatchUpdate } from '../../watch/plan.ts'
import { isOnlyInDefault, type Watch } from '../../config/watches.ts'
import type { ApiHandler } from '../../ports/request.ts'
import { runHandler } from './watch-handlers.ts'

interface RunnerParts extends Omit<FollowParts, 'handler'> {
  /** Handles requests like this agent's HTTP API. */
  readonly api: ApiHandler
  readonly log: Logger
}

export class WatchRunner {
  readonly #parts: RunnerParts
  /** By the namespace that their watches name. */
  readonly #follows = new Map<string | undefined, Follow>()
  readonly #log: Logger
  /** Keyed by definition. A watch that is unchanged after a reload continues, and does not run its handler again. */
  readonly #running = new Map<string, Cancellation>()

  constructor(parts: RunnerParts) {
    this.#parts = parts
    this.#log = parts.log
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
      void this.#start(watch, cancellation)
    }
  }

  #followIn(namedNamespace: string | undefined): Follow {
    return this.#follows.getOrInsertComputed(namedNamespace, () =>
      createFollow({ ...this.#parts, handler: (request) => this.#parts.api({ ...request, namedNamespace }) }),
    )
  }

  #start(watch: Watch, cancellation: Cancellation): Promise<void> {
    const log = this.#log.child({ area: 'watch', watch: watch.subject.type })
    return followWatch(watch, {
      follow: this.#followIn(isOnlyInDefault(watch.subject) ? defaultNamespace : watch.namespace),
      token: watch.token,
      cancellation,
      report: (update) => run(watch, update, log),
      failed: ({ message }, retryMs) =>
        log.warn('a watch could not read its data', { reason: message, retryMs }),
    })
  }
}

async function run({ handler, namespace }: Watch, update: WatchUpdate, log: Logger): Promise<void> {
  const options = namespace === undefined ? {} : { environment: { CONSUL_NAMESPACE: namespace } }
  try {
    log.debug('ran a watch handler', {
      index: update.index,
      output: await runHandler(handler, update, options),
    })
  } catch (error) {
    log.error('a watch handler failed', { index: update.index, reason: (error as Error).message })
  }
}
