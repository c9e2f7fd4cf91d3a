import type { EndLockDelaysCommand } from '../commands/command.ts'
import type { LockDelay } from '../records.ts'
import type { StateHash } from '../state-hash.ts'
import { lockDelaysTopic } from '../topics.ts'
import { lockDelayBytes } from '../usage/footprint.ts'
import { OrderedMap } from './ordered-map.ts'
import type { Scopes } from './scopes.ts'

interface Parts {
  readonly scopes: Scopes
  readonly hash: StateHash
}

export const delayMsMax = 60_000

/**
 * The keys that cannot be locked yet, because the session that held them has ended. The state has no clock: the leader writes a log entry
 * when a delay is over.
 */
export class LockDelays {
  readonly #parts: Parts
  #byKey = new OrderedMap<LockDelay>()
  #bytes = 0

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Takes over the content of another table at no cost. Later changes are independent. */
  branchFrom(other: LockDelays): void {
    this.#byKey = other.#byKey.clone()
    this.#bytes = other.#bytes
  }

  get bytes(): number {
    return this.#bytes
  }

  restore(delay: LockDelay): void {
    if (this.#byKey.set(delay.key, delay)) this.#bytes += lockDelayBytes(delay.key)
  }

  /** Sorted by key. */
  all(): readonly LockDelay[] {
    return this.#byKey.valuesArray()
  }

  /** By key. It costs nothing, and later changes leave it alone. */
  copy(): OrderedMap<LockDelay> {
    return this.#byKey.clone()
  }

  /** Whether the key cannot be locked yet. */
  has(key: string): boolean {
    return this.#byKey.size > 0 && this.#byKey.has(key)
  }

  /** Called for the keys that a session held when it ended at this index. */
  begin(keys: readonly string[], wantedMs: number, index: number): void {
    const delayMs = Math.min(wantedMs, delayMsMax)
    if (delayMs <= 0 || keys.length === 0) return
    for (const key of keys) this.restore({ key, delayMs, since: index })
    this.#parts.scopes.move(lockDelaysTopic, index)
  }

  end({ delays }: EndLockDelaysCommand, index: number): void {
    for (const { key, since } of delays) {
      if (this.#byKey.get(key)?.since !== since) continue
      this.#byKey.delete(key)
      this.#bytes -= lockDelayBytes(key)
      this.#parts.hash.text(key)
      this.#parts.scopes.move(lockDelaysTopic, index)
    }
  }
}
