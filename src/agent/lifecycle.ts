/** How a running agent terminates: by stopping, by leaving the cluster, or after a fatal error. */
import { isFailure } from '../base/failure.ts'
import type { LogFeed, Logger } from '../base/logger.ts'
import type { Shutdown } from '../base/shutdown.ts'
import type { AgentConfig } from '../config/config.ts'
import type { Tools } from '../ports/tools.ts'
import type { Departure } from './departure.ts'

/**
 * Resolves once the agent is ready; rejects with an error message for the operator if it cannot start. `reload` runs
 * when an API client requests a reload.
 */
export type StartAgent = (
  config: AgentConfig,
  log: Logger & LogFeed,
  reload: () => Promise<void>,
) => Promise<RunningAgent>

export interface RunningAgent {
  /**
   * Applies the settings that can change at run time. If a service or check definition is invalid, rejects with an
   * error message and changes nothing.
   */
  reconfigure(config: AgentConfig): Promise<void>
  /**
   * Leaves the cluster permanently and stops the agent. Rejects with `agent.needed`, and keeps running, if it is a server that the
   * leader has not removed.
   */
  leave(): Promise<void>
  /** Whether a leave has begun, including one through the API. In that case `leave` resolves when it is complete. */
  isLeaving(): boolean
  /**
   * Stops without leaving the cluster. Other members see a failure until the agent is back, unless `isRestart` asks them
   * to wait for it. After any other signal, a server first waits for a successor that is about to get its vote.
   */
  stop(how?: { readonly isRestart: boolean }): Promise<void>
  /** Resolves after a leave through the API; rejects if the agent cannot continue. */
  readonly ended: Promise<void>
}

export class Lifecycle {
  readonly #shutdown: Shutdown
  readonly #tools: Pick<Tools, 'clock' | 'log'>
  readonly #ended = Promise.withResolvers<void>()

  constructor(shutdown: Shutdown, tools: Pick<Tools, 'clock' | 'log'>) {
    this.#shutdown = shutdown
    this.#tools = tools
    // The caller may stop the agent without ever waiting for `ended`.
    this.#ended.promise.catch(() => {})
  }

  /** Rejects `ended`, so that the owner of the agent stops it. */
  readonly onFatal = (error: Error): void => {
    const isRestart = isFailure(error, 'raft.diverged')
    this.#tools.log.error(isRestart ? error.message : 'the agent cannot continue', isRestart ? {} : { error })
    this.#ended.reject(error)
  }

  /** For `/v1/agent/leave`. Resolves before the shutdown, because the listener waits for the response. */
  async leaveOnRequest(departure: Departure, force: boolean): Promise<void> {
    await departure.leave(force)
    this.#tools.clock.soon(() => void this.#shutdown.run().then(this.#ended.resolve, this.#ended.reject))
  }

  running(departure: Departure, reconfigure: RunningAgent['reconfigure']): RunningAgent {
    const shutDown = (): Promise<void> => this.#shutdown.run()
    return {
      ended: this.#ended.promise,
      reconfigure,
      stop(how) {
        if (!how) return shutDown()
        return (how.isRestart ? departure.announceRestart() : departure.announceStop()).then(shutDown)
      },
      leave: () => departure.leaveOnSignal().then(shutDown),
      isLeaving: () => departure.hasBegun,
    }
  }
}
