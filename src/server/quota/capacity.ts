/** How large a state each server can hold, and the quota that follows for the cluster. Pure. */
import { MiB } from '../../formats/bytes.ts'
import { reservedBytes } from '../../system/files/disk-space.ts'
import { lacksSpace, type Capacity } from '../../agent/membership/tags.ts'
import type { DiskUse } from '../../agent/telemetry/disk-watch.ts'
import { majorityOf } from '../raft-group/server-health.ts'

/** The heap of a server without data, after its caches have filled. */
const ownBytes = 96 * MiB
/** A restore builds a second state beside the first, and both may have used their reserve. */
const memoryShare = 0.4
/** The Raft log of a small state, and the space that snapshots leave free. */
const idleDiskBytes = 164 * MiB
/** Two snapshots, a third one being written, and the log back to the older one. */
const copiesOnDisk = 5
/** So that a cluster with tiny limits can still start and register its members. */
const capacityBytesMin = 4 * MiB
/** Free space changes all the time, and every change of a tag is gossiped to all members. */
const announcedChangeMin = 0.1
const upgradeHeadroom = 1.25
/** Fractions of a server's capacity: it is short of space from when the state exceeds the first until it falls below the second. */
const shortShare = 0.8
const recoveredShare = 0.7

export interface Resources {
  /** `limits.state_max_size`: undefined for the default, `Infinity` for no quota. */
  readonly settingBytes: number | undefined
  readonly memoryBytes: number
  /** Undefined without a data directory, or if the file system does not report it. */
  readonly disk: DiskUse | undefined
}

export function capacityOf({ settingBytes, memoryBytes, disk }: Resources): Capacity {
  const isDiskFull =
    settingBytes !== Infinity && disk !== undefined && disk.freeBytes < reservedBytes(disk.totalBytes)
  if (settingBytes !== undefined) return { bytes: settingBytes, source: 'setting', isDiskFull }
  const inMemory = atLeastMin((memoryBytes - ownBytes) * memoryShare)
  // A full disk is a failure of this server, which a majority tolerates. See `quotaOf`.
  const onDisk = disk && !isDiskFull ? atLeastMin(diskCapacity(disk)) : Infinity
  if (inMemory <= onDisk) return { bytes: inMemory, source: 'memory', isDiskFull }
  return { bytes: onDisk, source: 'disk', isDiskFull, memoryBytes: inMemory }
}

const atLeastMin = (bytes: number): number => Math.max(capacityBytesMin, Math.floor(bytes))

/** Counts the files of Raft as available, so that the result does not change with each snapshot. */
function diskCapacity({ freeBytes, totalBytes, raftBytes }: DiskUse): number {
  return (freeBytes + raftBytes - Math.min(idleDiskBytes, totalBytes * 0.6)) / copiesOnDisk
}

export function isWorthAnnouncing(fresh: Capacity, announced: Capacity): boolean {
  if (fresh.source !== announced.source || fresh.isDiskFull !== announced.isDiskFull) return true
  if (fresh.source !== 'disk') return fresh.bytes !== announced.bytes
  return Math.abs(fresh.bytes - announced.bytes) > announced.bytes * announcedChangeMin
}

export interface Voter {
  readonly name: string
  readonly isLeader: boolean
  readonly isAlive: boolean
  /** Undefined for releases without quotas, and for servers that gossip does not know. */
  readonly capacity: Capacity | undefined
}

/** Keeps a cluster writable if its state already exceeded the default when quotas were introduced. */
export interface UpgradeFloor {
  readonly bytes: number
  /** The smallest capacity at that time. The floor shrinks in proportion on servers with less. */
  readonly capacityBytes: number
}

/** The floor of clusters that have always had quotas. */
export const noFloor: UpgradeFloor = { bytes: 0, capacityBytes: 1 }

export function floorFor(usedBytes: number, voters: readonly Voter[]): UpgradeFloor {
  const defaults = voters.flatMap(({ capacity }) =>
    capacity && capacity.source !== 'setting' ? capacity.bytes : [],
  )
  const bytes = Math.ceil(usedBytes * upgradeHeadroom)
  return { bytes, capacityBytes: Math.max(1, Math.min(bytes, ...defaults)) }
}

export const formatFloor = ({ bytes, capacityBytes }: UpgradeFloor): string => `${bytes}/${capacityBytes}`

export function parseFloor(text: string): UpgradeFloor {
  const [bytes = 0, capacityBytes = 1] = text.split('/').map(Number)
  return { bytes, capacityBytes }
}

