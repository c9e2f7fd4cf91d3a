import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import { TransientList } from '../../base/transient-map.ts'
import { encodeConfiguration, isOnlyVoter } from '../core/membership.ts'
import {
  EntryType,
  type Configuration,
  type CoreStart,
  type CoreStatus,
  type Effects,
  type Envelope,
  type Fetch,
  type LogIndex,
  type Loss,
  type Message,
  type Persist,
  type RaftCore,
  type Replica,
  type ServerId,
  type Term,
} from '../core/types.ts'
import type { Chunks, IncomingSnapshot, LogNotes } from '../ports.ts'
import { Applier } from './applier.ts'
import { Barriers } from './barriers.ts'
import { CatchUp } from './catch-up.ts'
import { CommitAnnouncer } from './commit-announcer.ts'
import { CommitWatch, givingWay } from './health/commit-watch.ts'
import { Conditions, describeRepair } from './health/conditions.ts'
import { coreStart, openStores, restoreState, snapshotSettings, type StoredState } from './core-start.ts'
import { LogWriter } from './log-writer.ts'
import { OldEntryReader } from './old-entries.ts'
import { Proposals, refusal, type Applied } from './proposals.ts'
import { Scrubber } from './health/scrubber.ts'
import { SetAside } from './set-aside.ts'
import { StateAge } from './state-age.ts'
import { addressesOf, durableCommit, isSame, withdrawn } from './status.ts'
import { Snapshots, type Received } from './snapshots.ts'
import { Ticker } from './ticker.ts'
import { Transfers } from './waiting-transfers.ts'
import { UserRestore } from './user-restore.ts'
import { recordedCore } from './recorder.ts'
import type { ConditionCode, RaftParts, RaftServer, RaftSettings, RaftStatus } from './types.ts'

/** Two election timeouts, in which healthy servers would have found a leader. */
const electionTicks = 64
/** Acts as the leader that wrote the first entry of every log. Nothing is ever sent to it. */
const bootstrapLeader: ServerId = ''

/**
 * Restores the state and starts the server. Rejects with an
 * explanation if the log or the snapshot is unusable.
 */
export async function startRaft(parts: RaftParts, settings: RaftSettings): Promise<RaftServer> {
  const stored = await openStores(parts, settings)
  if (stored.snapshot) await restoreState(parts, stored.snapshot)
  const start = await coreStart(stored, parts, settings)
  return new Driver(parts, settings, { ...stored, start })
}

interface InitialState extends StoredState {
  readonly start: CoreStart
}

/**
 * Passes inputs to the core immediately, and carries out their effects once per turn of the event loop, in
 * `#pump`. So all inputs of a turn share one disk write and one batch of messages per peer.
 */
class Driver implements RaftServer {
  readonly #parts: RaftParts
  readonly #core: RaftCore
  readonly #tickMs: number
  readonly #startedAtMs: number
  readonly #proposals: Proposals
  readonly #transfers = new Transfers()
  readonly #barriers: Barriers
  readonly #applier: Applier
  readonly #snapshots: Snapshots
  readonly #restore: UserRestore
  readonly #catchUp: CatchUp
  readonly #age: StateAge
  readonly #conditions: Conditions
  readonly #writer: LogWriter
  readonly #old: OldEntryReader
  readonly #commitWatch: CommitWatch
  readonly #announcer: CommitAnnouncer
  readonly #scrubber: Scrubber
  readonly #aside: SetAside
  readonly #ticker: Ticker
  readonly #listeners = new TransientList<(status: RaftStatus) => void>()
  #status: CoreStatus
  #addresses: ReadonlyMap<ServerId, string>
  #scheduled = false
  #isReacting = false
  #stopped = false

