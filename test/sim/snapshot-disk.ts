import type { LogIndex } from '../../src/raft/core/types.ts'
import type { Chunks, SnapshotMeta, SnapshotStore, StoredSnapshot } from '../../src/raft/ports.ts'

interface Kept {
  readonly stored: StoredSnapshot
  readonly content: readonly Buffer[]
}

type Take = <T>(run: () => Promise<T>) => Promise<T>

/** Keeps the two newest snapshots. A crash or a full disk discards one that is being written. */
export class SnapshotDisk implements SnapshotStore {
  /** Newest first. */
  #kept: readonly Kept[] = []
  /** Runs an operation after the delay of the disk. */
  readonly #take: Take
  isFull = false

  constructor(take: Take) {
    this.#take = take
  }

  copy(): SnapshotDisk {
    const copy = new SnapshotDisk(this.#take)
    copy.#kept = this.#kept
    return copy
  }

  inherit(before: SnapshotDisk): void {
    this.#kept = before.#kept
    this.isFull = before.isFull
  }

  async makeRoom(): Promise<boolean> {
    if (this.isFull) this.#kept = this.#kept.slice(0, 1)
    return this.isFull
  }

  clear(): Promise<void> {
    return this.#take(async () => void (this.#kept = []))
  }

  async newest(): Promise<StoredSnapshot | undefined> {
    return this.#kept[0]?.stored
  }

  get newestIndex(): LogIndex {
    return this.#kept[0]?.stored.index ?? 0
  }

  async write(meta: SnapshotMeta, chunks: Chunks): Promise<StoredSnapshot> {
    const content: Buffer[] = []
    for await (const chunk of chunks) await this.#take(async () => content.push(chunk))
    return this.#take(async () => {
      if (this.isFull) throw new Error('no space left on device')
      const stored = { ...meta, size: Buffer.concat(content).length }
      const others = this.#kept.filter((each) => each.stored.index !== meta.index)
      const kept = [{ stored, content }, ...others].sort((a, b) => b.stored.index - a.stored.index)
      this.#kept = kept.slice(0, 2)
      return stored
    })
  }

  read({ index }: SnapshotMeta): Chunks {
    const kept = this.#kept.find(({ stored }) => stored.index === index)
    if (!kept) throw new Error(`there is no snapshot of ${index}`)
    return eachOf(kept.content)
  }

  /** The newest snapshot is damaged and moved aside. */
  rot(): void {
    this.#kept = this.#kept.slice(1)
  }
}

async function* eachOf(content: readonly Buffer[]): Chunks {
  yield* content
}
