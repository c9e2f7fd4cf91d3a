import type { Clock } from '../../base/clock.ts'
import { isFailure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { LogIndex, RaftCore, ServerId, SnapshotMeta } from '../core/types.ts'
import type {
  Chunks,
  IncomingSnapshot,
  StateRestore,
  StoredSnapshot,
  LogStore,
  PeerTransport,
  SnapshotStore,
  StateMachine,
} from '../ports.ts'
import { shortageOf, withDamage } from '../store-errors.ts'
import type { Applier } from './applier.ts'
import type { Conditions } from './health/conditions.ts'
import { TimeSlice } from '../../base/steps.ts'
import type { SnapshotSettings } from './types.ts'

const repeatLogMs = 600_000
/** Under load, turns of the event loop are long and rare. A snapshot gets this share of each, or it would never finish. */
const shareOfTurn = 1 / 4
/** How much of a received snapshot is read between clock checks. */
const stepBytes = 16_384
/** The free disk space is checked at this multiple of `retryMs`. */
const roomRetries = 3

/** Snapshots that are taken only to free disk space write at most one megabyte per second. */
const restMsOf = (snapshot: StoredSnapshot | undefined): number => (snapshot?.size ?? 0) / 1_000

interface SnapshotParts {
  readonly core: RaftCore
  readonly store: LogStore
  readonly snapshots: SnapshotStore
  readonly transport: PeerTransport
  readonly machine: StateMachine
  readonly applier: Applier
  readonly conditions: Conditions
  readonly clock: Clock
  readonly log: Logger
  readonly settings: SnapshotSettings
}

/**
 * Takes snapshots so that the log stays short, and sends them to peers that need more than the log has.
 * The log always reaches back to the second newest snapshot. So a peer that missed less needs no
 * snapshot, and a damaged snapshot does no harm.
 */
export class Snapshots {
  readonly #parts: SnapshotParts
  #newest: StoredSnapshot | undefined
  /** `Applier.bytes` when the newest snapshot was taken. */
  #takenAtBytes = 0
  /** When the last attempt began. */
  #takenAtMs = Number.NEGATIVE_INFINITY
  #taking: Promise<void> | undefined
  #retryAtMs = 0
  readonly #receiving = new Set<Promise<unknown>>()
  /** The last logged failure, and until when it is not logged again. */
  #loggedFailure = { reason: '', untilMs: 0 }
  readonly #sending = new Set<ServerId>()
  /**
   * Peers that are receiving a snapshot with this last index, or have not caught
   * up since. The log must keep what follows it.
   */
  readonly #catchingUp = new Map<ServerId, LogIndex>()
  /** Set while stored data is damaged. A snapshot of `upTo` makes all of it unnecessary. */
  #damage: { readonly upTo: LogIndex; isUrgent: boolean } | undefined
  /** The disk is nearly full, so a snapshot is due however little the log has grown. */
  #wantsRoom = false
  #roomAtMs = 0
  #isStopped = false

  constructor(parts: SnapshotParts, newest: StoredSnapshot | undefined) {
    this.#parts = parts
    this.#newest = newest
  }

  /**
   * Takes a snapshot if one is due, and returns undefined otherwise. Call this after entries were applied.
   * The promise rejects if the log cannot be compacted.
   */
  takeIfDue(): Promise<void> | undefined {
    const { applier, clock } = this.#parts
    if (this.#taking || !this.#isDue()) return undefined
    const { meta } = applier
    if (!meta || clock.nowMs() < this.#retryAtMs) return undefined
    this.#taking = this.#take(meta).finally(() => (this.#taking = undefined))
    return this.#taking
  }

  #isDue(): boolean {
    const { applier, settings } = this.#parts
    if (this.#damage && (this.#damage.isUrgent || applier.applied >= this.#damage.upTo)) return true
    if (this.#wantsRoom) return true
    const grownBytes = applier.bytes - this.#takenAtBytes
    return grownBytes >= Math.max(settings.everyBytesMin, this.#newest?.size ?? 0)
  }

  async #take(meta: SnapshotMeta): Promise<void> {
    const { applier, clock, machine, settings, snapshots } = this.#parts
    const { bytes } = applier
    const damage = this.#damage
    this.#wantsRoom = false
    this.#takenAtMs = clock.nowMs()
    let taken: StoredSnapshot
    try {
      const content = inChunks(machine.snapshot(), settings.chunkBytes, new TimeSlice(clock, shareOfTurn))
      taken = await snapshots.write(meta, this.#whileRunning(content))
    } catch (error) {
      if (!this.#isStopped) this.#logFailure(String(error))
      this.#retryAtMs = clock.nowMs() + settings.retryMs
      return
    }
    this.#loggedFailure.reason = ''
    const before = this.#newest
    const isNewest = this.#adopt(taken, bytes)
    try {
      if (damage) await this.#discardLog(taken, damage)
      else if (isNewest && before) await this.#compactLog(before)
    } catch (error) {
      if (shortageOf(error) === undefined) throw error
      this.#logFailure(String(error))
      this.#retryAtMs = clock.nowMs() + settings.retryMs
    }
  }

  /**
   * The state in memory is intact, so a snapshot of it replaces whatever is damaged. One is taken immediately, since a peer may be
   * waiting, and another when the entries that share a file with the damage are committed.
   */
  replaceDamaged(reason: string): void {
    const { conditions, core } = this.#parts
    this.#damage = { upTo: core.status().lastIndex, isUrgent: true }
    conditions.begin('damaged', `${reason}; a new snapshot replaces the damaged data; check the disk`)
  }

  async #discardLog(
    { index }: SnapshotMeta,
    damage: { readonly upTo: LogIndex; isUrgent: boolean },
  ): Promise<void> {
    const { clock, conditions, core, settings, store } = this.#parts
    const upTo = Math.min(index, core.status().durable)
    if (!this.#isStopped) await store.compact(upTo)
    damage.isUrgent = false
    if (upTo < damage.upTo) this.#retryAtMs = clock.nowMs() + settings.retryMs
    if (upTo < damage.upTo || damage !== this.#damage) return
    this.#damage = undefined
    conditions.end('damaged')
  }

  /** Reads the newest snapshot, and yields the bytes read in each step. Throws damage. */
  async *verify(): AsyncIterable<number> {
    const newest = this.#newest
    if (!newest) return
    try {
      for await (const chunk of this.#parts.snapshots.read(newest)) yield chunk.length
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      const isDamage = isFailure(error, 'snapshot.damaged') || code === 'ENOENT' || code === 'EIO'
      if (!isDamage || newest !== this.#newest) return
      // Moves the file aside.
      await this.#parts.snapshots.newest().catch(() => {})
      throw withDamage(error as Error, `the snapshot of index ${newest.index} cannot be read: ${message}`)
    }
  }

  /**
   * Call this regularly. On a nearly full disk, only the newest snapshot and the log after it are kept. A new one follows, since users
   * may have deleted data. Returns undefined if it is too early to check the disk again.
   */
  makeRoomIfDue(): Promise<void> | undefined {
    if (this.#taking || this.#parts.clock.nowMs() < this.#roomAtMs) return undefined
    return (this.#taking = this.#makeRoom().finally(() => (this.#taking = undefined)))
  }

  async #makeRoom(): Promise<void> {
    const { applier, clock, settings, snapshots } = this.#parts
    const newest = this.#newest
    this.#roomAtMs = clock.nowMs() + roomRetries * settings.retryMs
    if (!(await snapshots.makeRoom())) return
    this.#wantsRoom =
      applier.applied > (newest?.index ?? 0) && clock.nowMs() >= this.#takenAtMs + restMsOf(newest)
    if (!newest || (await snapshots.newest().catch(() => undefined))?.index !== newest.index) return
    await this.#compactLog(newest).catch((error: unknown) => {
      if (shortageOf(error) === undefined) throw error
    })
  }

  /** Retries keep failing for the same reason until an operator frees disk space, so rate-limit the log message. */
  #logFailure(reason: string): void {
    const { clock, log } = this.#parts
    const nowMs = clock.nowMs()
    if (reason === this.#loggedFailure.reason && nowMs < this.#loggedFailure.untilMs) return
    this.#loggedFailure = { reason, untilMs: nowMs + repeatLogMs }
    log.error('could not take a snapshot; the Raft log keeps growing', { error: reason })
  }

  /** Returns false if a newer snapshot was installed in the meantime. */
  #adopt(snapshot: StoredSnapshot, atBytes: number): boolean {
    if (snapshot.index <= (this.#newest?.index ?? 0)) return false
    this.#newest = snapshot
    this.#takenAtBytes = atBytes
    return true
  }

  async #compactLog({ index }: SnapshotMeta): Promise<void> {
    const { applier, core, store } = this.#parts
    const replicas = core.replicas()
    // A snapshot from the leader may be ahead of the state, if the log leads there too.
    let upTo = Math.min(index, core.status().durable, applier.applied)
    for (const [peer, sentIndex] of this.#catchingUp) {
      const { lastIndex = index } = replicas.get(peer) ?? {}
      if (lastIndex >= index) this.#catchingUp.delete(peer)
      else upTo = Math.min(upTo, Math.max(lastIndex, sentIndex))
    }
    if (!this.#isStopped) await store.compact(upTo)
  }

  /** Sends the newest snapshot and reports the outcome to the core. */
  async send(peer: ServerId, address: string): Promise<void> {
    if (this.#sending.has(peer)) return
    this.#sending.add(peer)
    const sent = await this.#transfer(peer, address)
    this.#sending.delete(peer)
    if (!this.#isStopped) this.#parts.core.snapshotSent(peer, sent?.index)
  }

  async #transfer(peer: ServerId, address: string): Promise<SnapshotMeta | undefined> {
    const { clock, log, settings, snapshots, transport } = this.#parts
    try {
      const snapshot = await this.#newestIntact()
      this.#catchingUp.set(peer, snapshot.index)
      log.info('sending a snapshot to a server that is far behind', { server: peer, index: snapshot.index })
      await transport.sendSnapshot(peer, address, { snapshot, content: snapshots.read(snapshot) })
      return snapshot
    } catch (error) {
      log.warn('could not send a snapshot', { server: peer, error: String(error) })
      this.#catchingUp.delete(peer)
      await new Promise<void>((resolve) => void clock.after(settings.retryMs, resolve))
      return undefined
    }
  }

  async #newestIntact(): Promise<StoredSnapshot> {
    const expected = this.#newest?.index ?? 0
    const snapshot = await this.#parts.snapshots.newest()
    if (snapshot && snapshot.index >= expected) return snapshot
    const reason = `the snapshot of index ${expected} is damaged or missing`
    this.replaceDamaged(reason)
    throw new Error(reason)
  }

  /** The stream to the peer broke, so the log no longer waits for it. */
  peerLost(peer: ServerId): void {
    if (!this.#sending.has(peer)) this.#catchingUp.delete(peer)
  }

  /**
   * Stores a snapshot from the leader and prepares the state from it.
   * Returns undefined if the log already leads there.
   */
  async receive({ snapshot, content }: IncomingSnapshot): Promise<Received | undefined> {
    const { applier, core, machine, snapshots } = this.#parts
    const { commit, durable } = core.status()
    // The sender takes a rejection as proof that this server has stored everything up to there, and never sends it again. So entries that
    // are only in memory do not count.
    if (snapshot.index <= Math.min(commit, Math.max(durable, this.#newest?.index ?? 0))) return undefined
    const restore = machine.restore('snapshot')
    const writing = snapshots.write(snapshot, this.#whileRunning(content, restore))
    this.#receiving.add(writing)
    const forget = (): boolean => this.#receiving.delete(writing)
    writing.then(forget, forget)
    const stored = await writing
    this.#adopt(stored, applier.bytes)
    return { meta: stored, restore }
  }

  async *#whileRunning(chunks: Chunks, restore?: StateRestore): Chunks {
    for await (const chunk of chunks) {
      if (this.#isStopped) throw new Error('this server is stopping')
      if (restore) await this.#read(chunk, restore)
      yield chunk
    }
  }

  async #read(chunk: Buffer, restore: StateRestore): Promise<void> {
    const slice = new TimeSlice(this.#parts.clock, shareOfTurn)
    for (let at = 0; at < chunk.length; at += stepBytes) {
      restore.add(chunk.subarray(at, at + stepBytes))
      if (slice.isUsedUp) await slice.renew()
    }
  }

  /** Resolves when the stores are no longer in use. */
  async close(): Promise<void> {
    this.#isStopped = true
    await Promise.allSettled([this.#taking, ...this.#receiving])
  }
}

export interface Received {
  readonly meta: SnapshotMeta
  readonly restore: StateRestore
}

/** Joins small buffers into chunks of about `chunkBytes`. */
async function* inChunks(small: Iterable<Buffer>, chunkBytes: number, slice: TimeSlice): Chunks {
  let parts: Buffer[] = []
  let bytes = 0
  for (const part of small) {
    if (bytes > 0 && bytes + part.length > chunkBytes) {
      yield Buffer.concat(parts, bytes)
      parts = []
      bytes = 0
    }
    parts.push(part)
    bytes += part.length
    if (slice.isUsedUp) await slice.renew()
  }
  if (bytes > 0) yield Buffer.concat(parts, bytes)
}
