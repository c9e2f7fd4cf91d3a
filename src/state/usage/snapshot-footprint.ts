import type { CheckRecord, NodeRecord, ServiceRecord, SessionRecord } from '../records.ts'
import { storedCheckBytes } from '../catalog/host.ts'
import { kinds, type KeyRow } from '../snapshot/snapshot-format.ts'
import { foldCase } from '../topics.ts'
import { keyBytes, nodeBytes, serviceBytes, serviceNameBytes, sessionBytes } from './footprint.ts'

/** Adds up what the core's records in a snapshot will count as `StateUsage.recordBytes`, without keeping them. */
export class SnapshotFootprint {
  bytes = 0
  readonly #serviceNames = new Set<string>()

  add(kind: number, body: unknown): void {
    this.bytes += frameBytes(kind, body)
    if (kind !== kinds.service) return
    const name = foldCase((body as ServiceRecord).name)
    if (!this.#serviceNames.has(name)) this.bytes += serviceNameBytes(name)
    this.#serviceNames.add(name)
  }
}

function frameBytes(kind: number, body: unknown): number {
  switch (kind) {
    case kinds.key: {
      const [key, value, , , session, createIndex, , , expireMs] = body as KeyRow
      // Tombstones are history.
      return createIndex === 0
        ? 0
        : keyBytes({ key, value, session, ...(expireMs !== undefined && { expireMs }) })
    }
    case kinds.node:
      return nodeBytes(body as NodeRecord)
    case kinds.service:
      return serviceBytes(body as ServiceRecord, (body as ServiceRecord).node)
    case kinds.check:
      return storedCheckBytes(body as CheckRecord)
    case kinds.session:
      return sessionBytes(body as SessionRecord)
    default:
      return 0
  }
}
