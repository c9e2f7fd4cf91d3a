/** Rejects writes before the state outgrows the memory or the disk of a server. See DESIGN.md in this directory. */
import pLimit from 'p-limit'
import { formatBytes, MiB } from '../../formats/bytes.ts'
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Meter, Metrics } from '../../domain/metrics.ts'
import { memory } from '../../system/memory.ts'
import { writeBytesMax, type Command, type StateStore } from '../../state/index.ts'
import { lacksSpace } from '../../agent/membership/tags.ts'
import type { Quota } from './capacity.ts'
import { countedUsage, describeRemedy, describeUse, shortageOf } from './messages.ts'
import { priorityOf, type Priority } from './priority.ts'
import { SharedQuota, type SharedQuotaParts, type TaggedPool } from './shared-quota.ts'

const refreshMs = 5_000
/** The refresh interval while something is wrong, so that a remedy takes effect soon. */
const degradedRefreshMs = 1_000
/** Fractions of the quota: `quota-near` is raised when less than the first is free, and can be logged again above the second. */
const nearShare = 0.2
const calmShare = 0.3
const reserveShare = 1 / 8
const reserveBytesMin = MiB
/** How much of the reserve may be in use after a write. This gives each priority a part that leaks in the others cannot consume. */
const reserveShares: Readonly<Record<Exclude<Priority, 'data'>, number>> = {
  coordination: 0.5,
  deployment: 0.75,
  health: 1,
}
/** The fraction of the reserve by which deployments may let the catalog grow. */
const deploymentShare = 0.25
/** Far more than a lock, a session or an instance needs, so that a few large ones cannot drain the reserve. */
const reservedWriteBytesMax = 32_768
const queuedMax = 4_096

type Code = 'quota-near' | 'quota-exceeded' | 'disk-low' | 'disk-short' | 'memory-short'

export interface QuotaReport extends Quota {
  readonly usedBytes: number
  /** The part of `usedBytes` that key versions and tombstones take. */
  readonly historyBytes: number
}

export interface StateQuotaParts extends SharedQuotaParts {
  readonly state: StateStore
  readonly stores: Pick<StateStore, 'usage' | 'reclaim'>
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

export type QuotaSource = Pick<SharedQuota, 'current' | 'own' | 'announceIn' | 'floorToRecord'>

export class StateQuota {
  readonly #parts: StateQuotaParts
  readonly #shared: QuotaSource
  readonly #refusals: Meter
  #quota: Quota | undefined
  /** `StateReader.restores` when the quota was last refreshed. */
  #restores = 0
  /** Growth of the writes that were admitted, but not yet applied. */
  #pendingBytes = 0
  /** Size of the records when this server first needed the reserve. It is above the quota if that was lowered. */
  #reserveStart: number | undefined
  /** The smallest size of the catalog since a write last fitted into the quota. */
  #catalogStart: number | undefined
  #lastRefusedBytes = 0
  #isShortageLogged = false
  #logged: Code | undefined
  readonly #queue = pLimit(1)
  #cancelTimer = (): void => {}
  #leaveAccount = (): void => {}

  constructor(parts: StateQuotaParts, source: QuotaSource = new SharedQuota(parts)) {
    this.#parts = parts
    this.#shared = source
    const { metrics } = parts
    this.#refusals = metrics.meter('state.quota_refusals')
    metrics.gauge('state.used_bytes', () => this.report().usedBytes)
    metrics.gauge('state.quota_bytes', () => [this.report().bytes].find(Number.isFinite))
  }

