/** How large a state each server can hold, and the quota that follows for the cluster. Pure. */
import { MiB } from '../../base/syntax/bytes.ts'
import { reservedBytes } from '../../base/files/disk-space.ts'
import type { Capacity } from '../../agent/membership/tags.ts'
import type { DiskUse } from '../../agent/telemetry/disk-watch.ts'

/** The heap of a server without data, including the area for new objects. */
const idleHeapBytes = 56 * MiB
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
  const inMemory = (memoryBytes - idleHeapBytes) * memoryShare
  // A full disk is a failure of this server, which a majority tolerates. See `quotaOf`.
  const onDisk = disk && !isDiskFull ? diskCapacity(disk) : Infinity
  const bytes = Math.max(capacityBytesMin, Math.floor(Math.min(inMemory, onDisk)))
  return { bytes, source: onDisk < inMemory ? 'disk' : 'memory', isDiskFull }
}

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

/** Keeps a cluster writable whose state was already larger than the default when it got quotas. */
export interface UpgradeFloor {
  readonly bytes: number
  /** The smallest capacity at that time. The floor shrinks in proportion on servers with less. */
  readonly capacityBytes: number
}

/** Of clusters that had quotas from their start. */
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
  readonly bytes: number
  /** The voter with the smallest capacity. */
  readonly server: string
  readonly source: Capacity['source'] | 'upgrade'
  /** A server with a full disk that the cluster depends on. If there is one, the state must not grow at all. */
  readonly fullServer: string | undefined
}

export function quotaOf(voters: readonly Voter[], floor: UpgradeFloor): Quota {
  let quota: Quota = { bytes: Infinity, server: '', source: 'setting', fullServer: fullServerOf(voters) }
  for (const { name, capacity } of voters) {
    if (!capacity) continue
    const raised = Math.floor(floor.bytes * Math.min(1, capacity.bytes / floor.capacityBytes))
    const isRaised = capacity.source !== 'setting' && raised > capacity.bytes
    const bytes = isRaised ? raised : capacity.bytes
    if (bytes < quota.bytes)
      quota = { ...quota, bytes, server: name, source: isRaised ? 'upgrade' : capacity.source }
  }
  return quota
}

function fullServerOf(voters: readonly Voter[]): string | undefined {
  const full = voters.filter(({ capacity }) => capacity?.isDiskFull)
  const usable = voters.filter(({ isAlive, capacity }) => isAlive && !capacity?.isDiskFull)
  const needed = 2 * usable.length > voters.length ? full.filter(({ isLeader }) => isLeader) : full
  return needed[0]?.name
}
