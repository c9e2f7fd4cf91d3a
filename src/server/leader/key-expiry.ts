/**
 * Deletes keys that were not rewritten before they expired. Only the leader measures time, and the results go through the log. A
 * new leader or a restore restarts all timers: expiring late is safe, expiring early is not.
 */
import type { Clock } from '../../base/clock.ts'
import type { Registry } from '../../ports/registry.ts'
import { firstEntries, OrderedMap, sortable, type StateReader } from '../../state/index.ts'
import { AwakeTime } from './awake-time.ts'
import type { LeaderTask } from './task-loop.ts'

interface ExpiryParts {
  readonly registry: Pick<Registry, 'state' | 'write'>
  readonly clock: Clock
}

type Write = readonly [key: string, renewedAt: number]
type Slot = readonly [slot: string, write: Write]

const pollIntervalMs = 250
const stepMsMax = 2_000
/** Limits on the work per turn of the event loop and per log entry. */
const noticedAtOnce = 1_024
const expiredAtOnce = 256
const nameUnitsAtOnce = 65_536

export function expireKeys({ registry, clock }: ExpiryParts): LeaderTask {
  const { state } = registry
  const time = new AwakeTime(clock, stepMsMax)
  let deadlines = new KeyDeadlines(state)
  return {
    purpose: 'delete expired keys',
    async run() {
      const nowMs = time.nowMs()
      if (deadlines.restores !== state.restores) deadlines = new KeyDeadlines(state)
      const isBehind = deadlines.follow(nowMs)
      const due = deadlines.due(nowMs)
      const keys = due.map(([, write]) => write).filter(([, renewedAt]) => state.expiringKeys.has(renewedAt))
      if (keys.length > 0) await registry.write({ type: 'expire-keys', keys })
      deadlines.remove(due)
      return isBehind || due.length > 0 ? 0 : pollIntervalMs
    },
  }
}

/** When each write of a key expires. It includes some writes that later ones have replaced. */
export class KeyDeadlines {
  /** The number of restores when the timers started. */
  readonly restores: number
  readonly #state: StateReader
  readonly #byDeadline = new OrderedMap<Write>()
  /** The log index of the newest write that has a deadline. */
  #noticed = 0
  /** Where the search for replaced writes continues. */
  #prunedTo = ''

  constructor(state: StateReader) {
    this.#state = state
    this.restores = state.restores
  }

  get size(): number {
    return this.#byDeadline.size
  }

  /** Starts the timers of new writes. Returns true if there may be more of them. */
  follow(nowMs: number): boolean {
    const renewals = this.#state.expiringKeys.after(this.#noticed, noticedAtOnce)
    for (const { key, expireMs, renewedAt } of renewals) {
      this.#byDeadline.set(sortable(Math.ceil(nowMs + expireMs)) + sortable(renewedAt), [key, renewedAt])
      this.#noticed = renewedAt
    }
    this.#prune(3 * renewals.length + 64)
    return renewals.length === noticedAtOnce
  }

  /** Returns the first writes that have expired, as many as fit into a log entry. */
  due(nowMs: number): readonly Slot[] {
    let units = 0
    const first = firstEntries(this.#byDeadline, ['', sortable(Math.floor(nowMs) + 1)], expiredAtOnce)
    return first.filter(([, [key]], at) => (units += key.length) <= nameUnitsAtOnce || at === 0)
  }

  remove(slots: readonly Slot[]): void {
    for (const [slot] of slots) this.#byDeadline.delete(slot)
  }

  /** Scans more writes than arrive, so that memory grows with the number of keys rather than the number of renewals. */
  #prune(count: number): void {
    const { expiringKeys } = this.#state
    if (this.size <= expiringKeys.size) return
    const slots = firstEntries(this.#byDeadline, [this.#prunedTo, '~'], count)
    this.#prunedTo = slots[count - 1]?.[0] ?? ''
    this.remove(slots.filter(([, [, renewedAt]]) => !expiringKeys.has(renewedAt)))
  }
}
