/**
 * Types of the Raft core. They follow the paper (Ongaro and Ousterhout, "In Search of an Understandable
 * Consensus Algorithm", extended version) and Ongaro's thesis (pre-vote, read index, membership changes).
 */
import type { Random } from '../../base/random.ts'

export type ServerId = string
/** Terms and indexes are safe integers. 0 means "none yet". */
export type Term = number
export type LogIndex = number

export const EntryType = {
  noop: 0,
  command: 1,
  configuration: 2,
  /** First or middle part of a command too large for one entry. The next entry continues it. */
  part: 3,
  /** One step of replacing the whole state with a snapshot supplied by a user. */
  restore: 4,
} as const
export type EntryType = (typeof EntryType)[keyof typeof EntryType]

export interface Entry {
  readonly index: LogIndex
  readonly term: Term
  readonly type: EntryType
  readonly data: Buffer
}

export interface Server {
  readonly id: ServerId
  /** `host:port` of its Raft listener. It may change while the ID stays the same. */
  readonly address: string
  readonly voter: boolean
}

/** Takes effect as soon as it is in the log, committed or not (thesis 4.1). */
export interface Configuration {
  readonly servers: readonly Server[]
}

/** Describes a snapshot: the state after `index`, and the members of the group at that point. */
export interface SnapshotMeta {
  readonly index: LogIndex
  readonly term: Term
  readonly configuration: Configuration
  /** Index of the entry that holds the configuration. */
  readonly configurationIndex: LogIndex
}

/**
 * What must survive a crash besides the log. It is durable no later than the entries of its batch.
 */
export interface HardState {
  readonly term: Term
  readonly votedFor: ServerId | undefined
  /** Set from the moment this server loses entries to corruption until a leader has replaced them. */
  readonly loss?: Loss
}

/** An upper bound for the lost log's last entry. If the end is unknown, this is the largest possible index in the server's term. */
export interface Loss {
  readonly index: LogIndex
  readonly term: Term
  /** Names the damaged file. */
  readonly reason: string
}

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader'

export type Message =
  | {
      readonly kind: 'append'
      readonly term: Term
      readonly prevIndex: LogIndex
      readonly prevTerm: Term
      readonly commit: LogIndex
      readonly entries: readonly Entry[]
    }
  | {
      /**
       * If `ok`, the log is durable up to `matchIndex`. Otherwise `matchIndex` is the refused `prevIndex`,
       * and `hintIndex` is the follower's commit index: the logs agree at least up to there.
       */
      readonly kind: 'append-reply'
      readonly term: Term
      readonly ok: boolean
      readonly matchIndex: LogIndex
      readonly hintIndex: LogIndex
    }
  /**
   * `round` numbers the heartbeats and is echoed in the reply, which confirms reads. Round 0 only carries a
   * commit index and is not answered.
   */
  | {
      readonly kind: 'heartbeat'
      readonly term: Term
      /** No higher than what the receiver has acknowledged. */
      readonly commit: LogIndex
      readonly round: number
      /** It travels in a separate field of the frame. A heartbeat without it says nothing about freshness. */
      readonly report?: CommitReport
    }
  | { readonly kind: 'heartbeat-reply'; readonly term: Term; readonly round: number }
  | {
      readonly kind: 'vote'
      readonly term: Term
      readonly lastIndex: LogIndex
      readonly lastTerm: Term
      /** Set for a pre-vote, which changes no term. */
      readonly pre: boolean
      /** Set after `timeout-now`: the leader itself started this election. */
      readonly transfer: boolean
    }
  | { readonly kind: 'vote-reply'; readonly term: Term; readonly pre: boolean; readonly granted: boolean }
  | { readonly kind: 'timeout-now'; readonly term: Term }
  /** The leader's entries do not seem to arrive, so the receiver should try to lead without them. From format level 5. */
  | { readonly kind: 'take-over'; readonly term: Term }
  /** A follower asks for a linearizable read index. Ids are never reused, not even for a retry. */
  | { readonly kind: 'read-index'; readonly term: Term; readonly id: number }
  | {
      readonly kind: 'read-index-reply'
      readonly term: Term
      readonly id: number
      /** Undefined if the server is not the leader. */
      readonly index: LogIndex | undefined
    }

/** The leader's full commit index, from which a follower learns the age of its state. It commits nothing. */
export interface CommitReport {
  readonly commit: LogIndex
  /** How long the leader has gone without confirmation by a majority. 0 while it is healthy. */
  readonly ageMs: number
  /** The last round that the receiver has answered. 0 makes the report void. */
  readonly answered: number
  /** The time from the arrival of that answer until this report was sent. */
  readonly sinceAnswerMs: number
}

