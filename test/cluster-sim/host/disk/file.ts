/** The content of a file, and what of it a loss of power may undo. */
import { kernel } from '../kernel/kernel.ts'

export const blockBytes = 4_096
const sectorBytes = 512
/** Linux has written a dirty page by then: `dirty_expire_centisecs` plus `dirty_writeback_centisecs`. */
const writeBackMs = 35_000

interface UnsyncedWrite {
  readonly atMs: number
  readonly start: number
  readonly end: number
  readonly oldSize: number
  readonly oldBytes: Buffer
}

export const blocksOf = (bytes: number): number => Math.ceil(bytes / blockBytes)

export class File {
  size = 0
  mode = 0o640
  modifiedMs = 0
  /** Whether a sync must commit the journal, because the file is new or has grown. */
  hasNewMetadata = true
  /** All zeros beyond `size`. */
  #bytes = Buffer.alloc(0)
  #unsynced: UnsyncedWrite[] = []

  /** A view, which the next write changes. */
  get content(): Buffer {
    return this.#bytes.subarray(0, this.size)
  }

  write(bytes: Uint8Array, start: number): void {
    const { nowMs } = kernel()
    const end = start + bytes.length
    this.#writeBack()
    const oldBytes = Buffer.from(this.content.subarray(start, end))
    this.#unsynced.push({ atMs: nowMs, start, end, oldSize: this.size, oldBytes })
    if (end > this.size) this.resize(end)
    this.#bytes.set(bytes, start)
  }

  resize(size: number): void {
    if (size > this.#bytes.length) {
      const { content } = this
      this.#bytes = Buffer.alloc(Math.max(size, 2 * this.#bytes.length))
      content.copy(this.#bytes)
    }
    if (size < this.size) this.#bytes.fill(0, size, this.size)
    this.size = size
    this.hasNewMetadata = true
  }

  sync(): void {
    this.beginSync()()
  }

  /** Returns its end. */
  beginSync(): () => void {
    const last = this.#unsynced.at(-1)
    return () => {
      if (last) this.#unsynced.splice(0, this.#unsynced.indexOf(last) + 1)
      if (this.#unsynced.length === 0) this.hasNewMetadata = false
    }
  }

  /** Keeps the unsynced writes up to some point, which may be a boundary of sectors inside one of them. */
  losePower(): void {
    const { random } = kernel()
    this.#writeBack()
    const writes = this.#unsynced
    if (writes.length > 0) {
      const fate = (['kept', 'lost', 'cut short'] as const)[random.below(3)]
      const keptCount = fate === 'kept' ? writes.length : fate === 'lost' ? 0 : random.below(writes.length)
      for (const [at, write] of [...writes.entries()].slice(keptCount).toReversed()) {
        const isTorn = fate === 'cut short' && at === keptCount
        const cut = isTorn ? write.start + random.below(write.end - write.start) : 0
        this.#undo(write, Math.max(write.start, cut - (cut % sectorBytes)))
      }
    }
    this.sync()
  }

  #undo({ start, oldSize, oldBytes }: UnsyncedWrite, from: number): void {
    oldBytes.subarray(from - start).copy(this.#bytes, from)
    this.resize(from > start ? Math.max(oldSize, from) : oldSize)
  }

  #writeBack(): void {
    const writtenMs = kernel().nowMs - writeBackMs
    while (this.#unsynced[0] && this.#unsynced[0].atMs <= writtenMs) this.#unsynced.shift()
  }
}
