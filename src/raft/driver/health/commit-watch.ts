import type { CoreStatus, LogIndex } from '../../core/types.ts'
import type { Conditions } from './conditions.ts'

/** 5 s at multiplier 1. */
const stalledTicks = 200

export const givingWay =
  'the other servers answer heartbeats but store no entries, so this leader asks one of them to take over; check the ' +
  'network of this server, also for large packets (MTU), and their disks'

/** Detects a leader that commits nothing because the others reply to its heartbeats but do not store its entries. */
export class CommitWatch {
  readonly #conditions: Conditions
  readonly #tickMs: number
  #commit: LogIndex = 0
  #ticks = 0

  constructor(conditions: Conditions, tickMs: number) {
    this.#conditions = conditions
    this.#tickMs = tickMs
  }

  /** Why new proposals are rejected, if they are. */
  get refusal(): string | undefined {
    if (this.#ticks < stalledTicks) return undefined
    const seconds = Math.floor((this.#ticks * this.#tickMs) / 1_000)
    return `a majority of the servers has stored no write for ${seconds} s; check the network between the servers, also for large packets (MTU), and their disks and logs`
  }

  /** Returns true at the moment when the stall begins. */
  tick({ role, commit, lastIndex }: CoreStatus): boolean {
    const isWaiting = role === 'leader' && commit === this.#commit && commit < lastIndex
    this.#commit = commit
    this.#ticks = isWaiting ? this.#ticks + 1 : 0
    const { refusal } = this
    if (refusal === undefined) this.#conditions.end('majority-stalled')
    else this.#conditions.begin('majority-stalled', refusal)
    return this.#ticks === stalledTicks
  }
}
