import { failure } from '../../src/base/failure.ts'
import { laterLoss } from '../../src/raft/core/repair.ts'
import type { Entry, HardState, LogIndex, Term } from '../../src/raft/core/types.ts'
import type { LogStore, StoredLog } from '../../src/raft/ports.ts'
import { withDamage, withShortage } from '../../src/raft/store-errors.ts'
import { MemoryLogStore } from '../../src/raft/store/memory-store.ts'
import type { Host } from './host.ts'
import { SnapshotDisk } from './snapshot-disk.ts'
import type { World } from './world.ts'

type Write = Parameters<LogStore['persist']>[0]

/** `failing` refuses the next write, and `hanging` never completes one. Both end with the process. */
export type Health = 'well' | 'failing' | 'hanging'

/** What a server finds at its next start. After `middle`, it still knows its last entry. */
export type Damage = 'tail' | 'middle' | 'snapshot' | 'everything'

/** Brings a log, and the witness's copy of it, one step further. */
type Change = (log: MemoryLogStore) => Promise<void>

/** What outlives a process. */
interface Medium {
  log: MemoryLogStore
  /** All changes of the log, in order. Damage leaves only the first ones. */
  readonly changes: Change[]
  hard: HardState | undefined
  notes: Write['notes']
  isLost: boolean
  /** Extra delay of every operation while the disk is slow. */
  extraMs: number
  frozenUntilMs: number
  fullUntilMs: number
}

export interface DiskCopy extends Pick<Medium, 'changes' | 'hard' | 'notes'> {
  readonly snapshots: SnapshotDisk
}

/**
 * The disk as used by one process. It keeps what was synced. A write in progress
 * during a crash survives completely or not at all.
 */
export class Disk implements LogStore {
  readonly #host: Host
  readonly #world: World
  readonly medium: Medium
  readonly snapshots: SnapshotDisk
  #inFlight: (() => Promise<void>) | undefined
  /** Its process has ended. */
  #isLeft = false
  /** An entry that cannot be read until it is compacted. */
  #rottenIndex: LogIndex | undefined
  /** Its next process has to find out whether it lost data. */
  #isSuspect = false
  health: Health = 'well'
  /** Stays true if another fault changes `health` before the server has given up. */
  hasFailed = false

