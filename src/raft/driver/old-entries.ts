import type { Clock } from '../../base/clock.ts'
import type { Entry, LogIndex, OldEntries, RaftCore } from '../core/types.ts'
import type { LogStore } from '../ports.ts'
import { damageOf, shortageOf } from '../store-errors.ts'

const readBytesMax = 1_048_576
const retryMs = 250

interface ReaderParts {
  readonly core: RaftCore
  readonly store: LogStore
  readonly clock: Clock
  /** Makes a snapshot replace the damaged entries. */
  readonly onDamage: (reason: string) => void
}

/** Reads entries that the core no longer has in memory. */
export class OldEntryReader {
  readonly #parts: ReaderParts
  #isStopped = false

  constructor(parts: ReaderParts) {
    this.#parts = parts
  }

  /** For the state machine. It needs the entries themselves, so damage is an error, which the next start repairs. */
  read(from: LogIndex): Promise<readonly Entry[]> {
    return this.#retrying(() => this.#read(from), shortageOf)
  }

  /** For a peer. Undefined if it needs a snapshot, which is also the outcome of damage. */
  fetch(from: LogIndex): Promise<OldEntries | undefined> {
    const { store, onDamage } = this.#parts
    const attempt = async (): Promise<OldEntries | undefined> => {
      const entries = await this.#read(from)
      const termBefore = await store.term(from - 1)
      return entries.length > 0 && (termBefore > 0 || from === 1) ? { termBefore, entries } : undefined
    }
    return this.#retrying(attempt, (error) => {
      const damage = damageOf(error)
      if (damage !== undefined) onDamage(damage)
      return damage ?? shortageOf(error)
    })
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Entries that the core still has are left out, because the store may hold others there while a write is in progress. */
  async #read(from: LogIndex): Promise<readonly Entry[]> {
    const { beforeIndex } = this.#parts.core.status()
    const entries = await this.#parts.store.read(from, readBytesMax)
    return entries.filter(({ index }) => index <= beforeIndex)
  }

  /** `excuse` returns undefined for an error that is not transient. */
  async #retrying<T>(attempt: () => Promise<T>, excuse: (error: unknown) => string | undefined): Promise<T> {
    for (;;) {
      try {
        return await attempt()
      } catch (error) {
        if (this.#isStopped || excuse(error) === undefined) throw error
        await new Promise<void>((resolve) => void this.#parts.clock.after(retryMs, resolve))
        if (this.#isStopped) throw error
      }
    }
  }
}
