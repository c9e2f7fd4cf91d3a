import { invariant } from '../../base/invariant.ts'
import { acceptAppend, appendEntry, isPlausible } from './append.ts'
import { Comparison } from './comparison.ts'
import { Election } from './election.ts'
import { LeaderCommit } from './freshness.ts'
import { Leadership } from './leadership.ts'
import { Log } from './log.ts'
import { decodeConfiguration, isOneStep, Membership } from './membership.ts'
import { Outbox } from './outbox.ts'
import type { Parts } from './parts.ts'
import { ForwardedReads } from './read-index.ts'
import { Repair } from './repair.ts'
import { Time } from './time.ts'
import {
  EntryType,
  type CoreStart,
  type CoreStatus,
  type Effects,
  type Entry,
  type Fetch,
  type LogIndex,
  type Loss,
  type Message,
  type MessageOf,
  type OldEntries,
  type ProposeOutcome,
  type RaftCore,
  type Replica,
  type ServerId,
  type SnapshotMeta,
  type Term,
} from './types.ts'

export function createRaftCore(start: CoreStart): RaftCore {
  return new Core(start)
}

type Refusal = Extract<ProposeOutcome, { ok: false }>['why']

class Core implements RaftCore {
  readonly #parts: Parts
  readonly #election: Election
  readonly #forwarded: ForwardedReads
  readonly #comparison: Comparison
  /** The data of the first entry of a term. It differs with each start, so that no two histories share that entry. */
  readonly #nonce = Buffer.alloc(4)
  #divergence: Loss | undefined
  /** Defined exactly while this server leads. */
  #leadership: Leadership | undefined
  /** Defined exactly while the ballot records a loss. */
  #repair: Repair | undefined
  #knownLeader: ServerId | undefined
  /** The newest index that a leader has confirmed as committed, and its term. */
  #confirmed = { index: 0, term: 0 }
  readonly #leaderCommit = new LeaderCommit()
  /** When the current disk write began, in awake time. */
  #writeBeganMs = 0

  constructor(start: CoreStart) {
    const { id, settings, random } = start
    const log = new Log(start)
    invariant(start.hard.term >= log.lastTerm, 'no entry has a newer term than the server', {
      term: start.hard.term,
      lastTerm: log.lastTerm,
    })
    const membership = new Membership(start)
    const time = new Time(settings.heartbeatMs)
    this.#parts = { id, settings, log, membership, outbox: new Outbox(), time }
    this.#election = new Election(this.#parts, start.hard, random)
    this.#comparison = new Comparison(log)
    const nonce = random.below(2 ** 32)
    this.#nonce.writeUInt32BE(nonce)
    const requestId = nonce * 2 ** 20
    this.#forwarded = new ForwardedReads(requestId)
    this.#repair = start.hard.loss && new Repair(requestId)
  }

