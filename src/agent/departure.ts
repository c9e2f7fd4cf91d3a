/** How an agent leaves the cluster, either permanently or for a restart. */
import { failure } from '../base/failure.ts'
import { restartGraceMs } from '../gossip/index.ts'
import type { LocalServices } from './local/local-services.ts'
import type { Pools } from './membership/pools.ts'
import type { OwnServer } from '../ports/own-server.ts'

interface DepartureParts {
  /** Undefined on a client agent. */
  readonly server: Pick<OwnServer, 'prepareLeave' | 'prepareStop' | 'resign' | 'removed'> | undefined
  readonly pools: Pools
  readonly local: Pick<LocalServices, 'stop' | 'prepareRestart'>
}

export class Departure {
  readonly #parts: DepartureParts
  readonly #holdMs: number
  #gone: Promise<void> | undefined

  constructor(parts: DepartureParts, { holdMs }: { readonly holdMs: number }) {
    this.#parts = parts
    this.#holdMs = holdMs
  }

  get hasBegun(): boolean {
    return this.#gone !== undefined
  }

  /**
   * Resolves when the other members know. Later calls wait for the same departure. Rejects with `agent.cannot-leave`,
   * without having started, if the cluster could not continue without this agent, unless `force` is set.
   */
  async leave(force: boolean): Promise<void> {
    const { server, pools } = this.#parts
    if (!this.#gone) await server?.prepareLeave(pools.lan, force)
    await (this.#gone ??= this.#go())
  }

  /**
   * Like `leave`, but after a signal, which does not indicate whether the agent will return. Rejects with `agent.needed`, without having
   * started, unless the leader has removed this server from the Raft group.
   */
  async leaveOnSignal(): Promise<void> {
    const { server, pools } = this.#parts
    if (server && !this.#gone && !(await server.prepareStop(pools.lan, true))) throw failure('agent.needed')
    await (this.#gone ??= this.#go())
  }

  /** Call before a stop on a signal, without leaving. A server may be about to be replaced. */
  async announceStop(): Promise<void> {
    const { server, pools } = this.#parts
    await server?.prepareStop(pools.lan, false)
  }

  /** Call before a stop that is followed by an immediate restart. The agent's services stay available in the meantime. */
  async announceRestart(): Promise<void> {
    const { server, pools, local } = this.#parts
    local.prepareRestart(restartGraceMs)
    // Agents must not keep sending requests to a server that is down.
    if (!server) await pools.lan.announceRestart()
  }

  async #go(): Promise<void> {
    const { server, pools, local } = this.#parts
    await server?.resign()
    // A check result after the leader removed this node would register the node again, and nothing would remove it
    // then.
    await local.stop()
    await Promise.all([pools.lan.leave(), pools.wan?.leave()])
    await server?.removed(this.#holdMs)
  }
}
