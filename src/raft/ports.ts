/**
 * What the driver needs from the outside. The in-memory
 * implementations serve tests, the simulator and `-dev`.
 */
import type {
  Configuration,
  Entry,
  HardState,
  LogIndex,
  Message,
  Persist,
  ServerId,
  SnapshotMeta,
  Term,
} from './core/types.ts'

export type { SnapshotMeta }

/** What a server must know about itself at its next start, even if its log is damaged. */
export interface LogNotes {
  /** The server has never stored everything that a leader had committed. */
  readonly isCatchingUp: boolean
  /** The server is the only voter, so no other server could repair it. */
  readonly isOnlyVoter: boolean
}

export interface StoredLog {
  readonly hard: HardState
  /** Undefined if none were stored, or an older release has used the log since. */
  readonly notes?: LogNotes | undefined
  /** Highest index known to be committed when this was written. The log never ends before it. */
  readonly commit: LogIndex
  /** Lowest index in the store. */
  readonly firstIndex: LogIndex
  readonly lastIndex: LogIndex
  /** Term of the entry before `firstIndex`, which is no longer stored. 0 if there was none. */
  readonly beforeTerm: Term
  /** The two newest configurations in the log, newest first. Without servers if there are none. */
  readonly configuration: Configuration
  readonly previousConfiguration: Configuration
}

/**
 * A call that fails with a shortage may be retried, and one that reads may report damage (`store-errors.ts`). After any other error the
 * process must exit.
 */
export interface LogStore {
  /**
   * Checks every record: its checksum, that indexes are contiguous, and that the log reaches the commit
   * index. Throws an error that says what to do, or keeps what is intact and sets `hard.loss`. May be called again to
   * read the current state.
   */
  open(): Promise<StoredLog>
  /** Writes truncation, entries and commit index atomically and durably, and the hard state no later. One call at a time. */
  persist(batch: Omit<Persist, 'seq' | 'reset' | 'after'> & { readonly notes?: LogNotes }): Promise<void>
  /**
   * Returns contiguous entries from `from` on, up to about `bytesMax` but at least one if
   * there is one. Empty if `from` was compacted.
   */
  read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]>
  /**
   * Returns the term of a stored entry or of the one before
   * `firstIndex`. 0 for index 0 and for compacted entries.
   */
  term(index: LogIndex): Promise<Term>
  /**
   * Removes entries up to `upTo`, which a durable snapshot must cover. May run at the same time as `persist`.
   * If a crash undoes it, the log is only longer than necessary.
   */
  compact(upTo: LogIndex): Promise<void>
  /**
   * Replaces the whole log with an installed snapshot, atomically and durably. The next entry is `index
   * + 1`, and `index` is the new commit index.
   */
  reset(index: LogIndex, term: Term, hard: HardState): Promise<void>
  /**
   * Checks the stored records again, in steps, and yields the bytes read in each. After it or `read` has reported damage,
   * new writes avoid the damaged files, and compacting all entries stored until then removes them.
   */
  verify(): AsyncIterable<number>
  close(): Promise<void>
}

export interface StoredSnapshot extends SnapshotMeta {
  /** Size of the content in bytes, without framing. */
  readonly size: number
}

/** Chunks of at most 256 KiB. They are produced on demand, so a slow consumer slows down the producer. */
export type Chunks = AsyncIterable<Buffer>

/** Snapshots survive a crash completely or not at all. The two newest are kept. */
export interface SnapshotStore {
  /** Returns the newest intact snapshot. Damaged and incomplete ones are moved aside. */
  newest(): Promise<StoredSnapshot | undefined>
  /**
   * Resolves once the snapshot is durable. Rejects without leaving anything
   * behind if `content` fails or the disk is full.
   */
  write(meta: SnapshotMeta, content: Chunks): Promise<StoredSnapshot>
  /** Fails during reading if a checksum is wrong. A snapshot is not removed while it is being read. */
  read(snapshot: SnapshotMeta): Chunks
  /** If the disk is nearly full, removes all snapshots but the newest and returns true. Never rejects. */
  makeRoom(): Promise<boolean>
  /** Durably removes all snapshots. */
  clear(): Promise<void>
}

/** Reliable and in order while a stream lives. Messages in flight are lost when it breaks. Never blocks. */
export interface PeerTransport {
  /** Sends messages to one peer. If it cannot be reached they are dropped, and `onLost` is called later. */
  send(to: ServerId, address: string, messages: readonly Message[]): void
  /** Called once, before anything is sent. */
  start(handlers: {
    readonly onMessages: (from: ServerId, messages: readonly Message[]) => void
    /** A stream to or from this peer broke. */
    readonly onLost: (peer: ServerId) => void
    /**
     * A peer sends a snapshot. The promise resolves when it is installed or turns out not to be needed, and
     * the sender learns the outcome. The handler must read the content to its end, or reject.
     */
    readonly onSnapshot: (from: ServerId, snapshot: IncomingSnapshot) => Promise<void>
  }): void
  /**
   * Sends a snapshot on its own connection at a limited rate, so that it never delays messages. Resolves when
   * the peer has installed it, and rejects if either side gave up.
   */
  sendSnapshot(to: ServerId, address: string, snapshot: IncomingSnapshot): Promise<void>
  close(): Promise<void>
}

export interface IncomingSnapshot {
  readonly snapshot: StoredSnapshot
  readonly content: Chunks
}

/** Must be deterministic: the same entries lead to the same results and the same state on every server. */
export interface StateMachine {
  /** Synchronous. Invalid user input must give a result, not an exception. An exception terminates the process. */
  apply(index: LogIndex, data: Buffer): unknown
  /** Called after each batch of applied entries. This is the moment to wake watchers. */
  flush(): void
  /**
   * Returns the state as of this call, whatever is applied while the chunks are read. Each step must take
   * only a few milliseconds, because it blocks the event loop.
   */
  snapshot(): Iterable<Buffer>
  /**
   * Starts to replace the whole state. Nothing changes until all of the content was read, or if it is
   * damaged. Content from the log must be accepted by all servers or by none, whatever their release. Content
   * from a snapshot concerns only this server.
   */
  restore(origin: 'log' | 'snapshot'): StateRestore
}

export interface StateRestore {
  /** Takes the content in pieces of any length up to 256 KiB. Throws if it is invalid. */
  add(chunk: Buffer): void
  /**
   * Swaps the state in one step and wakes everyone who waits for a change. It is now the state after `index`.
   * No index within the content may be higher: to restore the snapshot of another cluster, the caller of
   * `restoreSnapshot` has to lower them first.
   */
  finish(index: LogIndex): void
}