  tick(nowMs: number): void {
    const { outbox, settings, time } = this.#parts
    time.advance(nowMs)
    // A server that cannot write can neither commit entries nor win votes. It would only prevent others from taking over.
    const stuckMs = outbox.isWriting ? time.awakeMs - this.#writeBeganMs : 0
    const isStuck = stuckMs > 4 * settings.electionMaxMs
    this.#election.tick(isStuck)
    if (this.#leadership !== undefined && (!this.#leadership.tick() || isStuck)) this.#election.stepDown()
    if (this.#leadership?.isGivingWay) this.#election.holdBack()
    this.#failReads(this.#forwarded.expire(time.awakeMs))
    this.#followElection()
  }

  wake(nowMs: number): void {
    this.#parts.time.wake(nowMs)
  }

  idleUntilMs(): number | undefined {
    if (this.#parts.outbox.isWriting || !this.#forwarded.isEmpty) return undefined
    return (this.#leadership ?? this.#election).idleUntilMs
  }

  electionTimeoutAtMs(): number | undefined {
    return this.#election.timeoutAtMs
  }

  step(from: ServerId, message: Message): void {
    if (!isPlausible(message) || this.#divergence) return
    if (message.kind === 'vote') this.#election.onVoteRequest(from, message)
    else if (message.kind === 'vote-reply' && message.granted) this.#election.onVote(from, message)
    else if (message.term < this.#election.term) this.#answerStale(from, message)
    else {
      if (message.term > this.#election.term) this.#election.enter(message.term)
      this.#followElection()
      this.#receive(from, message)
    }
    this.#followElection()
  }

  propose(type: EntryType, data: Buffer): ProposeOutcome {
    const { log, settings } = this.#parts
    if (this.#leadership === undefined) return { ok: false, why: 'not-leader' }
    if (this.#leadership.transferee !== undefined) return { ok: false, why: 'transferring' }
    // If nothing is waiting, a command of any size is accepted.
    const waitingBytes = log.uncommittedBytes
    const isFull = waitingBytes > 0 && waitingBytes + data.length > settings.uncommittedBytesMax
    if (isFull && type === EntryType.command) return { ok: false, why: 'overloaded' }
    if (type === EntryType.configuration) {
      const why = this.#rejectConfiguration(this.#leadership, data)
      if (why !== undefined) return { ok: false, why }
    }
    // All parts are appended together, so no later leader can put an entry between them.
    let rest = data
    for (; type === EntryType.command && rest.length > settings.entryBytesMax;) {
      this.#append(EntryType.part, rest.subarray(0, settings.entryBytesMax))
      rest = rest.subarray(settings.entryBytesMax)
    }
    return { ok: true, ...this.#append(type, rest) }
  }

  transferLeadership(to?: ServerId): boolean {
    return this.#leadership?.startTransfer(to) ?? false
  }

  readIndex(token: number): void {
    if (this.#leadership !== undefined) this.#leadership.read(undefined, token)
    else this.#forwarded.add(token, this.#readDeadlineMs)
  }

  persisted(seq: number): void {
    const { outbox, log, time } = this.#parts
    outbox.written(seq, this.#election.ballot)
    log.written()
    this.#election.persisted(time.awakeMs - this.#writeBeganMs)
    this.#leadership?.advanceCommit()
    this.#followElection()
  }

  announceCommit(): void {
    this.#leadership?.announceCommit()
  }

  committed(index: LogIndex, term: Term): void {
    const { index: known, term: knownTerm } = this.#confirmed
    if (term > knownTerm || (term === knownTerm && index > known)) this.#confirmed = { index, term }
    this.#commitConfirmed()
  }

  fetched(fetch: Fetch, old: OldEntries | undefined): void {
    this.#leadership?.fetched(fetch, old)
  }

  snapshotSent(peer: ServerId, end: LogIndex | undefined): void {
    this.#leadership?.snapshotSent(peer, end)
  }

  admits({ index, term }: SnapshotMeta, from: ServerId): boolean {
    this.#comparison.snapshotOffered()
    if (!this.#parts.log.contradicts(index, term)) return this.#divergence === undefined
    if (from === this.#election.leader) this.#divergence ??= this.#comparison.contradictedBy(index, term)
    return false
  }

  install(snapshot: SnapshotMeta, from?: ServerId): boolean {
    const { log, membership } = this.#parts
    const { index, term } = snapshot
    if (from !== undefined && from === this.#election.leader) {
      this.#comparison.snapshotEndsAt(index, term)
      if (this.#repair) this.#repair.hasMatched = true
    }
    if (index <= log.commit) return false
    if (log.term(index) === term) {
      log.commitTo(index)
      return false
    }
    invariant(this.#leadership === undefined, 'a leader has every committed entry', { index, term })
    if (term > this.#election.term) this.#election.enter(term)
    log.replace(index, term)
    membership.install(snapshot)
    return true
  }

  peerLost(peer: ServerId): void {
    this.#leadership?.peerLost(peer)
    this.#election.peerLost(peer)
    this.#comparison.peerLost(peer)
    this.#followElection()
  }

  entries(from: LogIndex, bytesMax: number): readonly Entry[] | undefined {
    const { log } = this.#parts
    return log.slice(from, { bytesMax, entriesMax: Infinity, upTo: log.commit })
  }

  takeEffects(): Effects {
    const { log, outbox, settings, time } = this.#parts
    if (this.#leadership !== undefined) {
      this.#leadership.flush()
      if (this.#leadership.isOver) {
        this.#leadership.nominateSuccessor()
        this.#election.stepDown()
      }
      this.#followElection()
    } else this.#forwardReads()
    if (this.#repair?.isComplete(log)) {
      this.#repair = undefined
      this.#election.ballot.repaired()
    }
    const effects = {
      ...outbox.take(this.#election.ballot, log),
      isUnannounced: this.#leadership?.isUnannounced ?? false,
    }
    if (effects.persist !== undefined) this.#writeBeganMs = time.awakeMs
    log.trim(settings.memoryEntriesMax, settings.memoryBytesMax)
    return effects
  }

  status(): CoreStatus {
    const { id, log, membership } = this.#parts
    const { role, term, leader, sinceLeaderMs } = this.#election
    return {
      id,
      role,
      term,
      leader,
      commit: log.commit,
      freshness: (this.#leadership ?? this.#leaderCommit).freshness,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      beforeIndex: log.beforeIndex,
      durable: log.durable,
      configuration: membership.configuration,
      ready: this.#leadership?.isReady ?? false,
      sinceLeaderMs,
      transferee: this.#leadership?.transferee,
      loss: this.#election.ballot.loss,
      divergence: this.#divergence,
      isGivingWay: this.#leadership?.isGivingWay ?? false,
    }
  }

  replicas(): ReadonlyMap<ServerId, Replica> {
    return this.#leadership?.replicas ?? new Map()
  }

  /** Messages of the current term. */
  #receive(from: ServerId, message: Exclude<Message, MessageOf<'vote'>>): void {
    const { outbox } = this.#parts
    const { term } = this.#election
    switch (message.kind) {
      case 'append':
        this.#follow(from)
        this.#onAppend(from, message)
        break
      case 'heartbeat':
        this.#follow(from)
        this.#leaderCommit.onHeartbeat(message, this.#parts.time.nowMs)
        this.#onHeartbeat(from, message)
        break
      case 'append-reply':
        this.#leadership?.onAppendReply(from, message)
        break
      case 'heartbeat-reply':
        this.#leadership?.onHeartbeatReply(from, message.round)
        break
      case 'vote-reply':
        // A refusal only carries its term, which step() has handled.
        break
      case 'timeout-now':
        if (from === this.#election.leader) this.#election.onTimeoutNow()
        break
      case 'take-over':
        if (from === this.#election.leader) this.#election.onTakeOver()
        break
      case 'read-index':
        if (this.#leadership !== undefined) this.#leadership.read(from, message.id)
        else outbox.send(from, { kind: 'read-index-reply', term, id: message.id, index: undefined })
        break
      case 'read-index-reply':
        this.#divergence = this.#comparison.checkReadIndex(message.id, message.index)
        for (const token of this.#forwarded.answered(message.id)) outbox.answerRead(token, message.index)
        this.#repair?.answered(message.id, message.index)
        // Commit now, so that the reads need not wait for the leader to announce its commit index.
        if (message.index !== undefined) this.committed(message.index, term)
        break
    }
  }

  #onAppend(leader: ServerId, append: MessageOf<'append'>): void {
    const { log } = this.#parts
    const { term, prevIndex, prevTerm, entries } = append
    const comparison = this.#comparison
    this.#divergence = comparison.check(append)
    if (this.#divergence) return
    if (prevIndex > comparison.anchor || !log.has(prevIndex, prevTerm))
      return this.#refuse(leader, term, prevIndex)
    if (comparison.matched === undefined && prevIndex + entries.length < log.commit) {
      return this.#skipAhead(leader, append)
    }
    const agreed = acceptAppend(this.#parts, append)
    comparison.reached(agreed)
    if (this.#repair) this.#repair.hasMatched = true
    this.#acknowledge(leader, term, agreed)
    this.#commitConfirmed()
  }

  /**
   * The append ends before the entry to compare. Without a comparison, this server may acknowledge only what cannot
   * help to commit anything: entries that are committed already, or those of older terms.
   */
  #skipAhead(leader: ServerId, { term, prevIndex, entries, commit }: MessageOf<'append'>): void {
    const { log } = this.#parts
    if (commit >= log.commit) this.#acknowledge(leader, term, log.commit - 1)
    else if (log.term(log.commit) !== term) this.#acknowledge(leader, term, prevIndex + entries.length)
    // The append is either late, or from a shorter log.
    else this.#comparison.requestId ??= this.#forwarded.newId()
  }

  /** The commit index in a heartbeat relies on what this server has acknowledged, which it may have lost since. */
  #onHeartbeat(leader: ServerId, { term, commit, round }: MessageOf<'heartbeat'>): void {
    const { log, outbox } = this.#parts
    this.#comparison.heartbeatCommits(commit)
    const matched = this.#comparison.matched ?? 0
    log.commitTo(Math.max(log.commit, Math.min(commit, matched)))
    if (round === 0) return
    outbox.send(leader, { kind: 'heartbeat-reply', term, round })
    // An idle leader sends no append that this server could reject.
    if (commit > matched) this.#refuse(leader, term, commit)
    const id = this.#comparison.requestId ?? this.#repair?.request
    if (id !== undefined) outbox.send(leader, { kind: 'read-index', term, id })
  }

  /**
   * An entry that a leader added in its own term is the same in every log, and so is everything before it. So if the
   * leader has committed it, it is committed here.
   */
  #commitConfirmed(): void {
    const { log } = this.#parts
    const { index, term } = this.#confirmed
    if (index > (this.#comparison.matched ?? 0)) return
    if (index > log.commit && log.term(index) === term) log.commitTo(index)
  }

  /** Accepting promises that the entries are durable; rejecting promises nothing. */
  #acknowledge(leader: ServerId, term: Term, matchIndex: LogIndex): void {
    const reply = { kind: 'append-reply', term, ok: true, matchIndex, hintIndex: 0 } as const
    this.#parts.outbox.sendOnceDurable(leader, reply)
  }

  #refuse(leader: ServerId, term: Term, matchIndex: LogIndex): void {
    const hintIndex = Math.min(this.#parts.log.commit, this.#comparison.anchor)
    this.#parts.outbox.send(leader, { kind: 'append-reply', term, ok: false, matchIndex, hintIndex })
  }

  /** A leader of an older term must learn the current one, or the server that is ahead stays cut off. */
  #answerStale(from: ServerId, message: Message): void {
    if (message.kind !== 'append' && message.kind !== 'heartbeat') return
    this.#parts.outbox.send(from, { kind: 'heartbeat-reply', term: this.#election.term, round: 0 })
  }

  #follow(leader: ServerId): void {
    invariant(this.#leadership === undefined, 'a term has one leader', { term: this.#election.term, leader })
    this.#election.follow(leader)
    this.#comparison.follow(leader, this.#election.term)
    this.#followElection()
  }

  /** Creates and ends the leadership to match the election's outcome. */
  #followElection(): void {
    const { role, leader, term } = this.#election
    if (this.#leadership !== undefined && (role !== 'leader' || this.#leadership.term !== term)) {
      this.#leadership.end()
      this.#leadership = undefined
    }
    if (leader !== this.#knownLeader) {
      this.#knownLeader = leader
      this.#failReads(this.#forwarded.abandon())
    }
    if (role !== 'leader' || this.#leadership !== undefined) return
    this.#leadership = new Leadership(this.#parts, term)
    // Until an entry of this term is committed, entries of older
    // terms cannot be, and no read can be confirmed.
    this.#append(EntryType.noop, this.#nonce)
    for (const token of this.#forwarded.drain()) this.#leadership.read(undefined, token)
  }

  #append(type: EntryType, data: Buffer): { readonly index: LogIndex; readonly term: number } {
    const { term } = this.#election
    const index = this.#parts.log.lastIndex + 1
    appendEntry(this.#parts, { index, term, type, data })
    if (type === EntryType.configuration) this.#leadership?.followMembership()
    return { index, term }
  }

  /**
   * Returns why a configuration is rejected. These rules keep the majorities of consecutive configurations overlapping (thesis 4.1 and
   * its correction of 2015).
   */
  #rejectConfiguration(leadership: Leadership, data: Buffer): Refusal | undefined {
    const { log, membership } = this.#parts
    if (!leadership.isReady || membership.index > log.commit) return 'configuration-pending'
    const next = decodeConfiguration(data)
    if (next === undefined || !isOneStep(membership.configuration, next)) return 'configuration-invalid'
    return undefined
  }

  get #readDeadlineMs(): number {
    return this.#parts.time.awakeMs + this.#parts.settings.electionMaxMs
  }

  #forwardReads(): void {
    const { leader, term } = this.#election
    if (leader === undefined || this.#comparison.matched === undefined) return
    const id = this.#forwarded.nextRequest(this.#readDeadlineMs)
    if (id !== undefined) this.#parts.outbox.send(leader, { kind: 'read-index', term, id })
  }

  #failReads(tokens: readonly number[]): void {
    for (const token of tokens) this.#parts.outbox.answerRead(token, undefined)
  }
}
