/** Compares the message of a service with its stored rows. Pure. */
import { hash } from 'node:crypto'
import type { Steps } from '../../../base/steps.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { instancesIn } from '../protocol/messages.ts'
import { PeerError } from '../protocol/peer-error.ts'
import { importKey, type ImportData } from '../state/imports.ts'
import { importRow, type ImportPlace } from './import-row.ts'

export interface Replacement {
  readonly before: ImportData
  readonly after: ImportData
}

/** The key of each instance's row, by the digest of its bytes. */
export type KnownInstances = ReadonlyMap<string, string>

export interface ServiceDiff {
  readonly added: readonly ImportData[]
  readonly changed: readonly Replacement[]
  readonly removed: readonly ImportData[]
  /** False if at most the health of rows changes, or rows go. */
  readonly mayGrow: boolean
  /** Valid once the whole difference is stored. */
  readonly known: KnownInstances
  readonly skipped: number
  /** Why the first of those is skipped. */
  readonly fault: string | undefined
}

export interface StoredService {
  /** Case-folded. */
  readonly name: string
  readonly rows: readonly ImportData[]
  /** Each message has the whole service. The instances that are stored as sent need not be decoded again. */
  readonly known: KnownInstances | undefined
}

/** Far more than fit into a message if they are valid. An empty one takes two bytes, but microseconds to refuse. */
const skippedMax = 100_000

/** Throws a `PeerError` if the message as a whole is unusable. */
export function* diffService(
  message: Buffer,
  service: StoredService,
  place: ImportPlace,
): Steps<ServiceDiff> {
  const unmatched = new Map<string, ImportData>()
  for (const row of service.rows) {
    unmatched.set(importKey(row), row)
    yield
  }
  const added: ImportData[] = []
  const changed: Replacement[] = []
  const known = new Map<string, string>()
  const seen = new Set<string>()
  let mayGrow = false
  const match = (bytes: Buffer): void => {
    const digest = hash('sha256', bytes, 'base64')
    const knownKey = service.known?.get(digest)
    const isStored = knownKey !== undefined && unmatched.has(knownKey)
    const after = isStored ? unmatched.get(knownKey) : importRow(bytes, service.name, place)
    if (!after) return
    const key = isStored ? knownKey : importKey(after)
    if (seen.has(key)) throw new PeerError('protocol', 'it has the node and the ID of another one')
    const before = unmatched.get(key)
    const hasSameContent = before && (before === after || differsOnlyInStatus({ before, after }))
    mayGrow ||= !hasSameContent
    if (!before) added.push(after)
    else if (!hasSameContent || before.status !== after.status) changed.push({ before, after })
    unmatched.delete(key)
    seen.add(key)
    known.set(digest, key)
  }
  let skipped = 0
  let fault: string | undefined
  for (const bytes of instancesIn(message)) {
    try {
      if (bytes) match(bytes)
    } catch (error) {
      fault ??= (error as Error).message
      if (++skipped > skippedMax) throw new PeerError('limit', `over ${skippedMax} instances are invalid`)
    }
    yield
  }
  return { added, changed, removed: [...unmatched.values()], mayGrow, known, skipped, fault }
}

export const differsOnlyInStatus = ({ before, after }: Replacement): boolean =>
  before.datacenter === after.datacenter &&
  sameContent(before.node, after.node) &&
  sameContent(before.service, after.service)