/** At this time, by the clock of this server, the cluster had committed nothing after `commit`. */
export interface Freshness {
  readonly commit: LogIndex
  readonly atMs: number
}

export type MessageOf<Kind extends Message['kind']> = Extract<Message, { kind: Kind }>

export interface Envelope {
  readonly to: ServerId
  readonly message: Message
}

/**
 * One atomic, synced write. The messages in `after` may leave only when it is
 * durable: acknowledgements, votes and vote requests.
 */
export interface Persist {
  /** Strictly increasing. The driver reports completed writes in order with `persisted(seq)`. */
  readonly seq: number
  readonly hard: HardState
  /**
   * Set if an installed snapshot, which ends here, replaces the whole log. Do this before everything else.
   */
  readonly reset: { readonly index: LogIndex; readonly term: Term } | undefined
  /** Remove the entries from here on before writing `entries`. */
  readonly truncateFrom: LogIndex | undefined
  readonly entries: readonly Entry[]
  /**
   * Highest known commit index. It is stored with the batch, and a log that
   * ends before it is refused at the next start.
   */
  readonly commit: LogIndex
  readonly after: readonly Envelope[]
}

export interface ReadIndexAnswer {
  readonly token: number
  /** Undefined if no leader could confirm the read. The caller may retry with a new token. */
  readonly index: LogIndex | undefined
}

/** What the driver must do next. Lists may be empty but are never undefined. */
export interface Effects {
  /** Send immediately, without waiting for the disk: appends, heartbeats, pre-votes. */
  readonly send: readonly Envelope[]
  /** Present only while no earlier write is in progress. */
  readonly persist: Persist | undefined
  /** Entries up to here may be applied. The driver reads them with `entries`, or from the store. */
  readonly commit: LogIndex
  readonly reads: readonly ReadIndexAnswer[]
  /**
   * Entries that a slow peer needs and that have left memory. Read them
   * from the store and pass them to `fetched`.
   */
  readonly fetch: readonly Fetch[]
  /**
   * These peers need entries that are no longer in the log. Send each the
   * newest snapshot, then call `snapshotSent`.
   */
  readonly snapshots: readonly ServerId[]
  /** Other servers do not know the newest commit index. Call `announceCommit`, unless an append will carry it soon. */
  readonly isUnannounced: boolean
}

export interface Fetch {
  readonly peer: ServerId
  readonly from: LogIndex
}

/** Entries read from the store because they had left memory. Contiguous, and at least one. */
export interface OldEntries {
  /** Term of the entry before the first one. */
  readonly termBefore: Term
  readonly entries: readonly Entry[]
}

export interface CoreStatus {
  readonly id: ServerId
  readonly role: Role
  readonly term: Term
  readonly leader: ServerId | undefined
  readonly commit: LogIndex
  /** Its index exceeds `commit` while this server lacks entries. Undefined until a leader has reported it. */
  readonly freshness: Freshness | undefined
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  /**
   * Entries up to here have left memory, so they are committed and durable. After it, the store may still
   * hold entries that were truncated.
   */
  readonly beforeIndex: LogIndex
  /** The store has the log up to here. */
  readonly durable: LogIndex
  readonly configuration: Configuration
  /** Leader only: true once an entry of its own term is committed. */
  readonly ready: boolean
  /** Milliseconds since the last message from a leader. 0 on the leader, undefined if there was none. */
  readonly sinceLeaderMs: number | undefined
  /**
   * Leader only: the server that leadership is being transferred to.
   * Undefined again if the transfer times out.
   */
  readonly transferee: ServerId | undefined
  /** Set while this server is under repair. */
  readonly loss: Loss | undefined
  /** Set once the leader turns out to lack committed entries of this log. The driver must then stop using the core. */
  readonly divergence: Loss | undefined
  /** Leader only: nothing has been committed for so long that the leader asks others to take over. */
  readonly isGivingWay: boolean
}

/** The leader's view of another server. */
export interface Replica {
  /** Milliseconds since the first heartbeat after its last answer, so the pauses between heartbeats do not count. */
  readonly silentMs: number
  /** It has stored its log up to here. */
  readonly lastIndex: LogIndex
  /** 0 if the entry has left the leader's memory. */
  readonly lastTerm: Term
  /** Set if it lacks entries, and has stored none of them for two of the longest election timeouts. */
  readonly isStalled?: true
}

