import type { Random } from '../../base/random.ts'
import { Ballot } from './ballot.ts'
import type { Parts } from './parts.ts'
import { isMajority } from './quorum.ts'
import { quietHeartbeats } from './time.ts'
import type { HardState, LogIndex, MessageOf, Role, ServerId, Term } from './types.ts'

/** Term, votes and the current leader; decides when this server campaigns. */
export class Election {
  readonly ballot: Ballot
  readonly #parts: Parts
  readonly #random: Random
  #role: Role = 'follower'
  #leader: ServerId | undefined
  #votes = new Set<ServerId>()
  /** When to start a pre-vote, in awake time. */
  #electionDueMs = 0
  #lastContactAwakeMs = 0
  #lastContactAtMs: number | undefined
  /** A server that cannot write can neither win an election nor deliver a vote. */
  #isDiskStuck = false
  /** When the last disk write ended, in awake time. */
  #writtenAtMs = 0
  /** Pre-votes for replacing a leader that requested a takeover. This server keeps following that leader meanwhile. */
  #takeOver: { readonly votes: Set<ServerId>; readonly term: Term; readonly untilMs: number } | undefined
  /** No pre-vote starts before this, in awake time. */
  #heldBackUntilMs = 0

  constructor(parts: Parts, hard: HardState, random: Random) {
    this.ballot = new Ballot(hard)
    this.#parts = parts
    this.#random = random
    this.#resetTimeout()
    // The only voter has nobody to wait for.
    if (parts.membership.voters.length === 1) this.#electionDueMs = 0
  }

  get role(): Role {
    return this.#role
  }

  get term(): Term {
    return this.ballot.term
  }

  /** Undefined while no leader is known, and as soon as the stream to the leader breaks. */
  get leader(): ServerId | undefined {
    return this.#leader
  }

