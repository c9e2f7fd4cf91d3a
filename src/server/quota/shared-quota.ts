/** Announces the capacity of this server, and derives the quota of the cluster from those of all voters. */
import type { GossipPool } from '../../gossip/index.ts'
import type { RaftServer } from '../../raft/index.ts'
import type { StateReader } from '../../state/index.ts'
import type { Limits } from '../../config/limits.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { capacityTag, formatCapacity, type Capacity } from '../../agent/membership/tags.ts'
import type { DiskWatch } from '../../agent/telemetry/disk-watch.ts'
import { memoryLimitBytes } from '../../system/memory.ts'
import {
  capacityOf,
  floorFor,
  formatFloor,
  isShort,
  isWorthAnnouncing,
  parseFloor,
  quotaOf,
  type Quota,
  type UpgradeFloor,
  type Voter,
} from './capacity.ts'
import { countedUsage } from './messages.ts'

export type TaggedPool = Pick<GossipPool, 'self' | 'setTags'>

export interface SharedQuotaParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly state: Pick<StateReader, 'metadata' | 'catalog'>
  /** What counts against the quota. */
  readonly stores: Pick<StateReader, 'usage'>
  readonly servers: Pick<ServerDirectory, 'all' | 'nameOf'>
  readonly nodeId: string
  /** The current settings. */
  readonly limits: () => Pick<Limits, 'stateBytesMax'>
  readonly disk: Pick<DiskWatch, 'use' | 'warning'> | undefined
  /** What this process may use by default. */
  readonly memoryBytes?: number
}

export class SharedQuota {
  readonly #parts: SharedQuotaParts
  readonly #memoryBytes: number
  #pool: TaggedPool | undefined
  #own: Capacity | undefined
  /** Set when this server leads before the floor is in the log. Otherwise the floor would rise with every write. */
  #pendingFloor: UpgradeFloor | undefined

  constructor(parts: SharedQuotaParts) {
    this.#parts = parts
    this.#memoryBytes = parts.memoryBytes ?? memoryLimitBytes()
  }

  announceIn(pool: TaggedPool): void {
    this.#pool = pool
    this.#own = undefined
    this.#measure()
  }

  current(): Quota {
    const voters = this.#voters()
    const floor = this.#floor(voters)
    const quota = quotaOf(voters, floor)
    const { recordBytes, historyBytes } = countedUsage(this.#parts.stores.usage(), quota)
    const own = this.#measure()
    const isShortNow = isShort(own, { quota, floor, usedBytes: recordBytes + historyBytes })
    if (isShortNow !== own.isShort) this.#announce({ ...own, isShort: isShortNow })
    return quota
  }

  /** As of the last call of `current`. */
  get own(): Capacity | undefined {
    return this.#own
  }

  /** The value for the metadata `quota-floor`, if the leader should write it now. */
  floorToRecord(): string | undefined {
    const { state } = this.#parts
    if (state.metadata('quota-floor') !== undefined) return undefined
    return formatFloor(this.#floor(this.#voters()))
  }

  #measure(): Capacity {
    const { limits, disk } = this.#parts
    const fresh = capacityOf({
      settingBytes: limits().stateBytesMax,
      memoryBytes: this.#memoryBytes,
      disk: disk?.use,
    })
    if (this.#own && !isWorthAnnouncing(fresh, this.#own)) return this.#own
    return this.#announce({ ...fresh, isShort: this.#own?.isShort ?? false })
  }

  #announce(capacity: Capacity): Capacity {
    this.#own = capacity
    this.#pool?.setTags({ ...this.#pool.self().tags, [capacityTag]: formatCapacity(capacity) })
    return capacity
  }

  #voters(): readonly Voter[] {
    const { raft, state, servers, nodeId } = this.#parts
    const { configuration, leader } = raft.status()
    const own = this.#measure()
    const members = new Map(Array.from(servers.all(), (member) => [member.id, member]))
    const ids = configuration.servers.filter(({ voter }) => voter).map(({ id }) => id)
    return (ids.length > 0 ? ids : [nodeId]).map((id) => {
      const member = members.get(id)
      const known = {
        name: servers.nameOf(id) ?? state.catalog.nodeById(id)?.name ?? id,
        isLeader: id === leader,
      }
      if (id === nodeId) return { ...known, isAlive: true, capacity: own }
      return { ...known, isAlive: member?.status === 'alive', capacity: member?.capacity }
    })
  }

  #floor(voters: readonly Voter[]): UpgradeFloor {
    const { raft, state } = this.#parts
    const recorded = state.metadata('quota-floor')
    if (recorded !== undefined) return parseFloor(recorded)
    const { recordBytes, historyBytes } = this.#parts.stores.usage()
    const floor = this.#pendingFloor ?? floorFor(recordBytes + historyBytes, voters)
    const { role, ready } = raft.status()
    if (role === 'leader' && ready) this.#pendingFloor = floor
    return floor
  }
}
