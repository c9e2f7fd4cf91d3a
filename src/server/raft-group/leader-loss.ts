import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { RaftServer } from '../../raft/index.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { canWork } from './raft-members.ts'

/** Where reads fail immediately (`rpc_hold_timeout` 0), the agent would otherwise do nothing else. */
const limitMsMin = 1_000

interface Sources {
  readonly raft: Pick<RaftServer, 'onStatus'>
  readonly clock: Clock
}

/** Cancels blocking queries after this server has had no leader for so long that reads fail. */
export class LeaderLoss {
  /** For new blocking queries. Replaced after each cancellation. */
  signal = new Cancellation()
  readonly #clock: Clock
  readonly #limitMs: number
  readonly #forget: () => void
  #cancelTimer: (() => void) | undefined

  constructor({ raft, clock }: Sources, { limitMs }: { readonly limitMs: number }) {
    this.#clock = clock
    this.#limitMs = Math.max(limitMs, limitMsMin)
    this.#forget = raft.onStatus(({ leader }) => {
      if (leader !== undefined) this.#disarm()
      else if (!this.#cancelTimer) this.#arm()
    })
  }

  stop(): void {
    this.#forget()
    this.#disarm()
  }

  /** Repeats, because a new query may have started just before. */
  #arm(): void {
    this.#cancelTimer = this.#clock.after(this.#limitMs, () => {
      this.#arm()
      const { signal } = this
      this.signal = new Cancellation()
      signal.cancel()
    })
  }

  #disarm(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
  }
}

/** Elections take much less, even on busy hosts. */
const outageSecondsMin = 10
/** Time for several elections, for each step of `raft_multiplier`. */
const electionSeconds = 2.5

interface Watched {
  readonly raft: Pick<RaftServer, 'status' | 'onStatus'>
  readonly servers: Pick<ServerDirectory, 'byId' | 'nameOf'>
  readonly clock: Clock
  readonly log: Logger
  readonly raftMultiplier: number
}

/** Tells operators once per outage which servers the cluster is missing. */
export function warnOfLeaderLoss({ raft, servers, clock, log, raftMultiplier }: Watched): () => void {
  const seconds = Math.max(outageSecondsMin, electionSeconds * raftMultiplier)
  let cancelTimer: (() => void) | undefined
  const warn = (): void => {
    const { id: self, configuration } = raft.status()
    // A server that is not in a group says itself what it is waiting for.
    if (!configuration.servers.some(({ id }) => id === self)) {
      cancelTimer = clock.after(seconds * 1_000, warn)
      return
    }
    const isAlive = (id: string): boolean => servers.byId(id)?.status === 'alive'
    const missing = configuration.servers.filter(({ id }) => !isAlive(id))
    const remedy = canWork(configuration, isAlive)
      ? 'check that the servers can reach each other at their server port (8300), and that `proconsul info` shows no conditions there'
      : "start the missing servers, or if their data is lost, use 'proconsul operator raft recover'"
    const names = missing.map(({ id, address }) => servers.nameOf(id) ?? address)
    const fields = names.length > 0 ? { missing: names } : {}
    log.warn(
      `this server has had no leader for ${seconds} s, so writes and normal reads fail; ${remedy}`,
      fields,
    )
  }
  const follow = (leader: string | undefined): void => {
    if (leader === undefined) cancelTimer ??= clock.after(seconds * 1_000, warn)
    else {
      cancelTimer?.()
      cancelTimer = undefined
    }
  }
  const forget = raft.onStatus(({ leader }) => follow(leader))
  follow(raft.status().leader)
  return () => {
    forget()
    cancelTimer?.()
  }
}