  constructor(host: Host, world: World, medium = emptyMedium()) {
    this.#host = host
    this.#world = world
    this.medium = medium
    this.snapshots = new SnapshotDisk((run) => this.#take(run))
  }

  /** True from damage until the server has repaired it. */
  get lacksData(): boolean {
    return (this.#isSuspect && !this.#host.server) || this.medium.hard?.loss !== undefined
  }

  async open(): Promise<StoredLog> {
    if (this.medium.isLost)
      throw failure('raft.identity-lost', { folder: this.#host.id, reason: 'a bit flipped' })
    return this.medium.log.open()
  }

  persist(write: Write): Promise<void> {
    const { faultInjector, oldCopies, witness } = this.#world
    const { votedFor } = write.hard
    const isVote = votedFor !== undefined && write.hard !== this.medium.hard && write.entries.length === 0
    if (isVote) faultInjector.sawVote(this.#host)
    return this.#write(write, (log) => {
      if (!oldCopies.isForked) witness.stored(this.#host.id, write)
      return log.persist(write)
    })
  }

  read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]> {
    return this.#take(async () => {
      const entries = await this.medium.log.read(from, bytesMax)
      if (entries.some(({ index }) => index === this.#rottenIndex)) throw rotten()
      return entries
    })
  }

  async *verify(): AsyncIterable<number> {
    if (this.#rottenIndex === undefined) return
    yield (await this.read(this.#rottenIndex, 0)).length
  }

  term(index: LogIndex): Promise<Term> {
    return this.medium.log.term(index)
  }

  compact(upTo: LogIndex): Promise<void> {
    return this.#take(() => (this.#isFull ? Promise.reject(full()) : this.#apply((log) => log.compact(upTo))))
  }

  reset(index: LogIndex, term: Term, hard: HardState): Promise<void> {
    const { witness } = this.#world
    return this.#write({ hard }, (log) => {
      if (hard.loss) witness.forget(this.#host.id)
      witness.replaced(this.#host.id, index, term)
      return log.reset(index, term, hard)
    })
  }

  async close(): Promise<void> {}

  /** Returns the disk for the next process. Pending requests of the last process no longer reach it. */
  crash(): Disk {
    if (this.#inFlight && this.#world.random.below(2) === 1) void this.#inFlight()
    this.#isLeft = true
    const next = new Disk(this.#host, this.#world, this.medium)
    next.snapshots.inherit(this.snapshots)
    return next
  }

  copy(): DiskCopy {
    const { changes, hard, notes } = this.medium
    return { changes: [...changes], hard, notes, snapshots: this.snapshots.copy() }
  }

  /** While the server is down. It cannot tell. */
  goBackTo({ snapshots, ...copy }: DiskCopy): void {
    Object.assign(this.medium, copy, { log: new MemoryLogStore() })
    for (const change of copy.changes) void change(this.medium.log)
    this.snapshots.inherit(snapshots)
  }

  /** While the server is down. Does to the log what `DiskLog` does when it finds such damage. */
  async damage(what: Damage): Promise<void> {
    const { medium } = this
    this.#isSuspect = true
    if (what === 'snapshot') return this.snapshots.rot()
    if (what === 'everything') return void (medium.isLost = true)
    const before = medium.log
    const { hard = { term: 0, votedFor: undefined }, notes, changes } = medium
    const { random, witness } = this.#world
    changes.length = Math.floor(changes.length * (1 - random.next() ** 2))
    medium.log = new MemoryLogStore()
    witness.forget(this.#host.id)
    for (const change of changes) void change(medium.log)
    const [{ lastIndex }, { commit }] = await Promise.all([before.open(), medium.log.open()])
    const end =
      what === 'tail'
        ? { index: Number.MAX_SAFE_INTEGER, term: hard.term }
        : { index: lastIndex, term: await before.term(lastIndex) }
    medium.hard = { ...hard, loss: laterLoss(hard.loss, { ...end, reason: what }) }
    await medium.log.persist({
      hard: medium.hard,
      truncateFrom: undefined,
      entries: [],
      commit,
      ...(notes && { notes }),
    })
  }

  /** While the server runs. The next process reads the entry correctly. */
  rot(index: LogIndex): void {
    this.#rottenIndex = index
  }

  /** A server that is still starting only writes to files that exist. */
  get #isFull(): boolean {
    return this.#host.server !== undefined && this.#world.heap.nowMs < this.medium.fullUntilMs
  }

  #apply(change: Change): Promise<void> {
    this.medium.changes.push(change)
    return change(this.medium.log)
  }

  #write({ hard, notes = this.medium.notes }: Pick<Write, 'hard' | 'notes'>, change: Change): Promise<void> {
    const sync = (): Promise<void> => {
      Object.assign(this.medium, { hard, notes })
      return this.#apply(change)
    }
    this.#inFlight = sync
    if (this.health === 'hanging') return new Promise(() => {})
    return this.#take(() => {
      this.hasFailed ||= this.health === 'failing'
      if (this.health === 'failing') return Promise.reject(new Error('input/output error'))
      if (this.#isFull) return Promise.reject(full())
      this.#inFlight = undefined
      return sync()
    })
  }

  #take<T>(run: () => Promise<T>): Promise<T> {
    if (this.#isLeft) return new Promise(() => {})
    const { heap, random, scenario } = this.#world
    const { extraMs, frozenUntilMs } = this.medium
    const delayMs = Math.max(0, frozenUntilMs - heap.nowMs) + extraMs + 2 * scenario.diskMs * random.next()
    return new Promise((resolve, reject) => {
      this.#host.later(delayMs, () => void run().then(resolve, reject))
    })
  }
}

function emptyMedium(): Medium {
  const timings = { extraMs: 0, frozenUntilMs: 0, fullUntilMs: 0 }
  return {
    log: new MemoryLogStore(),
    changes: [],
    hard: undefined,
    notes: undefined,
    isLost: false,
    ...timings,
  }
}

const full = (): Error => withShortage(new Error('no space left on device'), 'disk-full')
const rotten = (): Error => withDamage(new Error('a bit flipped'), 'an entry cannot be read')
