/** Events in the Raft group during the last hour, as seen by this server. */
import type { Clock } from '../../base/clock.ts'
import type { RaftServer, RaftStatus, SnapshotStore } from '../../raft/index.ts'
import type { RaftEvent, TimelineEntry } from '../../ports/operator.ts'

const retentionMs = 3_600_000
/** Limits memory in an unstable group. */
const retainedMax = 1_000

interface TimedEvent {
  readonly atMs: number
  readonly event: RaftEvent
}

export class Timeline {
  readonly #clock: Clock
  /** The leader before the first event. */
  #before: TimedEvent | undefined
  #kept: TimedEvent[] = []
  #votedIn = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Oldest first. The first entry is the leader at that time, and may be older than an hour. */
  entries(): TimelineEntry[] {
    this.#forget()
    const nowMs = this.#clock.nowMs()
    const all = this.#before ? [this.#before, ...this.#kept] : this.#kept
    return all.map(({ atMs, event }) => ({ ageMs: nowMs - atMs, event }))
  }

  /** The returned function stops this. */
  follow(raft: RaftServer): () => void {
    let known: RaftStatus | undefined
    const look = (status: RaftStatus): void => {
      const { term, role, leader, configuration } = status
      if (configuration !== known?.configuration)
        this.add({ kind: 'configuration', servers: configuration.servers })
      if (term !== known?.term || role !== known.role || leader !== known.leader) {
        this.add({ kind: 'leadership', term, role, leader })
      }
      known = status
    }
    look(raft.status())
    return raft.onStatus(look)
  }

  /** Called after every write of term and vote to disk. */
  wrote(term: number, votedFor: string | undefined): void {
    if (votedFor === undefined || term === this.#votedIn) return
    this.#votedIn = term
    this.add({ kind: 'vote', term, candidate: votedFor })
  }

  add(event: RaftEvent): void {
    this.#kept.push({ atMs: this.#clock.nowMs(), event })
    this.#forget()
  }

  #forget(): void {
    const sinceMs = this.#clock.nowMs() - retentionMs
    const first = this.#kept.findIndex(
      ({ atMs }, at) => atMs >= sinceMs && this.#kept.length - at <= retainedMax,
    )
    const forgotten = this.#kept.splice(0, first === -1 ? this.#kept.length : first)
    this.#before = forgotten.findLast(({ event }) => event.kind === 'leadership') ?? this.#before
  }
}

/** Wraps a snapshot store so that every new snapshot is recorded as an event. */
export function watchedSnapshots(snapshots: SnapshotStore, timeline: Timeline): SnapshotStore {
  return {
    newest: () => snapshots.newest(),
    read: (snapshot) => snapshots.read(snapshot),
    makeRoom: () => snapshots.makeRoom(),
    clear: () => snapshots.clear(),
    async write(meta, content) {
      const stored = await snapshots.write(meta, content)
      timeline.add({ kind: 'snapshot', index: stored.index, bytes: stored.size })
      return stored
    },
  }
}