  get sinceLeaderMs(): number | undefined {
    if (this.#role === 'leader') return 0
    return this.#lastContactAtMs === undefined ? undefined : this.#parts.time.nowMs - this.#lastContactAtMs
  }

  /** Undefined unless this server follows a leader that it has just heard from. */
  get idleUntilMs(): number | undefined {
    const { settings, time } = this.#parts
    if (this.#role !== 'follower' || this.#leader === undefined) return undefined
    const untilMs = Math.min(
      this.#lastContactAwakeMs + quietHeartbeats * settings.heartbeatMs,
      this.#electionDueMs,
    )
    return time.awakeMs < untilMs ? time.realTimeOf(untilMs) : undefined
  }

  /** Undefined on a leader, and if the timeout has expired and something else blocks the election. */
  get timeoutAtMs(): number | undefined {
    const { time } = this.#parts
    if (this.#role === 'leader' || time.awakeMs >= this.#electionDueMs) return undefined
    return time.realTimeOf(this.#electionDueMs)
  }

  tick(isDiskStuck: boolean): void {
    this.#isDiskStuck = isDiskStuck
    if (this.#role === 'leader' || this.#parts.time.awakeMs < this.#electionDueMs) return
    if (this.#parts.time.awakeMs < this.#heldBackUntilMs) return
    // On a slow disk, each new term would begin before the vote for the last one is written.
    if (isDiskStuck || !this.ballot.isDurable) this.#leader = undefined
    else this.#startPreVote()
  }

  /** Another server is in a newer term. */
  enter(term: Term): void {
    this.ballot.enter(term)
    this.stepDown()
  }

  stepDown(): void {
    if (this.#role === 'leader') {
      this.#lastContactAtMs = this.#parts.time.nowMs
      this.#resetTimeout()
    }
    this.#role = 'follower'
    this.#leader = undefined
  }

  /** Called for each message that only the leader of this term can have sent. */
  follow(leader: ServerId): void {
    const { time } = this.#parts
    this.#role = 'follower'
    this.#leader = leader
    this.#lastContactAwakeMs = time.awakeMs
    this.#lastContactAtMs = time.nowMs
    this.#resetTimeout()
  }

  /**
   * A broken stream to the leader usually means that its process died, so the election starts early. A random delay keeps the followers
   * from starting it simultaneously.
   */
  peerLost(peer: ServerId): void {
    if (peer !== this.#leader) return
    this.#leader = undefined
    this.#electionDueMs = Math.min(this.#electionDueMs, this.#parts.time.awakeMs + this.#earlyDelayMs())
  }

  onVoteRequest(from: ServerId, request: MessageOf<'vote'>): void {
    if (this.#hasOtherLeader(from) && !request.transfer) {
      this.#reply(from, request, false)
    } else if (request.pre) {
      const canWrite = request.transfer ? this.#isDiskIdle : !this.#isDiskStuck
      const granted = request.term > this.term && this.#isUpToDate(request) && canWrite
      this.#reply(from, request, granted)
      // If two servers ask each other at the same moment, both would win their pre-vote and then vote for themselves. The one with
      // the higher ID gives up.
      if (granted && this.#role === 'pre-candidate' && from < this.#parts.id) this.#role = 'follower'
    } else {
      if (request.term > this.term) this.enter(request.term)
      this.#reply(from, request, this.#vote(from, request))
    }
  }

  /** A vote, or the promise of one in a pre-vote. */
  onVote(from: ServerId, reply: MessageOf<'vote-reply'>): void {
    const expectedRole = reply.pre ? 'pre-candidate' : 'candidate'
    const expectedTerm = reply.pre ? this.term + 1 : this.term
    if (this.#role === expectedRole && reply.term === expectedTerm) this.#countVote(from)
    else if (reply.pre && reply.term === expectedTerm) this.#countTakeOver(from)
  }

  /** The leader transfers its leadership to this server. */
  onTimeoutNow(): void {
    if (this.#canCampaign) this.#campaign(true)
  }

  /**
   * The leader's entries are not being committed. If the disks of a majority have had nothing to write, the entries are not arriving, and
   * another leader may help. If the disks are the cause, no leader would.
   */
  onTakeOver(): void {
    const { id, settings, time } = this.#parts
    const isInFlight = this.#takeOver?.term === this.term && time.awakeMs <= this.#takeOver.untilMs
    if (!this.#isDiskIdle || !this.#canCampaign || isInFlight) return
    this.#takeOver = { votes: new Set([id]), term: this.term, untilMs: time.awakeMs + settings.electionMaxMs }
    this.#requestVotes({ pre: true, transfer: true })
  }

  #countTakeOver(voter: ServerId): void {
    const { membership, time } = this.#parts
    const takeOver = this.#takeOver
    if (takeOver?.term !== this.term || time.awakeMs > takeOver.untilMs) return
    if (isMajority(membership.voters, takeOver.votes.add(voter))) this.onTimeoutNow()
  }

  /** A leader that yields has the longest log and would win again, so it lets the others try first. */
  holdBack(): void {
    this.#heldBackUntilMs = this.#parts.time.awakeMs + 2 * this.#parts.settings.electionMaxMs
  }

  /** A candidate's own vote counts like any other: once it is durable. */
  persisted(tookMs: number): void {
    this.#writtenAtMs = this.#parts.time.awakeMs
    // A candidate's vote requests are sent only now, and the voters' disks may be just as slow.
    if (this.#role === 'candidate')
      this.#electionDueMs += 2 * Math.min(tookMs, this.#parts.settings.electionMaxMs)
    if (this.#role === 'candidate' && this.ballot.isDurable) this.#countVote(this.#parts.id)
  }

  /** Asks whether a majority would vote for this server. This changes no term, so it disturbs nobody. */
  #startPreVote(): void {
    this.#resetTimeout()
    if (this.ballot.loss) this.#leader = undefined
    if (!this.#canCampaign) return
    this.#role = 'pre-candidate'
    this.#leader = undefined
    this.#votes = new Set()
    this.#requestVotes({ pre: true, transfer: false })
    this.#countVote(this.#parts.id)
  }

  #campaign(transfer: boolean): void {
    this.#resetTimeout()
    this.ballot.enter(this.term + 1)
    this.ballot.voteFor(this.#parts.id)
    this.#role = 'candidate'
    this.#leader = undefined
    this.#votes = new Set()
    this.#requestVotes({ pre: false, transfer })
  }

  #countVote(voter: ServerId): void {
    this.#votes.add(voter)
    if (!isMajority(this.#parts.membership.voters, this.#votes)) return
    if (this.#role === 'pre-candidate') {
      this.#campaign(false)
    } else {
      this.#role = 'leader'
      this.#leader = this.#parts.id
    }
  }

  #requestVotes(kind: { readonly pre: boolean; readonly transfer: boolean }): void {
    const { id, log, membership, outbox } = this.#parts
    const term = kind.pre ? this.term + 1 : this.term
    const request = { kind: 'vote', term, lastIndex: log.lastIndex, lastTerm: log.lastTerm, ...kind } as const
    for (const voter of membership.voters) {
      if (voter === id) continue
      if (kind.pre) outbox.send(voter, request)
      // A candidate that forgot its term in a crash would ask twice in the same term, and could count an
      // answer to the first request although its log has become shorter.
      else outbox.sendOnceDurable(voter, request)
    }
  }

  #vote(from: ServerId, request: MessageOf<'vote'>): boolean {
    const { votedFor } = this.ballot
    if (request.term < this.term || (votedFor !== undefined && votedFor !== from)) return false
    if (!this.#isUpToDate(request)) return false
    this.ballot.voteFor(from)
    this.#resetTimeout()
    return true
  }

  #reply(to: ServerId, request: MessageOf<'vote'>, granted: boolean): void {
    const term = granted ? request.term : this.term
    const reply = { kind: 'vote-reply', term, pre: request.pre, granted } as const
    if (request.pre) this.#parts.outbox.send(to, reply)
    else this.#parts.outbox.sendOnceDurable(to, reply)
  }

  /** §5.4.1: a server that lacks an entry which may be committed must not become leader. */
  #isUpToDate(request: MessageOf<'vote'>): boolean {
    const { log } = this.#parts
    const { loss } = this.ballot
    if (loss !== undefined && !reaches(request, loss.term, loss.index)) return false
    return reaches(request, log.lastTerm, log.lastIndex)
  }

  /**
   * Followers of a live leader vote for nobody else. A leader that
   * asks for votes has given up its leadership.
   */
  #hasOtherLeader(candidate: ServerId): boolean {
    if (this.#role === 'leader') return true
    if (this.#leader === undefined || this.#leader === candidate) return false
    return this.#parts.time.awakeMs - this.#lastContactAwakeMs < this.#parts.settings.electionMinMs
  }

  get #isDiskIdle(): boolean {
    const { outbox, settings, time } = this.#parts
    return !outbox.isWriting && time.awakeMs - this.#writtenAtMs >= settings.electionMinMs
  }

  get #canCampaign(): boolean {
    const { id, log, membership } = this.#parts
    return this.ballot.loss === undefined && membership.canCampaign(id, log.commit)
  }

  #earlyDelayMs(): number {
    return this.#random.next() * this.#parts.settings.earlyElectionMaxMs
  }

  #resetTimeout(): void {
    const { electionMinMs, electionMaxMs } = this.#parts.settings
    const timeoutMs = electionMinMs + this.#random.next() * (electionMaxMs - electionMinMs)
    this.#electionDueMs = this.#parts.time.awakeMs + timeoutMs
  }
}

function reaches(request: MessageOf<'vote'>, lastTerm: Term, lastIndex: LogIndex): boolean {
  return request.lastTerm > lastTerm || (request.lastTerm === lastTerm && request.lastIndex >= lastIndex)
}