export interface Quota {
  /** Set if this is the size limit of one namespace. */
  readonly namespace?: string
  readonly bytes: number
  /** The voter whose capacity it is. */
  readonly server: string
  readonly source: Capacity['source'] | 'upgrade'
  /** A server with a full disk that is needed for a majority. If there is one, the state must not grow at all. */
  readonly fullServer: string | undefined
  /** The voters that are not running. A larger one may raise the quota when it returns, a smaller one when it is removed. */
  readonly absent: readonly string[]
  /** False while gossip knows too few running voters, as at a start. The quota is then that of the known ones. */
  readonly hasMajority: boolean
}

type Bound = Pick<Quota, 'bytes' | 'server' | 'source'>

/** What a majority of running voters can hold, and the setting of every voter allows. */
export function quotaOf(voters: readonly Voter[], floor: UpgradeFloor): Quota {
  const running = voters.filter(({ isAlive }) => isAlive)
  const majority = running.toSorted(roomierFirst).slice(0, majorityOf(voters.length))
  const settings = voters.filter(({ capacity }) => capacity?.source === 'setting')
  // A server with a setting does not report its memory, and is not assumed to have more than all others.
  const largest = voters.flatMap(memoryBound).toSorted((a, b) => b.bytes - a.bytes)
  const bounds = [...[...settings, ...majority].flatMap(boundOf), ...largest.slice(0, 1)]
  let smallest: Bound = { bytes: Infinity, server: '', source: 'setting' }
  for (const bound of bounds.map((each) => withFloor(each, floor)))
    if (bound.bytes < smallest.bytes) smallest = bound
  return {
    ...smallest,
    fullServer: majority.find(({ capacity }) => capacity?.isDiskFull)?.name,
    absent: voters.filter(({ isAlive }) => !isAlive).map(({ name }) => name),
    hasMajority: running.length >= majorityOf(voters.length),
  }
}

function boundOf({ name: server, capacity }: Voter): readonly Bound[] {
  return capacity ? [{ server, source: capacity.source, bytes: capacity.bytes }] : []
}

function memoryBound({ name: server, capacity }: Voter): readonly Bound[] {
  const bytes = capacity?.source === 'memory' ? capacity.bytes : capacity?.memoryBytes
  return bytes === undefined ? [] : [{ server, source: 'memory', bytes }]
}

function withFloor(bound: Bound, floor: UpgradeFloor): Bound {
  const raised = Math.floor(floor.bytes * Math.min(1, bound.bytes / floor.capacityBytes))
  return bound.source !== 'setting' && raised > bound.bytes
    ? { ...bound, bytes: raised, source: 'upgrade' }
    : bound
}

/** `Infinity` if the server does not report it. */
function roomOf(capacity: Capacity | undefined): number {
  if (capacity?.isDiskFull) return 0
  return capacity && capacity.source !== 'setting' ? capacity.bytes : Infinity
}

interface Sized {
  readonly capacity?: Capacity | undefined
}

function roomierFirst(a: Sized, b: Sized): number {
  return Math.sign(roomOf(b.capacity) - roomOf(a.capacity)) || 0
}

interface Demand {
  readonly quota: Quota
  readonly floor: UpgradeFloor
  readonly usedBytes: number
}

/**
 * Whether a server can hold clearly less than the quota, and the state is near that limit. No two servers have exactly the same memory or
 * free space, so being the smallest is not a fault.
 */
export function isShort(capacity: Capacity, { quota, floor, usedBytes }: Demand): boolean {
  const { source } = capacity
  if (source === 'setting') return false
  const { bytes } = withFloor({ server: '', source, bytes: capacity.bytes }, floor)
  const share = capacity.isShort ? recoveredShare : shortShare
  // The Raft log needs space even for an empty state.
  const neededBytes = source === 'disk' ? Math.max(usedBytes, capacityBytesMin) : usedBytes
  return bytes < quota.bytes * (1 - announcedChangeMin) && neededBytes > bytes * share
}

/**
 * Returns the candidate with the most capacity. If the leader lacks space, the successor must have more, so that it does not hand
 * leadership back.
 */
export function successorOf<Server extends Sized>(
  own: Capacity | undefined,
  candidates: readonly Server[],
): Server | undefined {
  const ownBytes = lacksSpace(own) ? Math.max(capacityBytesMin, roomOf(own)) : 0
  return candidates.filter(({ capacity }) => roomOf(capacity) > ownBytes).toSorted(roomierFirst)[0]
}
