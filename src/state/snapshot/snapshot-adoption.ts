/**
 * A snapshot of another cluster, or of this one before it was set up again, may contain indexes that our log
 * has not reached. Later writes must not appear older than the restored data, and clients may use the indexes
 * for check-and-set. So they stay, and all later entries are counted from there (`indexOffset`). Clusters with
 * format level 1 do not know such an offset: there, the indexes are lowered.
 */
import { failure } from '../../base/failure.ts'
import { encodeFrames, type Frame } from './frames.ts'
import type { AutopilotRecord, LockDelay, Stamped } from '../records.ts'
import {
  kinds,
  levelOfKind,
  type AccessBootstrap,
  type End,
  type Head,
  type IndexOffset,
  type IndexRow,
  type KeyRow,
  type VersionRow,
} from './snapshot-format.ts'
import { SnapshotReader } from './snapshot-reader.ts'
import { SnapshotFootprint } from '../usage/snapshot-footprint.ts'

export interface Owner {
  /** The last entry of our log. */
  readonly position: number
  readonly indexOffset: number
  /** Permanent properties of this cluster, which no snapshot changes. */
  readonly metadata: Head['metadata']
  /** The format level that all servers of this cluster support. A snapshot with a higher one is rewritten. */
  readonly formatLevel: number
}

/** Both methods throw `snapshot.damaged`. The output up to then is unusable. */
export interface Adoption {
  add(chunk: Buffer): Iterable<Buffer>
  /** Throws if the snapshot was incomplete. */
  end(): void
  /** The memory that the records read so far will take. */
  recordBytes(): number
}

export function adoption(owner: Owner): Adoption {
  let frames: Frame[] = []
  let offset = owner.indexOffset
  let count = 0
  const footprint = new SnapshotFootprint()
  const add = (kind: number, body: unknown): void => {
    frames.push([kind, body])
    footprint.add(kind, body)
    count += 1
  }
  const reader = new SnapshotReader((kind, body) => {
    // The offset of this cluster follows the head instead, so the records are counted anew.
    if (kind === kinds.indexOffset) return
    if (isDispensable(kind) && owner.formatLevel < levelOfKind(kind)) return
    if (kind === kinds.end) return add(kind, { records: count } satisfies End)
    if (kind === kinds.head && owner.formatLevel >= levelOfKind(kinds.indexOffset)) {
      offset = Math.max(offset, (body as Head).applied - owner.position)
    }
    add(kind, adopted(kind, body, { ...owner, applied: owner.position + offset }))
    if (kind === kinds.head && offset > 0) add(kinds.indexOffset, { offset } satisfies IndexOffset)
  })
  return {
    add(chunk) {
      frames = []
      reader.add(chunk)
      return encodeFrames(frames)
    },
    end: () => reader.end(),
    recordBytes: () => footprint.bytes,
  }
}

/** Without earlier versions of keys, a backup can still be restored in a cluster with an older level. */
const isDispensable = (kind: number): boolean => kind === kinds.versionLimits || kind === kinds.keyVersion

/** `applied` is the highest index that the result may have. */
function adopted(
  kind: number,
  body: unknown,
  { applied, metadata, formatLevel }: Owner & { readonly applied: number },
): unknown {
  const needed = levelOfKind(kind)
  if (needed > formatLevel) throw tooNew(needed, formatLevel)
  const lower = (index: number): number => Math.min(index, applied)
  switch (kind) {
    case kinds.head: {
      const head = body as Head
      const reaped = { reapedKeys: lower(head.reapedKeys), reapedScopes: lower(head.reapedScopes) }
      const own = { format: formatLevel, metadata }
      return { ...head, ...reaped, ...own, applied: lower(head.applied) } satisfies Head
    }
    case kinds.key: {
      const [key, value, flags, lockIndex, session, createIndex, modifyIndex, ...rest] = body as KeyRow
      const indexes = [lower(createIndex), lower(modifyIndex)] as const
      return [key, value, flags, lockIndex, session, ...indexes, ...rest] satisfies KeyRow
    }
    case kinds.endedKey:
    case kinds.endedPrefix:
    case kinds.endedScope:
    case kinds.scope: {
      const [name, index] = body as IndexRow
      return [name, lower(index)] satisfies IndexRow
    }
    case kinds.lockDelay: {
      const delay = body as LockDelay
      return { ...delay, since: lower(delay.since) }
    }
    case kinds.accessBootstrap:
      return { index: lower((body as AccessBootstrap).index) } satisfies AccessBootstrap
    case kinds.keyVersion: {
      const [key, value, flags, index, ...others] = body as VersionRow
      return [key, value, flags, lower(index), ...others] satisfies VersionRow
    }
    case kinds.autopilot: {
      const record = body as AutopilotRecord
      // Servers of older releases can only read whole numbers here.
      const wholeMs = Math.max(0, Math.round(record.serverStabilizationMs))
      const serverStabilizationMs = Math.min(wholeMs, Number.MAX_SAFE_INTEGER)
      const [createIndex, modifyIndex] = [lower(record.createIndex), lower(record.modifyIndex)]
      return { ...record, serverStabilizationMs, createIndex, modifyIndex } satisfies AutopilotRecord
    }
    case kinds.versionLimits:
    case kinds.coordinate:
      return body
    default: {
      const record = body as Stamped
      const { createIndex, modifyIndex } = record
      return { ...record, createIndex: lower(createIndex), modifyIndex: lower(modifyIndex) }
    }
  }
}

function tooNew(needed: number, formatLevel: number): Error {
  const reason = `it contains records of format level ${needed}, but this cluster has level ${formatLevel}; update all of its servers first`
  return failure('snapshot.damaged', { reason })
}
