import { invariant } from '../../base/invariant.ts'
import type { Chunks, SnapshotMeta, SnapshotStore, StoredSnapshot } from '../ports.ts'

interface SnapshotWithContent {
  readonly stored: StoredSnapshot
  readonly content: readonly Buffer[]
}

/** Stores the newest snapshot in memory, for `-dev`, tests and the simulator. */
export class MemorySnapshotStore implements SnapshotStore {
  #kept: SnapshotWithContent | undefined

  async newest(): Promise<StoredSnapshot | undefined> {
    return this.#kept?.stored
  }

  async write(meta: SnapshotMeta, chunks: Chunks): Promise<StoredSnapshot> {
    const content: Buffer[] = []
    let size = 0
    for await (const chunk of chunks) {
      content.push(chunk)
      size += chunk.length
    }
    const stored = { ...meta, size }
    if (meta.index >= (this.#kept?.stored.index ?? 0)) this.#kept = { stored, content }
    return stored
  }

  read({ index }: SnapshotMeta): Chunks {
    const kept = this.#kept
    invariant(kept?.stored.index === index, 'only the newest snapshot can be read', { index })
    return eachOf(kept.content)
  }

  async makeRoom(): Promise<boolean> {
    return false
  }

  async clear(): Promise<void> {
    this.#kept = undefined
  }
}

async function* eachOf(content: readonly Buffer[]): Chunks {
  yield* content
}
