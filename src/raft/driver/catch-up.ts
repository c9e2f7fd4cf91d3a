import type { CoreStart, CoreStatus, LogIndex } from '../core/types.ts'
import type { StoredLog } from '../ports.ts'

/** Decides whether the state is complete enough for stale reads: "not found" must not mean "not received yet". */
export class CatchUp {
  /** The commit index that this server must apply first. Undefined until a leader has confirmed one. */
  #target: LogIndex | undefined
  #isDone = false

  constructor({ id, commit, configuration }: CoreStart, { hard, notes }: StoredLog) {
    // Logs of older releases have no notes. A server joins with an entry that follows everything committed before.
    const hasJoined = commit > 0 && configuration.servers.some((server) => server.id === id)
    if (hasJoined && !notes?.isCatchingUp && !hard.loss) this.#target = commit
  }

  get isDone(): boolean {
    return this.#isDone
  }

  /** True while only a leader can determine how far this server has to catch up. */
  get needsLeader(): boolean {
    return this.#target === undefined
  }

  /** A leader confirmed this commit index. */
  confirmed(index: LogIndex): void {
    this.#target ??= index
  }

  isReachedBy(index: LogIndex): boolean {
    return this.#target !== undefined && index >= this.#target
  }

  /** Returns true at the moment when the server has caught up. */
  update({ loss }: CoreStatus, applied: LogIndex): boolean {
    if (this.#isDone || loss || !this.isReachedBy(applied)) return false
    return (this.#isDone = true)
  }
}
