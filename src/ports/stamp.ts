/** What makes a write safe to retry. See src/server/receipts/DESIGN.md. */
import type { CommandResult } from '../state/commands/command.ts'

/** A committed position in the Raft log of a cluster. Unlike the indexes of the API, a restore does not shift it. */
export interface Commit {
  readonly cluster: string
  readonly position: number
}

/** Identifies all attempts of one write. Its log entry, if any, lies above `position`. */
export interface Stamp extends Commit {
  /** Random and secret: together with the caller's token, it obtains the reply. */
  readonly id: string
  /** Another attempt may have taken effect, or may still. */
  readonly isRetry: boolean
  /** The keys of the agent's earlier writes with an unknown outcome. None may take effect after this one. */
  readonly withdrawn: string[]
}

/** An agent forgets the oldest of more writes in doubt. */
export const withdrawnMax = 1_024

/** What every server remembers about a stamped log entry. */
export interface Receipt {
  readonly position: number
  readonly result: CommandResult
  /** The ID of the record that the reply contains; empty if there is none. */
  readonly recordId: string
}

export type Append<T> = (key?: string, content?: 'empty') => Promise<T>

/** Admits the log entry of a stamped write on the leader, unless another attempt has one. */
export interface StampGuard {
  /** Another copy, or a withdrawn write, may still arrive. So even a write that changes nothing needs an entry. */
  readonly needsEntry: boolean
  /**
   * Calls `append` in the same turn as its checks, first for an empty entry for each withdrawn write. `key` belongs
   * in the entry. Rejects with `raft.stamp-refused`.
   */
  propose<T extends { readonly index: number }>(append: Append<T>): Promise<T>
}

/** Given with the last command of a request. Earlier commands must be safe to repeat. */
export interface Stamping {
  readonly guard?: StampGuard | undefined
  readonly recordId?: string | undefined
}