export interface CoreSettings {
  readonly heartbeatMs: number
  /** Election timeouts are drawn from [min, max). */
  readonly electionMinMs: number
  readonly electionMaxMs: number
  /** Upper limit of the random delay before a pre-vote when the connection to the leader breaks. */
  readonly earlyElectionMaxMs: number
  readonly appendBytesMax: number
  readonly appendEntriesMax: number
  /** Larger commands are split into entries of this size. */
  readonly entryBytesMax: number
  /** Number of unanswered appends per peer. */
  readonly inFlightMax: number
  /** Commands are refused while more bytes than this are uncommitted. */
  readonly uncommittedBytesMax: number
  /**
   * Number of entries kept in memory. Older ones, once committed, are
   * read from the store when a peer needs them.
   */
  readonly memoryEntriesMax: number
  readonly memoryBytesMax: number
}

export interface CoreStart {
  readonly id: ServerId
  readonly hard: HardState
  /**
   * The configuration in force: the newest in the log, else the
   * bootstrap configuration. Empty if there is none.
   */
  readonly configuration: Configuration
  /** The configuration before that, in case the newest is rolled back. */
  readonly previousConfiguration: Configuration
  /** Index and term of the entry just before `tail`. Both are 0 for an empty log. */
  readonly beforeIndex: LogIndex
  readonly beforeTerm: Term
  /** The newest entries of the log, contiguous. Must include every entry after `commit`, and should include that one. */
  readonly tail: readonly Entry[]
  /** The commit index recorded in the store. The real one may be higher. */
  readonly commit: LogIndex
  readonly settings: CoreSettings
  readonly random: Random
}

export type ProposeOutcome =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | {
      readonly ok: false
      readonly why:
        | 'not-leader'
        | 'overloaded'
        | 'transferring'
        /** An earlier change, or the first entry of the term, is not committed yet. Retry soon. */
        | 'configuration-pending'
        /** Not a valid configuration, no voters, or more than one server differs from the current one. */
        | 'configuration-invalid'
    }

/**
 * The Raft protocol as a function of its inputs, without clock, disk, sockets or promises. Inputs arrive through the
 * methods, and `takeEffects` returns what the driver has to do about them. DESIGN.md shows the driver's main loop.
 */
export interface RaftCore {
  /** Takes monotonic milliseconds. Calls may come late, but time must not run backwards. */
  tick(nowMs: number): void
  /** Until when ticks may be skipped if no input arrives. Undefined while something is pending. */
  idleUntilMs(): number | undefined
  /** Advances time without firing any timeout. While ticks are skipped, call this before every other input. */
  wake(nowMs: number): void
  /** When a tick would start an election. Undefined if none is ahead. */
  electionTimeoutAtMs(): number | undefined
  step(from: ServerId, message: Message): void
  propose(type: EntryType, data: Buffer): ProposeOutcome
  /**
   * Leader only: brings a voter up to date, then tells it to campaign (thesis 3.10). Without `to`, the most
   * up-to-date voter is chosen. Proposals are refused until the transfer ends, for one election timeout at
   * most. Returns false if there is no such voter.
   */
  transferLeadership(to?: ServerId): boolean
  /** The result appears in `Effects.reads`. The caller chooses tokens and never reuses one. */
  readIndex(token: number): void
  persisted(seq: number): void
  /** Leader only: announces the commit index without waiting for the next append. */
  announceCommit(): void
  /** A server reported outside of Raft's messages, in this term, that it has applied the entry at this index. */
  committed(index: LogIndex, term: Term): void
  /** Answers `Effects.fetch`. `old` is undefined if the store no longer has the entry. */
  fetched(fetch: Fetch, old: OldEntries | undefined): void
  /**
   * Reports that the peer installed a snapshot ending at `end`, or that
   * it could not be sent if `end` is undefined.
   */
  snapshotSent(peer: ServerId, end: LogIndex | undefined): void
  /** Call this before a snapshot is received. False if it contradicts committed entries, and must be rejected. */
  admits(snapshot: SnapshotMeta, from: ServerId): boolean
  /**
   * Call this when a received snapshot is durable. If it returns true, the snapshot replaces
   * the log, and the driver must replace the state in the same turn of the event loop. If it
   * returns false, the log already leads there. Also call it for a snapshot that is declined.
   */
  install(snapshot: SnapshotMeta, from?: ServerId): boolean
  /**
   * The connection to this peer broke. Replication to it starts again, and if
   * it was the leader, an election starts early.
   */
  peerLost(peer: ServerId): void
  /**
   * Returns committed entries from `from` on, up to about `bytesMax` but at least one if there is one.
   * Undefined if they have left memory.
   */
  entries(from: LogIndex, bytesMax: number): readonly Entry[] | undefined
  takeEffects(): Effects
  status(): CoreStatus
  /** Leader only: the other servers. Empty on other servers. */
  replicas(): ReadonlyMap<ServerId, Replica>
}