  constructor(parts: RaftParts, settings: RaftSettings, { start, stored, snapshot }: InitialState) {
    const { core, recording } = recordedCore(start)
    const { store, clock } = parts
    this.#parts = { ...parts, onFatal: (error) => parts.onFatal(error, recording()) }
    this.#core = core
    this.#startedAtMs = clock.nowMs()
    this.#status = core.status()
    this.#addresses = addressesOf(this.#status.configuration)
    const tickMs = (this.#tickMs = start.settings.heartbeatMs / 3)
    const conditions = (this.#conditions = new Conditions(parts.log, () => this.#notify()))
    this.#aside = new SetAside(parts, conditions)
    this.#barriers = new Barriers(tickMs)
    this.#proposals = new Proposals(start.settings.electionMaxMs)
    this.#old = new OldEntryReader({
      core,
      store,
      clock,
      onDamage: (reason) => snapshots.replaceDamaged(reason),
    })
    this.#applier = new Applier({ ...parts, core, proposals: this.#proposals, old: this.#old })
    if (snapshot) this.#applier.resetTo(snapshot)
    const work = { ...parts, core, conditions, applier: this.#applier, settings: snapshotSettings(settings) }
    const snapshots: Snapshots = (this.#snapshots = new Snapshots(work, snapshot))
    this.#scrubber = new Scrubber({ ...parts, snapshots }, work.settings.verifyEveryMs)
    this.#writer = new LogWriter({ store, clock, conditions, tickMs, notes: this.#notes }, stored)
    this.#commitWatch = new CommitWatch(conditions, tickMs)
    this.#announcer = new CommitAnnouncer(clock, () => {
      this.#guard(() => core.announceCommit())
      this.#schedule()
    })
    this.#restore = new UserRestore({
      propose: (data) => this.#propose(EntryType.restore, data),
      isLeading: () => core.status().role === 'leader' && !this.#stopped,
      pause: () => new Promise((resolve) => void clock.after(tickMs, resolve)),
    })
    this.#age = new StateAge(start.settings)
    this.#catchUp = new CatchUp(start, stored)
    // Heartbeats carry the commit index only as far as this server has entries, and a new leader may not know it yet.
    if (this.#catchUp.needsLeader) this.#barriers.read(0, Number.POSITIVE_INFINITY).catch(() => {})
    if (start.hard.loss) conditions.begin('repairing', describeRepair(start.hard.loss))
    this.#ticker = new Ticker(clock, tickMs, this.#onTimer)
    const [onMessages, onLost, onSnapshot] = [this.#onMessages, this.#onLost, this.#onSnapshot]
    parts.transport.start({ onMessages, onLost, onSnapshot })
    this.#schedule()
  }

  propose(data: Buffer): Promise<Applied> {
    return this.#propose(EntryType.command, data)
  }

  restoreSnapshot(content: Chunks): Promise<LogIndex> {
    return this.#restore.run(content)
  }

  async changeConfiguration(next: Configuration): Promise<void> {
    await this.#propose(EntryType.configuration, encodeConfiguration(next))
  }

  #propose(type: EntryType, data: Buffer): Promise<Applied> {
    if (this.#stopped) return Promise.reject(failure('raft.not-leader'))
    const reason = this.#commitWatch.refusal
    if (reason !== undefined) return Promise.reject(failure('raft.cannot-write', { reason }))
    try {
      this.#wake()
      const outcome = this.#core.propose(type, data)
      if (!outcome.ok) return Promise.reject(refusal(outcome.why, this.#proposals.count))
      this.#react()
      return this.#proposals.add(outcome.index, outcome.term)
    } catch (error) {
      this.#fail(error)
      return Promise.reject(error)
    }
  }

  async transferLeadership(to?: ServerId): Promise<void> {
    if (this.#stopped || this.#core.status().role !== 'leader') throw failure('raft.not-leader')
    this.#wake()
    if (!this.#core.transferLeadership(to)) {
      throw failure('raft.transfer-failed', {
        reason: to === undefined ? 'there is no other voter' : `${to} is not a voter`,
      })
    }
    this.#schedule()
    return this.#transfers.add(to, this.#parts.clock.nowMs())
  }

  readBarrier(timeoutMs: number): Promise<void> {
    if (this.#stopped) return Promise.reject(failure('raft.no-leader'))
    const barrier = this.#barriers.read(this.#parts.clock.nowMs(), timeoutMs)
    if (this.#barriers.isCrowded) this.#schedule()
    else this.#react()
    return barrier
  }

  waitApplied(index: LogIndex, timeoutMs: number, term?: Term): Promise<void> {
    if (index <= this.#applier.applied) return Promise.resolve()
    if (this.#stopped) return Promise.reject(failure('raft.no-leader'))
    if (term !== undefined) {
      this.#guard(() => this.#core.committed(index, term))
      this.#react()
    }
    return this.#barriers.applied(index, this.#parts.clock.nowMs(), timeoutMs)
  }

  status(): RaftStatus {
    const status = this.#aside.hasBegun ? withdrawn(this.#core.status()) : this.#core.status()
    const leader = status.configuration.servers.find(({ id }) => id === status.leader)
    const sinceLeaderMs = this.#age.ageMs(status, this.#parts.clock.nowMs())
    return { ...status, sinceLeaderMs, applied: this.#applier.applied, leaderAddress: leader?.address }
  }

  isCaughtUp(): boolean {
    return this.#catchUp.isDone && !this.#aside.hasBegun && !this.#parts.isStateWithheld?.()
  }

  conditions(): readonly Condition<ConditionCode>[] {
    return this.#conditions.current
  }

  whyNoLeader(): string | undefined {
    const { leader, sinceLeaderMs = this.#parts.clock.nowMs() - this.#startedAtMs } = this.#status
    return leader === undefined && sinceLeaderMs > electionTicks * this.#tickMs
      ? this.#conditions.blocker
      : undefined
  }

  replicas(): ReadonlyMap<ServerId, Replica> {
    this.#wake()
    return this.#core.replicas()
  }

  onStatus(listener: (status: RaftStatus) => void): () => void {
    return this.#listeners.add(listener)
  }

  hasState(): boolean {
    const { term, lastIndex, loss } = this.#core.status()
    return term > 0 || lastIndex > 0 || loss !== undefined
  }

  /** The first entry appears to come from a leader that is lost immediately, so the core needs no special bootstrap path. */
  async bootstrap(configuration: Configuration): Promise<boolean> {
    if (this.#stopped || this.hasState()) return false
    const data = encodeConfiguration(configuration)
    const entry = { index: 1, term: 1, type: EntryType.configuration, data }
    const first = { kind: 'append', term: 1, prevIndex: 0, prevTerm: 0, commit: 0, entries: [entry] } as const
    this.#onMessages(bootstrapLeader, [first])
    this.#onLost(bootstrapLeader)
    return true
  }

  discardState(reason: string): void {
    const { lastIndex: index, lastTerm: term } = this.#core.status()
    this.#guard(() => this.#diverge({ index, term, reason }))
  }

  #diverge(loss: Loss): void {
    this.#end()
    this.#aside.begin(loss, this.#close(undefined))
  }

  async stop(): Promise<void> {
    const commit = this.#stopped ? undefined : durableCommit(this.#core.status())
    this.#end()
    await Promise.all([this.#close(commit), this.#aside.close()])
    await this.#parts.store.close()
  }

  async #close(commit: LogIndex | undefined): Promise<void> {
    await Promise.all([this.#writer.close(commit), this.#parts.transport.close()])
    await this.#snapshots.close()
  }

  readonly #onMessages = (from: ServerId, messages: readonly Message[]): void => {
    this.#guard(() => {
      for (const message of messages) this.#core.step(from, message)
      this.#react()
    })
  }

  readonly #onLost = (peer: ServerId): void => {
    this.#guard(() => {
      this.#core.peerLost(peer)
      this.#snapshots.peerLost(peer)
      this.#schedule()
    })
  }

  readonly #onSnapshot = async (from: ServerId, incoming: IncomingSnapshot): Promise<void> => {
    // Each attempt of the leader would leave a half-built state waiting for the disk.
    if (this.#conditions.has('disk-stalled')) throw new Error(this.#conditions.blocker)
    if (this.#stopped || !this.#core.admits(incoming.snapshot, from)) {
      this.#schedule()
      throw new Error('this server has committed other entries')
    }
    const received = await this.#snapshots.receive(incoming)
    this.#guard(() =>
      received ? this.#install(received, from) : this.#core.install(incoming.snapshot, from),
    )
  }

  /** Log and state are replaced in one step, so that they never contradict each other. */
  #install({ meta, restore }: Received, from: ServerId): void {
    this.#schedule()
    if (!this.#core.install(meta, from)) return
    restore.finish(meta.index)
    this.#applier.resetTo(meta)
    this.#proposals.abandon(Number.POSITIVE_INFINITY)
    this.#parts.log.info('installed a snapshot from the leader', { index: meta.index })
  }

  readonly #onTimer = (): void => {
    this.#guard(() => {
      this.#writer.tick()
      this.#snapshots.makeRoomIfDue()?.catch(this.#fail)
      if (this.#commitWatch.tick(this.#core.status())) this.#proposals.abandon(Number.POSITIVE_INFINITY)
    })
    this.#schedule()
  }

  readonly #notes = (commit: LogIndex): LogNotes => ({
    isCatchingUp: !this.#catchUp.isReachedBy(commit),
    isOnlyVoter: isOnlyVoter(this.#status.configuration, this.#status.id),
  })

  #schedule(): void {
    if (this.#scheduled || this.#stopped) return
    this.#scheduled = true
    this.#parts.clock.soon(this.#pump)
  }

  /** Carries out an input's effects immediately, unless inputs are so frequent that they should be batched. */
  #react(): void {
    if (this.#applier.newest > 1) return this.#schedule()
    if (this.#isReacting) return
    this.#isReacting = true
    queueMicrotask(this.#carryOut)
  }

  readonly #carryOut = (): void => {
    this.#isReacting = false
    this.#guard(() => this.#takeEffects())
  }

  readonly #pump = (): void => {
    this.#scheduled = false
    this.#guard(() => {
      this.#tick()
      this.#takeEffects()
    })
  }

  #takeEffects(): void {
    const round = this.#barriers.takeRound()
    if (round !== undefined) {
      this.#age.readBegan(this.#parts.clock.nowMs())
      this.#core.readIndex(round)
    }
    this.#execute(this.#core.takeEffects())
    const isIdle = this.#barriers.isEmpty && this.#proposals.count === 0 && this.#writer.isIdle
    const idleUntilMs = isIdle ? this.#core.idleUntilMs() : undefined
    const commit = durableCommit(this.#status)
    if (idleUntilMs === undefined) this.#ticker.stayAwake(this.#core.electionTimeoutAtMs())
    else this.#ticker.sleepUntil(Math.min(idleUntilMs, this.#writer.flushDueMs(commit)))
    // Last, so that this write brings no ticks, unless the next heartbeat finds it unfinished.
    if (!this.#stopped) this.#writer.flushIfIdle(commit)?.catch(this.#fail)
  }

  #wake(): void {
    if (this.#ticker.isSleeping) this.#core.wake(this.#parts.clock.nowMs())
  }

  /** After a violated invariant, in the core or in the state machine, this server does nothing more. */
  #guard(run: () => void): void {
    if (this.#stopped) return
    try {
      this.#wake()
      run()
    } catch (error) {
      this.#fail(error)
    }
  }

  #tick(): void {
    const nowMs = this.#parts.clock.nowMs()
    this.#core.tick(nowMs)
    this.#barriers.expire(nowMs)
    this.#proposals.expire(nowMs)
  }

  #execute({ send, persist, commit, reads, fetch, snapshots, isUnannounced }: Effects): void {
    this.#publishStatus()
    if (this.#status.divergence) return this.#diverge(this.#status.divergence)
    this.#send(send)
    this.#announcer.update(commit, isUnannounced)
    if (persist) this.#persist(persist)
    for (const answer of reads) {
      this.#barriers.answered(answer)
      if (answer.index === undefined) continue
      this.#catchUp.confirmed(answer.index)
      this.#age.readConfirmed(answer.index)
    }
    const hasMore = this.#applier.advance(commit)
    const isStarved = !hasMore && this.#applier.applied < commit
    if (isStarved && !this.#applier.isReading) void this.#runAsync(this.#applier.read())
    this.#age.update(this.#status, this.#applier.applied)
    if (this.#catchUp.update(this.#status, this.#applier.applied)) this.#notify()
    this.#barriers.reached(this.#applier.applied)
    if (hasMore || this.#barriers.due) this.#schedule()
    for (const each of fetch) void this.#runAsync(this.#fetch(each))
    for (const to of snapshots) {
      void this.#runAsync(this.#snapshots.send(to, this.#addresses.get(to) ?? ''))
    }
    const taking = this.#snapshots.takeIfDue()
    if (taking) void this.#runAsync(taking)
  }

  /** Notifies listeners of a new term, role or leader before anything else happens. */
  #publishStatus(): void {
    const before = this.#status
    const status = this.#core.status()
    this.#status = status
    this.#transfers.update(status, this.#parts.clock.nowMs())
    if (status.configuration !== before.configuration) this.#addresses = addressesOf(status.configuration)
    if (before.loss && !status.loss) this.#conditions.end('repairing')
    if (status.isGivingWay && !before.isGivingWay) this.#parts.log.warn(givingWay)
    if (isSame(status, before)) return
    const { role, term, leader } = status
    if (before.role === 'leader' && role !== 'leader') {
      this.#proposals.leadershipLost(before.term, this.#parts.clock.nowMs())
    }
    if (leader !== before.leader) {
      this.#parts.log.info(leader === undefined ? 'leader lost' : 'leader found', { leader, term })
    }
    this.#notify()
  }

  #notify(): void {
    for (const listener of this.#listeners) listener(this.status())
  }

  #send(envelopes: readonly Envelope[]): void {
    if (envelopes.length === 0) return
    const batches = new Map<ServerId, Message[]>()
    for (const { to, message } of envelopes) {
      const batch = batches.get(to)
      if (batch) batch.push(message)
      else batches.set(to, [message])
    }
    batches.delete(bootstrapLeader)
    for (const [to, batch] of batches) this.#parts.transport.send(to, this.#addresses.get(to) ?? '', batch)
  }

  #persist(batch: Persist): void {
    this.#writer
      .write(batch)
      .then(() => this.#onPersisted(batch))
      .catch(this.#fail)
  }

  #onPersisted({ seq, after }: Persist): void {
    if (this.#stopped) return
    this.#core.persisted(seq)
    this.#send(after)
    this.#react()
  }

  async #fetch(fetch: Fetch): Promise<void> {
    const old = await this.#old.fetch(fetch.from)
    if (!this.#stopped) this.#core.fetched(fetch, old)
  }

  /** Runs work that ends in a later turn. Its completion schedules a pump, and an error is fatal. */
  async #runAsync(work: Promise<unknown>): Promise<void> {
    try {
      await work
      this.#schedule()
    } catch (error) {
      this.#fail(error)
    }
  }

  readonly #fail = (error: unknown): void => {
    if (this.#stopped) return
    this.#end()
    this.#parts.onFatal(error instanceof Error ? error : new Error(String(error)))
  }

  #end(): void {
    this.#stopped = true
    this.#ticker.stop()
    this.#announcer.stop()
    this.#scrubber.stop()
    this.#old.stop()
    this.#proposals.abandon(Number.POSITIVE_INFINITY)
    this.#barriers.expire(Number.POSITIVE_INFINITY)
    this.#transfers.abandon('this server is stopping')
  }
}
