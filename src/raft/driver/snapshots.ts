import type { Clock } from '../../base/clock.ts'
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
import type { Applier } from './applier.ts'
import { chunksInSlices } from './time-slices.ts'
import type { SnapshotSettings } from './types.ts'

const repeatLogMs = 600_000
/** For this long after a snapshot, the next one waits for so many times `everyBytesMin`, if the disk has the space. */
const postponedMs = 120_000
const postponedFactor = 4
/** How long reading a received snapshot may block the event loop, and how much is read between two looks at the clock. */
const sliceMs = 5
const sliceBytes = 16_384

interface SnapshotParts {
  readonly core: RaftCore
  readonly store: LogStore
  readonly snapshots: SnapshotStore
  readonly transport: PeerTransport
  readonly machine: StateMachine
  readonly applier: Applier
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
  #postponedUntilMs = 0
  #taking: Promise<void> | undefined
  #retryAtMs = 0
  /** The last logged failure, and until when it is not logged again. */
  #loggedFailure = { reason: '', untilMs: 0 }
  readonly #sending = new Set<ServerId>()
  /**
   * Peers that are receiving a snapshot with this last index, or have not caught
   * up since. The log must keep what follows it.
   */
  readonly #catchingUp = new Map<ServerId, LogIndex>()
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
    if (!this.#isDue()) return undefined
    const { meta } = applier
    if (this.#taking || !meta || clock.nowMs() < this.#retryAtMs) return undefined
    this.#taking = this.#take(meta).finally(() => (this.#taking = undefined))
    return this.#taking
  }

  #isDue(): boolean {
    const { applier, clock, settings } = this.#parts
    const grownBytes = applier.bytes - this.#takenAtBytes
    if (grownBytes < Math.max(settings.everyBytesMin, this.#newest?.size ?? 0)) return false
    return grownBytes >= postponedFactor * settings.everyBytesMin || clock.nowMs() >= this.#postponedUntilMs
  }

  async #take(meta: SnapshotMeta): Promise<void> {
    const { applier, clock, machine, settings, snapshots } = this.#parts
    const { bytes } = applier
    let taken: StoredSnapshot
    try {
      const content = chunksInSlices(machine.snapshot(), clock, settings.chunkBytes)
      taken = await snapshots.write(meta, this.#whileRunning(content))
    } catch (error) {
      if (!this.#isStopped) this.#logFailure(String(error))
      this.#retryAtMs = clock.nowMs() + settings.retryMs
      return
    }
    this.#loggedFailure.reason = ''
    this.#postponedUntilMs = snapshots.hasSpareSpace() ? clock.nowMs() + postponedMs : 0
    const before = this.#newest
    if (!this.#adopt(taken, bytes) || !before) return
    await this.#compactLog(before)
  }

  /** Retries keep failing for the same reason until an operator makes room, so log it only now and then. */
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
    const { core, store } = this.#parts
    const replicas = core.replicas()
    let upTo = Math.min(index, core.status().durable)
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
    const snapshot = await this.#parts.snapshots.newest()
    if (snapshot) return snapshot
    this.#newest = undefined
    this.#takenAtBytes = Number.NEGATIVE_INFINITY
    throw new Error('all snapshots are damaged; taking a new one')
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
    // The sender takes a refusal as proof that this server has stored everything up to there, and never sends
    // it again. So entries that are only in memory do not count.
    if (snapshot.index <= Math.min(commit, Math.max(durable, this.#newest?.index ?? 0))) return undefined
    const restore = machine.restore('snapshot')
    const stored = await snapshots.write(snapshot, this.#whileRunning(content, restore))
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
    const { clock } = this.#parts
    let untilMs = clock.nowMs() + sliceMs
    for (let at = 0; at < chunk.length; at += sliceBytes) {
      restore.add(chunk.subarray(at, at + sliceBytes))
      if (clock.nowMs() < untilMs) continue
      await new Promise<void>((resolve) => clock.soon(resolve))
      untilMs = clock.nowMs() + sliceMs
    }
  }

  /** Resolves when the stores are no longer in use. */
  async close(): Promise<void> {
    this.#isStopped = true
    await Promise.allSettled([this.#taking])
  }
}

export interface Received {
  readonly meta: SnapshotMeta
  readonly restore: StateRestore
}
