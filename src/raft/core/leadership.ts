import { invariant } from '../../base/invariant.ts'
import { Timestamps } from './freshness.ts'
import type { Parts } from './parts.ts'
import { sizeOf } from './log.ts'
import { Progress } from './progress.ts'
import { reachedByMajority } from './quorum.ts'
import { ReadRounds } from './read-index.ts'
import { Stall } from './stall.ts'
import { currentHeartbeats, quietHeartbeats } from './time.ts'
import type {
  CommitReport,
  Entry,
  Fetch,
  Freshness,
  LogIndex,
  MessageOf,
  OldEntries,
  Replica,
  ServerId,
  Term,
} from './types.ts'

interface Transfer {
  readonly to: ServerId
  /** When to give up, in awake time. */
  readonly deadlineMs: number
  /** When to start asking the transferee to take over without the entries that it lacks. */
  readonly takeOverMs: number
  /** The transferee has the whole log and was told to campaign. */
  isTimeoutNowSent: boolean
}

/** The leader's state for one term, discarded when the term or the leadership ends. */
export class Leadership {
  readonly term: Term
  readonly #parts: Parts
  /** Index of the first entry of this term. */
  readonly #firstIndex: LogIndex
  readonly #peers = new Map<ServerId, Progress>()
  readonly #reads = new ReadRounds()
  /** When each round was sent. */
  readonly #sentRounds = new Timestamps()
  /** No other server had been elected by this time. A reply may arrive late, so this is when its heartbeat was sent. */
  #confirmedAtMs: number
  #heartbeatDueMs = 0
  #transfer: Transfer | undefined
  #isUnannounced = false
  /** Set while a quorum is silent: when this leader steps down unless the quorum replies, in awake time. */
  #stepDownMs: number | undefined
  /** Detects a stalled commit index. */
  readonly #stall = new Stall()
  /** How often a voter was asked to take over during this stall, and when the next request is due, in awake time. */
  #asked = { count: 0, nextMs: 0 }

  constructor(parts: Parts, term: Term) {
    this.#parts = parts
    this.term = term
    this.#firstIndex = parts.log.lastIndex + 1
    this.#confirmedAtMs = parts.time.nowMs
    this.#addPeers(this.#firstIndex)
  }

  /** True once an entry of this term is committed. Before that, the commit index may be out of date. */
  get isReady(): boolean {
    return this.#parts.log.commit >= this.#firstIndex
  }

  get freshness(): Freshness | undefined {
    return this.isReady ? { commit: this.#parts.log.commit, atMs: this.#confirmedAtMs } : undefined
  }

  /** True if peers have not been sent the newest commit index. The next append or `announceCommit` sends it. */
  get isUnannounced(): boolean {
    return this.#isUnannounced
  }

  /** True once a configuration without this server as a voter is committed. It then has to step down. */
  get isOver(): boolean {
    const { id, log, membership } = this.#parts
    return !membership.voters.includes(id) && log.commit >= membership.index
  }

  /** True while entries have waited for so long that another server should lead, if one can. */
  get isGivingWay(): boolean {
    return this.#asked.count > 0
  }

  /** The time of the next heartbeat, if everything is committed and a quorum answers. */
  get idleUntilMs(): number | undefined {
    const { log, settings } = this.#parts
    if (this.#transfer !== undefined || log.commit < log.lastIndex) return undefined
    return this.#quorumSilentMs < quietHeartbeats * settings.heartbeatMs ? this.#heartbeatDueMs : undefined
  }

  get #quorumSilentMs(): number {
    const { nowMs } = this.#parts.time
    return nowMs - this.#reached((progress) => progress.lastContactAtMs, nowMs)
  }

  get replicas(): ReadonlyMap<ServerId, Replica> {
    const { log, settings, time } = this.#parts
    return new Map(
      Array.from(this.#peers, ([id, progress]): [ServerId, Replica] => [
        id,
        {
          silentMs: progress.silentMs(time.nowMs),
          lastIndex: progress.match,
          lastTerm: log.term(progress.match) ?? 0,
          ...(progress.stall.lastedMs >= 2 * settings.electionMaxMs && { isStalled: true }),
        },
      ]),
    )
  }

  /**
   * Called after a new configuration was appended. Servers that it removes
   * still receive it before they are forgotten.
   */
  followMembership(): void {
    this.#addPeers(this.#parts.membership.index)
    // A read may have been waiting only for a server that was removed.
    this.#confirmReads()
  }

