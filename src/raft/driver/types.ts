import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type {
  Configuration,
  CoreSettings,
  CoreStatus,
  LogIndex,
  Replica,
  ServerId,
  Term,
} from '../core/types.ts'
import type { Chunks, LogStore, PeerTransport, SnapshotStore, StateMachine } from '../ports.ts'
import type { Recording } from './recorder.ts'

export interface RaftParts {
  readonly store: LogStore
  readonly snapshots: SnapshotStore
  readonly transport: PeerTransport
  readonly machine: StateMachine
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  /** True while the owner knows of a reason why the state must not serve reads. */
  readonly isStateWithheld?: () => boolean
  /** Called in the turn in which this server finds that it has diverged, and stops serving reads. */
  readonly onDiverged?: () => void
  /** Resolves once a permanent copy of the log and the snapshots is durable. */
  readonly keepFiles: (reason: string) => Promise<void>
  /**
   * A sync failed or an invariant was violated, and the process must exit. After `raft.diverged`, it is enough to stop this server and
   * start one with an empty state. Called at most once. If the core violated an invariant, `recording` contains the inputs that led to
   * it.
   */
  readonly onFatal: (error: Error, recording?: Recording) => void
}

export interface SnapshotSettings {
  /** A snapshot is due when the log has grown by the size of the last one, but at least by this much. */
  readonly everyBytesMin: number
  /** Size of the content chunks, at most 256 KiB. Each is handled without a pause. */
  readonly chunkBytes: number
  /** Time to wait after a snapshot could not be written or sent. */
  readonly retryMs: number
  /** Time between two verifications of the stored files. */
  readonly verifyEveryMs: number
}

export interface RaftSettings {
  readonly id: ServerId
  /** Scales all timings (`performance.raft_multiplier`). 1 by default. */
  readonly multiplier: number
  /**
   * Replaces the configuration in the log after a majority was lost permanently. It is not stored, so it must be written to the
   * log as well.
   */
  readonly configuration?: Configuration
  /** The memory of the host or container. Below 1 GiB, less of the log is kept in memory. */
  readonly hostBytes?: number
  /** Overrides for tests and the simulator. */
  readonly core?: Partial<CoreSettings>
  readonly snapshots?: Partial<SnapshotSettings>
}

export interface RaftStatus extends CoreStatus {
  readonly applied: LogIndex
  /**
   * The age of the state: milliseconds since it last contained all that a leader had committed. It also grows on a server that hears from
   * the leader but cannot keep up, and on a leader that no majority confirms. 0 on a healthy leader, undefined if the state has not been
   * current since startup.
   */
  readonly sinceLeaderMs: number | undefined
  /** `host:port` of the leader, if there is one. */
  readonly leaderAddress: string | undefined
}

/** What can be wrong with this server. */
export type ConditionCode =
  | 'disk-slow'
  | 'disk-stalled'
  | 'disk-full'
  | 'out-of-files'
  /** This server leads, but too few others store its entries. */
  | 'majority-stalled'
  /** Its files were damaged at the start, and it waits for a leader to replace them. */
  | 'repairing'
  /** Its files are damaged, but its state is intact and is about to replace them. */
  | 'damaged'
  /** Its history or state differs from the cluster's. It has stopped, and sets its files aside. */
  | 'diverged'

/** A running member of a Raft group. */
export interface RaftServer {
  /**
   * Resolves with the result of `StateMachine.apply` once the command is applied here. Rejects
   * with `raft.not-leader`, `raft.overloaded` or `raft.cannot-write` if the command never takes effect, so that
   * it is safe to retry, or with `raft.outcome-unknown`.
   */
  propose(data: Buffer): Promise<{ readonly index: LogIndex; readonly result: unknown }>
  /**
   * Resolves when the local state includes everything acknowledged before this call (thesis 6.4). Concurrent
   * calls share rounds. Rejects with `raft.no-leader` after `timeoutMs`.
   */
  readBarrier(timeoutMs: number): Promise<void>
  /**
   * Resolves when this index is applied here. Rejects with `raft.no-leader` after `timeoutMs`. If another server has
   * reported that it applied this index, `term` is the term that it was in, and saves waiting for the leader to announce
   * its commit index.
   */
  waitApplied(index: LogIndex, timeoutMs: number, term?: Term): Promise<void>
  status(): RaftStatus
  /**
   * False while this server has no state yet, or less than it once knew to be committed; it must then serve no stale reads. Also false
   * while the state is withheld, or after the server has diverged. Cheap enough for every request.
   */
  isCaughtUp(): boolean
  /** Empty on a healthy server. Cheap enough for every request. */
  conditions(): readonly Condition<ConditionCode>[]
  /** Why no leader can be expected soon, if this server's disk is the cause or part of it. */
  whyNoLeader(): string | undefined
  /** Leader only: the other servers. Empty on other servers. */
  replicas(): ReadonlyMap<ServerId, Replica>
  /** True if the log is not empty or was damaged, or this server has ever voted. `bootstrap` then does nothing. */
  hasState(): boolean
  /**
   * Writes the first configuration, with the same bytes on every
   * server. Returns false if there is state already.
   */
  bootstrap(configuration: Configuration): Promise<boolean>
  /** Leader only: adds, removes or changes one server. Rejects like `propose`. */
  changeConfiguration(next: Configuration): Promise<void>
  /**
   * Leader only: resolves when another server leads, which is `to` if given. Meanwhile, proposals are rejected with `raft.not-leader`.
   * Rejects with `raft.not-leader` or `raft.transfer-failed`, in which case this server may still lead.
   */
  transferLeadership(to?: ServerId): Promise<void>
  /**
   * Leader only: replaces the state on all servers with `content`, which `StateMachine.snapshot` of any
   * cluster produced. This happens at one index on all servers, or on none. The cluster keeps its members and
   * serves requests meanwhile, but everything written before that index is lost. Only one restore runs at a
   * time. Resolves with the index once applied here. Rejects like `propose`, with `raft.restore-refused` if
   * the content is invalid, or with the error of `content`.
   */
  restoreSnapshot(content: Chunks): Promise<LogIndex>
  /**
   * Calls the listener on every change of role, term, leader or
   * configuration, when a leader becomes `ready`, when the server has caught up, and when a condition begins or ends.
   */
  onStatus(listener: (status: RaftStatus) => void): () => void
  /** Discards a wrong state, in the same way as when the server's log contradicts the leader's. */
  discardState(reason: string): void
  stop(): Promise<void>
}
