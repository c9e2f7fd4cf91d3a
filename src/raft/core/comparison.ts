import type { Log } from './log.ts'
import type { LogIndex, Loss, MessageOf, ServerId, Term } from './types.ts'

type Append = MessageOf<'append'>

/**
 * Tracks how far this log is known to match the leader's. Raft assumes that they agree up to the commit index, which is false after disks
 * were restored from old copies. Even the same index and term may then identify two different entries. A follower therefore has the
 * leader resend the follower's last committed entry, and compares every entry from there on.
 */
export class Comparison {
  readonly #log: Log
  #leader: ServerId | undefined
  #term: Term = 0
  #matched: LogIndex | undefined
  /** What `#matched` was when the stream broke. */
  #matchedBefore: LogIndex = 0
  #snapshotIndex: LogIndex | undefined
  /** An entry of the leader, no older than those that it counts as stored here. */
  #leaderEntry: Omit<Loss, 'reason'> | undefined
  /** The ID of the read requests that show whether the leader's log is too short. */
  requestId: number | undefined

  constructor(log: Log) {
    this.#log = log
  }

  /** Undefined until the committed entries are known to be the leader's. */
  get matched(): LogIndex | undefined {
    const { commit } = this.#log
    if (this.#matched === undefined) return commit === 0 ? 0 : undefined
    return Math.max(this.#matched, commit)
  }

  /** The last entry that an append may follow. */
  get anchor(): LogIndex {
    const { commit, beforeIndex } = this.#log
    if (commit === 0) return Number.POSITIVE_INFINITY
    return this.matched ?? Math.max(commit - 1, beforeIndex)
  }

  follow(leader: ServerId, term: Term): void {
    if (leader === this.#leader && term === this.#term) return
    this.#leader = leader
    this.#term = term
    this.#begin(0)
  }

  /** The leader may restart from an old copy of its disk, and win the same term again. */
  peerLost(peer: ServerId): void {
    if (peer === this.#leader) this.#begin(this.#matched ?? this.#matchedBefore)
  }

  /** A leader that still counts acknowledgements from before the stream broke has not restarted. */
  heartbeatCommits(commit: LogIndex): void {
    if (commit > 0 && commit <= this.#matchedBefore) this.reached(this.#matchedBefore)
  }

  /** The sender treats any reply to a snapshot as an acknowledgement, so its heartbeats no longer prove anything. */
  snapshotOffered(): void {
    this.#matchedBefore = 0
  }

  /** A snapshot whose last entry is in this log can only be compared by its term. That has to suffice if the leader has nothing else. */
  snapshotEndsAt(index: LogIndex, term: Term): void {
    const isReplacing = !this.#log.has(index, term)
    if (isReplacing || this.matched !== undefined || index === this.#snapshotIndex) this.reached(index)
    this.#snapshotIndex = index >= this.#log.commit ? index : undefined
  }

  reached(index: LogIndex): void {
    this.#matched = Math.max(index, this.#matched ?? 0)
    this.requestId = undefined
  }

  /** Returns the loss to record if the append shows that the leader lacks a committed entry. */
  check({ prevIndex, prevTerm, entries }: Append): Loss | undefined {
    const log = this.#log
    this.#matchedBefore = 0
    this.#leaderEntry ??= { index: prevIndex, term: prevTerm }
    if (log.contradicts(prevIndex, prevTerm)) return this.contradictedBy(prevIndex, prevTerm)
    const entry = entries.find(({ index, term, data }) => log.contradicts(index, term, data))
    return entry && this.contradictedBy(entry.index, entry.term)
  }

  /** A read index covers everything that was committed before it was requested. */
  checkReadIndex(id: number, index: LogIndex | undefined): Loss | undefined {
    if (id !== this.requestId || index === undefined || index >= this.#log.commit) return undefined
    return this.#loss(`the leader has only committed ${index}`)
  }

  contradictedBy(index: LogIndex, term: Term): Loss {
    this.#leaderEntry ??= { index, term }
    return this.#loss(`entry ${index} of term ${term} in the leader's log contradicts that`)
  }

  #loss(finding: string): Loss {
    const { commit } = this.#log
    const reason = `this server has committed entry ${commit} of term ${this.#log.term(commit)}, but ${finding}`
    return { index: 0, term: 0, ...this.#leaderEntry, reason }
  }

  #begin(matchedBefore: LogIndex): void {
    this.#matchedBefore = matchedBefore
    this.#matched = this.#leaderEntry = this.#snapshotIndex = this.requestId = undefined
  }
}
