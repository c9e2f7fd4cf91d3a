import { Timestamps } from '../core/freshness.ts'
import { isOnlyVoter } from '../core/membership.ts'
import { currentHeartbeats } from '../core/time.ts'
import type { CoreSettings, CoreStatus, LogIndex } from '../core/types.ts'

/** The time since the latest moment whose commit index this server has applied. Contact with a leader does not prove freshness. */
export class StateAge {
  readonly #leaderToleranceMs: number
  readonly #commits = new Timestamps()
  #currentAtMs: number | undefined
  #readBeganAtMs = 0

  constructor({ heartbeatMs }: CoreSettings) {
    this.#leaderToleranceMs = currentHeartbeats * heartbeatMs
  }

  readBegan(nowMs: number): void {
    this.#readBeganAtMs = nowMs
  }

  /** A read index includes all that was committed when it was requested. */
  readConfirmed(index: LogIndex): void {
    this.#commits.add(index, this.#readBeganAtMs)
  }

  update({ freshness }: CoreStatus, applied: LogIndex): void {
    if (freshness) this.#commits.add(freshness.commit, freshness.atMs)
    this.#currentAtMs = this.#commits.timeAt(applied) ?? this.#currentAtMs
  }

  /** Undefined if the state has not been current since this process started. A healthy leader reports 0, as in Consul. */
  ageMs({ id, role, configuration }: CoreStatus, nowMs: number): number | undefined {
    const ageMs = this.#currentAtMs === undefined ? undefined : nowMs - this.#currentAtMs
    if (role !== 'leader') return ageMs
    return (ageMs ?? Infinity) <= this.#leaderToleranceMs || isOnlyVoter(configuration, id) ? 0 : ageMs
  }
}