  start(pool: TaggedPool): void {
    this.#shared.announceIn(pool)
    this.#leaveAccount = memory.addState(() => {
      const { recordBytes, historyBytes } = this.#parts.stores.usage()
      return recordBytes + historyBytes
    })
    const tick = (): void => {
      memory.trimCaches()
      this.#refresh()
      this.#logChange()
      this.#logShortage()
      const isDegraded =
        this.#logged !== undefined || this.#isShortageLogged || this.#parts.disk?.warning !== undefined
      this.#cancelTimer = this.#parts.clock.after(isDegraded ? degradedRefreshMs : refreshMs, tick)
    }
    tick()
  }

  stop(): void {
    this.#cancelTimer()
    this.#leaveAccount()
  }

  /** At most a few seconds old, and much cheaper than `report`. */
  get recent(): Quota {
    return this.#quota ?? this.#refresh()
  }

  /** `bytes` is `Infinity` if there is no quota. */
  report(): QuotaReport {
    const quota = this.#refresh()
    const { recordBytes, historyBytes } = countedUsage(this.#parts.stores.usage(), quota)
    return { ...quota, usedBytes: recordBytes + historyBytes, historyBytes }
  }

  /** What an operator should know now. Empty if all is well. */
  conditions(): readonly Condition<Code>[] {
    this.#refresh()
    const warning = this.#parts.disk?.warning
    const ofDisk: Condition<Code>[] = warning === undefined ? [] : [{ code: 'disk-low', message: warning }]
    return [this.#condition() ?? [], ofDisk, this.#shortage() ?? []].flat()
  }

  floorToRecord(): string | undefined {
    return this.#shared.floorToRecord()
  }

  /**
   * Calls `propose`, which must settle when the command was applied or given up. Rejects with `limits.state-quota` instead
   * if there is no room for the command. `state` is the store that it changes.
   */
  admit<T>(command: Command, propose: () => Promise<T>, state = this.#parts.state): Promise<T> {
    const { recordBytes } = this.#parts.stores.usage()
    const isOverrun = this.#reserveStart !== undefined && recordBytes > this.#reserveEnd(1)
    const waiting = this.#queue.activeCount + this.#queue.pendingCount
    if (!isOverrun && waiting === 0) return this.#admitNow(command, propose, state)
    // Each write is judged by the applied state, so concurrent writes could all claim the same freed bytes. Serializing them prevents that.
    if (waiting >= queuedMax) return Promise.reject(failure('raft.overloaded', { waiting }))
    return this.#queue(() => this.#admitNow(command, propose, state))
  }

  /** Throws `limits.state-quota` if the records of a snapshot do not fit. A backup of a full cluster always does. */
  admitRestore(restoredBytes: number): void {
    const quota = this.#refresh()
    const { recordBytes } = this.#parts.stores.usage()
    const allowed = quota.fullServer === undefined ? quota.bytes + reserveOf(quota) : 0
    if (restoredBytes <= Math.max(allowed, recordBytes)) return
    this.#refusals.add(1)
    const size = `the snapshot needs at least ${formatBytes(restoredBytes)}, and the quota is ${formatBytes(quota.bytes)}`
    throw failure('limits.state-quota', { reason: `${size}. ${describeRemedy(quota, { canDelete: false })}` })
  }

  async #admitNow<T>(command: Command, propose: () => Promise<T>, state: StateStore): Promise<T> {
    const bytes = this.#checkGrowth(command, state)
    this.#pendingBytes += bytes
    try {
      return await propose()
    } finally {
      this.#pendingBytes -= bytes
    }
  }

  /** Returns the growth, or throws if it is not allowed. */
  #checkGrowth(command: Command, state: StateStore): number {
    const { stores, raft } = this.#parts
    const nodeLimitError = state.nodeLimitError(command)
    if (nodeLimitError !== undefined) throw failure('api.too-large', { reason: nodeLimitError })
    const known = this.#quota ?? this.#refresh()
    const room = this.#room(known) - this.#pendingBytes
    const bytes = Math.max(0, state.growth(command, room))
    if (bytes > writeBytesMax) throw tooLarge(bytes)
    if (bytes > 0 && bytes <= room) this.#catalogStart = undefined
    if (room - bytes >= known.bytes * nearShare) return bytes
    const quota = this.#refresh()
    if (bytes > room) stores.reclaim()
    this.#logChange()
    const { recordBytes, catalogBytes } = stores.usage()
    this.#reserveStart = Math.min(this.#reserveStart ?? recordBytes, recordBytes)
    if (bytes === 0 || bytes <= this.#room(quota) - this.#pendingBytes) return bytes
    this.#catalogStart = Math.min(this.#catalogStart ?? catalogBytes, catalogBytes)
    const priority = priorityOf(command, state)
    const mayUseReserve = priority === 'health' || (priority !== 'data' && bytes <= reservedWriteBytesMax)
    if (mayUseReserve && this.#pendingBytes + bytes <= this.#reserveRoom(priority, quota)) return bytes
    // The state of another server may be out of date, and the caller can find the leader.
    if (raft.status().role !== 'leader') throw failure('raft.not-leader')
    throw this.#refusal(quota, { bytes, isReserveEmpty: mayUseReserve })
  }

  #refusal(quota: Quota, write: { readonly bytes: number; readonly isReserveEmpty: boolean }): Error {
    this.#refusals.add(1)
    this.#lastRefusedBytes = write.bytes
    this.#logChange()
    const pending = this.#pendingBytes > 0 ? `, pending writes add ${formatBytes(this.#pendingBytes)}` : ''
    const reserve = write.isReserveEmpty
      ? '; the reserve for locks, sessions, deployments and check results is used up too'
      : ''
    const use = `${describeUse(this.#parts.stores.usage(), quota)}${pending}`
    const reason = `${use}, and this write would add ${formatBytes(write.bytes)}${reserve}. ${describeRemedy(quota)}`
    return failure('limits.state-quota', { reason })
  }

  #room(quota: Quota): number {
    if (quota.fullServer !== undefined) return 0
    const { recordBytes, historyBytes } = countedUsage(this.#parts.stores.usage(), quota)
    return quota.bytes - recordBytes - historyBytes
  }

  #reserveRoom(priority: keyof typeof reserveShares, quota: Quota): number {
    const { recordBytes, catalogBytes } = this.#parts.stores.usage()
    const room = this.#reserveEnd(reserveShares[priority]) - recordBytes
    if (priority !== 'deployment') return room
    const grownBytes = catalogBytes - (this.#catalogStart ?? catalogBytes)
    return Math.min(room, deploymentShare * reserveOf(quota) - grownBytes)
  }

  /** The size of the records at which this share of the reserve is used up. */
  #reserveEnd(share: number): number {
    const quota = this.#quota ?? this.#refresh()
    return Math.max(growthLimit(quota), this.#reserveStart ?? 0) + share * reserveOf(quota)
  }

  #refresh(): Quota {
    const quota = this.#shared.current()
    const { restores } = this.#parts.state
    const isLower = this.#quota !== undefined && growthLimit(quota) < growthLimit(this.#quota)
    if (isLower || restores !== this.#restores) this.#reserveStart = this.#catalogStart = undefined
    this.#restores = restores
    return (this.#quota = quota)
  }

  #condition(): Condition<Code> | undefined {
    const quota = this.#quota ?? this.#refresh()
    const room = this.#room(quota)
    if (!quota.hasMajority || room >= quota.bytes * nearShare) return undefined
    const isExceeded = room < Math.max(this.#lastRefusedBytes, Math.min(quota.bytes / 50, MiB))
    const use = describeUse(this.#parts.stores.usage(), quota)
    const effect = isExceeded ? 'are refused' : 'will be refused at the quota'
    const message = `${use}; writes that add data ${effect}. ${describeRemedy(quota)}`
    return { code: isExceeded ? 'quota-exceeded' : 'quota-near', message }
  }

  #shortage(): Condition<Code> | undefined {
    const { own } = this.#shared
    if (!own || !lacksSpace(own)) return undefined
    const { stores, servers, nodeId } = this.#parts
    const use = describeUse(stores.usage(), this.#quota ?? this.#refresh())
    return shortageOf(own, use, servers.nameOf(nodeId) ?? nodeId)
  }

  #logShortage(): void {
    const { log } = this.#parts
    const shortage = this.#shortage()
    if (shortage && !this.#isShortageLogged) log.warn(shortage.message, { condition: shortage.code })
    if (!shortage && this.#isShortageLogged) log.info('this server has room for the state again')
    this.#isShortageLogged = shortage !== undefined
  }

  /** Logs each condition once, until there is clearly enough room again. */
  #logChange(): void {
    const { log } = this.#parts
    const quota = this.#quota ?? this.#refresh()
    if (this.#logged !== undefined && this.#room(quota) >= quota.bytes * calmShare) {
      log.info('the state is well below its quota again')
      this.#logged = undefined
      this.#lastRefusedBytes = 0
    }
    if (this.#logged === 'quota-exceeded') return
    const condition = this.#condition()
    if (!condition || condition.code === this.#logged) return
    this.#logged = condition.code
    log.warn(condition.message, { condition: condition.code })
  }
}

const growthLimit = ({ bytes, fullServer }: Quota): number => (fullServer === undefined ? bytes : 0)

function reserveOf({ bytes }: Quota): number {
  return Math.max(reserveBytesMin, bytes * reserveShare)
}

function tooLarge(bytes: number): Error {
  const reason =
    `this write would add at least ${formatBytes(bytes)} to the state, but one write may add ${formatBytes(writeBytesMax)}; ` +
    'each check stores the names of its node and service and all tags, so use fewer or shorter ones'
  return failure('api.too-large', { reason })
}