  /** Returns false if a quorum has been silent for so long that another leader may exist. */
  tick(): boolean {
    const { settings, time } = this.#parts
    if (time.nowMs >= this.#heartbeatDueMs) this.#sendHeartbeats()
    if (this.#transfer && time.awakeMs >= this.#transfer.deadlineMs) this.#transfer = undefined
    this.#watchStalls()
    const silentMs = this.#quorumSilentMs
    if (silentMs < settings.electionMaxMs) {
      this.#stepDownMs = undefined
      return true
    }
    // After a stall of this process, answers may have arrived but not been read. The
    // answers to the heartbeat just sent decide.
    this.#stepDownMs ??= time.awakeMs + 2 * settings.heartbeatMs
    return time.awakeMs < this.#stepDownMs
  }

  onAppendReply(from: ServerId, reply: MessageOf<'append-reply'>): void {
    const { log, time } = this.#parts
    const progress = this.#peers.get(from)
    if (progress === undefined || reply.matchIndex > log.lastIndex) return
    progress.recordContact(time.nowMs)
    if (reply.ok) {
      progress.accepted(reply.matchIndex)
      this.advanceCommit()
    } else {
      progress.refused(reply.matchIndex, reply.hintIndex)
    }
  }

  onHeartbeatReply(from: ServerId, round: number): void {
    const progress = this.#peers.get(from)
    if (progress === undefined || round > this.#reads.number) return
    progress.heartbeatAnswered(round, this.#parts.time.nowMs)
    this.#confirmReads()
  }

  /** `from` is undefined if this server itself wants to read. */
  read(from: ServerId | undefined, id: number): void {
    if (from === undefined || !this.isReady || !this.#isQuorumWith(from)) return this.#reads.add({ from, id })
    // The request proves that its sender still followed this term after the read began. With the leader that
    // is a quorum, so no heartbeat round is needed.
    const { log, outbox } = this.#parts
    outbox.send(from, { kind: 'read-index-reply', term: this.term, id, index: log.commit })
  }

  peerLost(peer: ServerId): void {
    this.#peers.get(peer)?.lost()
    // Reads may be waiting for this peer alone, so ask the others immediately.
    this.#heartbeatDueMs = 0
  }

  fetched({ peer, from }: Fetch, old: OldEntries | undefined): void {
    const progress = this.#peers.get(peer)
    if (progress?.fetching !== from) return
    progress.fetching = undefined
    // The peer may have moved on meanwhile. Then the next flush sends what it needs now.
    if (progress.next !== from || !progress.canSend) return
    if (old === undefined) {
      progress.requireSnapshot()
      this.#parts.outbox.sendSnapshot(peer)
    } else {
      progress.setPrevious({ index: from - 1, term: old.termBefore })
      this.#sendAppend(peer, progress, old.entries)
    }
  }

  snapshotSent(peer: ServerId, end: LogIndex | undefined): void {
    const progress = this.#peers.get(peer)
    if (!progress?.needsSnapshot) return
    if (end !== undefined) progress.accepted(end)
    // The snapshot did not arrive, or ends before the entries that
    // the peer lacks. A newer one may exist by now.
    if (progress.needsSnapshot) progress.restart(this.#parts.log.lastIndex)
  }

  /**
   * Counts replicas only for entries of this term. Older entries are
   * committed along with them (§5.4.2, figure 8).
   */
  advanceCommit(): void {
    const { log } = this.#parts
    const stored = this.#reached((progress) => progress.match, log.durable)
    if (stored >= this.#firstIndex && stored > log.commit) log.commitTo(stored)
  }

  get transferee(): ServerId | undefined {
    return this.#transfer?.to
  }

  startTransfer(to = this.#mostUpToDateVoter()): boolean {
    const { membership, settings, time } = this.#parts
    if (to === undefined || !this.#peers.has(to) || !membership.voters.includes(to)) return false
    const [takeOverMs, deadlineMs] = [
      time.awakeMs + settings.electionMinMs,
      time.awakeMs + settings.electionMaxMs,
    ]
    this.#transfer = { to, deadlineMs, takeOverMs, isTimeoutNowSent: false }
    return true
  }

  /** Sends each peer what it lacks. Called once per `takeEffects`. */
  flush(): void {
    const { log, membership } = this.#parts
    this.#isUnannounced = false
    for (const [peer, progress] of this.#peers) {
      // A removed server learns of its removal only when that is committed. If this leader fails before, the
      // others need the vote of the removed server, and its log must not be ahead of theirs.
      if (!membership.includes(peer) && log.commit < membership.index) continue
      while (progress.canSend && progress.next <= log.lastIndex) this.#sendNext(peer, progress)
      if (!this.#knowsCommit(progress)) this.#isUnannounced = true
      if (membership.includes(peer)) continue
      this.#announceTo(peer, progress)
      this.#peers.delete(peer)
    }
    // A leader that is stepping down sends no further append, so announce the commit index now.
    if (this.isOver) this.announceCommit()
    this.#continueTransfer()
    if (this.isReady && this.#reads.begin(log.commit)) {
      this.#sentRounds.add(this.#reads.number, this.#parts.time.nowMs)
      this.#heartbeatQuorum()
      this.#confirmReads()
    }
  }

  announceCommit(): void {
    for (const [peer, progress] of this.#peers) this.#announceTo(peer, progress)
    this.#isUnannounced = false
  }

  #announceTo(peer: ServerId, progress: Progress): void {
    if (!this.#knowsCommit(progress)) this.#heartbeat(peer, progress, 0)
  }

  #knowsCommit({ match, sentCommit }: Progress): boolean {
    return Math.min(match, this.#parts.log.commit) <= sentCommit
  }

  /** Lets the most up-to-date voter campaign immediately, so that nobody has to wait for an election timeout. */
  nominateSuccessor(): void {
    const successor = this.#mostUpToDateVoter()
    if (successor !== undefined) this.#parts.outbox.send(successor, { kind: 'timeout-now', term: this.term })
  }

  /** Fails the waiting reads of this server. Followers notice the end of the term and fail their own. */
  end(): void {
    for (const { from, id } of this.#reads.drain()) {
      if (from === undefined) this.#parts.outbox.answerRead(id, undefined)
    }
  }

  /**
   * Heartbeats may get through where entries do not, for example if large packets are dropped. This server remains leader until another
   * one campaigns, so reads continue if none can.
   */
  #watchStalls(): void {
    const { log, settings, time } = this.#parts
    for (const { stall, match } of this.#peers.values()) stall.update(match, log.lastIndex, time.awakeMs)
    this.#stall.update(log.commit, log.lastIndex, time.awakeMs)
    if (this.#stall.lastedMs < 4 * settings.electionMaxMs) this.#asked.count = 0
    else if (time.awakeMs >= this.#asked.nextMs) this.#askToTakeOver()
  }

  /** Asks the voters in turn. Each term starts with a different voter, or two servers could keep asking each other. */
  #askToTakeOver(): void {
    const { id, membership, outbox, settings, time } = this.#parts
    const others = membership.voters.filter((voter) => voter !== id)
    const peer = others[(this.term + this.#asked.count) % others.length]
    if (peer === undefined) return
    this.#asked = { count: this.#asked.count + 1, nextMs: time.awakeMs + settings.electionMinMs }
    outbox.send(peer, { kind: 'take-over', term: this.term })
  }

  #mostUpToDateVoter(): ServerId | undefined {
    const { voters } = this.#parts.membership
    const candidates = [...this.#peers].filter(([peer]) => voters.includes(peer))
    // On an idle cluster a dead voter has as many entries as the
    // others, so prefer the one that answered last.
    return candidates.sort(
      ([, a], [, b]) => b.match - a.match || b.lastContactAtMs - a.lastContactAtMs,
    )[0]?.[0]
  }

  /** Tells the transferee to campaign once it has the whole log. The others would not vote for a shorter log. */
  #continueTransfer(): void {
    const transfer = this.#transfer
    if (transfer === undefined || transfer.isTimeoutNowSent) return
    const { log, outbox } = this.#parts
    if (this.#peers.get(transfer.to)?.match !== log.lastIndex) return
    transfer.isTimeoutNowSent = true
    outbox.send(transfer.to, { kind: 'timeout-now', term: this.term })
  }

  #addPeers(next: LogIndex): void {
    const { id, settings, membership, time } = this.#parts
    for (const { id: peer } of membership.configuration.servers) {
      if (peer === id || this.#peers.has(peer)) continue
      this.#peers.set(peer, new Progress(next, time.nowMs, settings))
    }
  }

  #isQuorumWith(peer: ServerId): boolean {
    const { id, membership } = this.#parts
    const { voters } = membership
    return voters.length <= 3 && voters.includes(id) && voters.includes(peer)
  }

  #reached(valueOf: (progress: Progress) => number, own: number): number {
    const { id, membership } = this.#parts
    return reachedByMajority(membership.voters, (voter) =>
      voter === id ? own : valueOf(this.#peers.get(voter) as Progress),
    )
  }

  #sendHeartbeats(): void {
    const { outbox, settings, time } = this.#parts
    this.#heartbeatDueMs = time.nowMs + settings.heartbeatMs
    const round = this.#reads.next()
    this.#sentRounds.add(round, time.nowMs)
    // The only voter needs no answer.
    this.#confirmLeadership()
    for (const [peer, progress] of this.#peers) {
      this.#heartbeat(peer, progress, round)
      progress.heartbeatSent(round, time.nowMs)
      // Appends may be lost without an error. An empty one makes the peer report what it lacks.
      if (progress.isOverdue()) this.#sendAppend(peer, progress, [])
    }
    // The rest of the log, or `timeout-now` behind it, may never arrive.
    if (this.#transfer && time.awakeMs >= this.#transfer.takeOverMs) {
      outbox.send(this.#transfer.to, { kind: 'take-over', term: this.term })
    }
  }

  /**
   * Announces the commit index only as far as the peer's log is known to match. Round 0 confirms no reads.
   */
  #heartbeat(peer: ServerId, progress: Progress, round: number): void {
    const { log, outbox } = this.#parts
    const commit = Math.min(progress.match, log.commit)
    progress.sentCommit = Math.max(progress.sentCommit, commit)
    outbox.send(peer, {
      kind: 'heartbeat',
      term: this.term,
      commit,
      round,
      report: this.#reportFor(progress),
    })
  }

  #reportFor({ round, answeredAtMs }: Progress): CommitReport {
    const { log, settings, time } = this.#parts
    const ageMs = time.nowMs - this.#confirmedAtMs
    return {
      commit: log.commit,
      ageMs: ageMs <= currentHeartbeats * settings.heartbeatMs ? 0 : Math.ceil(ageMs),
      answered: this.isReady ? round : 0,
      sinceAnswerMs: Math.floor(time.nowMs - answeredAtMs),
    }
  }

  /**
   * Confirming reads takes a quorum, not every peer. So only the peers that answered last are asked immediately. The others get the next
   * regular heartbeat, in case one of the first is silent. With three servers this halves the cost of reads.
   */
  #heartbeatQuorum(): void {
    const { id, membership } = this.#parts
    const { voters } = membership
    const needed = (voters.length >> 1) + (voters.includes(id) ? 0 : 1)
    const peers = voters
      .filter((voter) => voter !== id)
      .map((peer) => [peer, this.#peers.get(peer) as Progress] as const)
    if (peers.length > needed) {
      peers.sort(([, a], [, b]) => b.lastContactAtMs - a.lastContactAtMs || b.match - a.match)
    }
    for (const [peer, progress] of peers.slice(0, needed)) this.#heartbeat(peer, progress, this.#reads.number)
  }

  #sendNext(peer: ServerId, progress: Progress): void {
    const { settings, log, outbox } = this.#parts
    const entries = log.slice(progress.next, {
      bytesMax: Math.min(settings.appendBytesMax, progress.roomBytes),
      entriesMax: settings.appendEntriesMax,
      upTo: log.lastIndex,
    })
    if (entries !== undefined) return this.#sendAppend(peer, progress, entries)
    progress.fetching = progress.next
    outbox.fetch(peer, progress.next)
  }

  #sendAppend(peer: ServerId, progress: Progress, entries: readonly Entry[]): void {
    const { log, outbox } = this.#parts
    const prevIndex = progress.next - 1
    const prevTerm = this.#termBefore(progress)
    invariant(prevTerm !== undefined, 'an append carries the term of the previous entry', { peer, prevIndex })
    const last = entries.at(-1)
    if (last !== undefined) {
      progress.sent(
        last,
        entries.reduce((sum, entry) => sum + sizeOf(entry), 0),
      )
    }
    progress.sentCommit = Math.max(progress.sentCommit, Math.min(last?.index ?? prevIndex, log.commit))
    outbox.send(peer, { kind: 'append', term: this.term, prevIndex, prevTerm, commit: log.commit, entries })
  }

  #termBefore(progress: Progress): Term | undefined {
    return this.#parts.log.term(progress.next - 1) ?? progress.termBefore
  }

  /** Returns the last round that a majority has answered. */
  #confirmLeadership(): number {
    const confirmed = this.#reached((progress) => progress.round, this.#reads.number)
    this.#confirmedAtMs = this.#sentRounds.timeAt(confirmed) ?? this.#confirmedAtMs
    return confirmed
  }

  #confirmReads(): void {
    const { outbox, log } = this.#parts
    const confirmed = this.#confirmLeadership()
    const round = this.#reads.confirm(confirmed, log.commit)
    if (round === undefined) return
    const { index, reads } = round
    invariant(this.isReady, 'reads wait until an entry of this term is committed', { index })
    for (const { from, id } of reads) {
      if (from === undefined) outbox.answerRead(id, index)
      else outbox.send(from, { kind: 'read-index-reply', term: this.term, id, index })
    }
  }
}
