import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { Entry, LogIndex, RaftCore, SnapshotMeta } from '../core/types.ts'
import type { StateMachine } from '../ports.ts'
import { Interpreter } from './interpreter.ts'
import type { OldEntryReader } from './old-entries.ts'
import type { Proposals } from './proposals.ts'

/** How long applying may block the event loop. */
const sliceMs = 5
const sliceBytesMax = 1_048_576
/** Size of an entry in the log besides its data. */
const entryOverheadBytes = 64

interface ApplierParts {
  readonly core: RaftCore
  readonly old: OldEntryReader
  readonly machine: StateMachine
  readonly clock: Clock
  readonly proposals: Proposals
}

/** Applies committed entries to the state machine in order, each exactly once, in short slices. */
export class Applier {
  readonly #parts: ApplierParts
  readonly #interpreter: Interpreter
  #bytes = 0
  #newest = 0
  /** Entries read from the store because the core no longer has them in memory. */
  #old: readonly Entry[] = []
  #isReading = false

  constructor(parts: ApplierParts) {
    this.#parts = parts
    this.#interpreter = new Interpreter(parts.machine)
  }

  get applied(): LogIndex {
    return this.#interpreter.index
  }

  /** Metadata for a snapshot of the current state. Undefined while a command or a restore is incomplete. */
  get meta(): SnapshotMeta | undefined {
    return this.#interpreter.meta
  }

  /** A snapshot replaced the state. */
  resetTo(snapshot: SnapshotMeta): void {
    this.#interpreter.resetTo(snapshot)
  }

  /** Size of all entries applied since this process started. */
  get bytes(): number {
    return this.#bytes
  }

  /** How many entries the last slice applied. */
  get newest(): number {
    return this.#newest
  }

  /** Applies one slice. Returns true if the next one can follow immediately. */
  advance(commit: LogIndex): boolean {
    const before = this.applied
    if (before >= commit) return false
    const deadlineMs = this.#parts.clock.nowMs() + sliceMs
    let entries = this.#next()
    while (entries && this.#apply(entries, commit, deadlineMs)) entries = this.#next()
    this.#newest = this.applied - before
    if (this.#newest > 0) this.#parts.machine.flush()
    return entries !== undefined && this.applied < commit
  }

  #next(): readonly Entry[] | undefined {
    const index = this.applied + 1
    const newest = this.#old.at(-1)?.index ?? 0
    if (newest >= index) return this.#old.slice(index - newest - 1)
    // A restarted server would otherwise keep the last batch of its replay for as long as it runs.
    if (newest > 0) this.#old = []
    return this.#parts.core.entries(index, sliceBytesMax)
  }

  /** Returns false at the commit index and at the end of the slice. */
  #apply(entries: readonly Entry[], commit: LogIndex, deadlineMs: number): boolean {
    const { proposals, clock } = this.#parts
    invariant(entries[0]?.index === this.applied + 1, 'entries are applied in order and without gaps')
    for (const entry of entries) {
      this.#bytes += entry.data.length + entryOverheadBytes
      proposals.settle(entry, this.#interpreter.apply(entry))
      if (entry.index >= commit || clock.nowMs() >= deadlineMs) return false
    }
    return true
  }

  get isReading(): boolean {
    return this.#isReading
  }

  /** Reads entries from the store that `advance` needs and the core no longer has. */
  async read(): Promise<void> {
    const index = this.applied + 1
    this.#isReading = true
    this.#old = await this.#parts.old.read(index)
    this.#isReading = false
    // Without the entry, this server would never respond again. After a restart it finds a snapshot, or reports what is missing.
    const isThere = this.#old.length > 0 || this.applied >= index
    invariant(isThere, 'the log keeps entries until they are applied', { index })
  }
}
