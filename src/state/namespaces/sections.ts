/**
 * A snapshot begins with the store of `default`. Each other namespace follows as a *section*: a frame with its
 * name, and then a complete snapshot of its store.
 */
import { failure } from '../../base/failure.ts'
import { namespaceFault } from '../../domain/namespace.ts'
import { readSnapshot, type ListedRecord, type Table } from '../index.ts'
import type { OnRecord } from '../snapshot/snapshot-adoption.ts'
import { sectionKind } from '../snapshot/snapshot-format.ts'
import { hasOwnStore, namespaceTable, type NamespaceRecord } from './table.ts'

/** Both methods throw `snapshot.damaged`. */
export interface ChunkReader {
  add(chunk: Buffer): void
  end(): void
}

/** Of every frame: its kind, and the length of its body. */
const headBytes = 5
const nameBytesMax = 63

export function sectionFrame(name: string): Buffer {
  return Buffer.from([sectionKind, 0, 0, 0, name.length, ...Buffer.from(name)])
}

/**
 * Passes each section to its own reader, without copying. A file that is cut off between two sections looks
 * complete to each of them, so the sections must also match the namespaces that `default` lists.
 */
export class SectionReader implements ChunkReader {
  readonly #open: (name: string) => ChunkReader
  readonly #awaited = new Set<string>()
  #current: ChunkReader
  /** The head of the present frame so far. Of a section's frame, also the name. */
  readonly #head = Buffer.alloc(headBytes + nameBytesMax)
  #headLength = 0
  /** The rest of the present frame's body. */
  #bodyBytes = 0

  constructor(openDefault: (onRecord: OnRecord) => ChunkReader, open: (name: string) => ChunkReader) {
    this.#open = open
    this.#current = openDefault((kind, body) => {
      const listed = body as NamespaceRecord
      if (kind === namespaceTable.snapshotKind && hasOwnStore(listed)) this.#awaited.add(listed.name)
    })
  }

  add(chunk: Buffer): void {
    let passed = 0
    for (let at = 0; at < chunk.length;) {
      const skipped = Math.min(this.#bodyBytes, chunk.length - at)
      this.#bodyBytes -= skipped
      at += skipped
      if (at === chunk.length) break
      this.#head[this.#headLength++] = chunk.readUInt8(at++)
      if (this.#head[0] === sectionKind) {
        if (at - 1 > passed) this.#current.add(chunk.subarray(passed, at - 1))
        passed = at
        this.#beginIfNamed()
      } else if (this.#headLength === headBytes) {
        this.#bodyBytes = this.#head.readUInt32BE(1)
        this.#headLength = 0
      }
    }
    if (passed < chunk.length) this.#current.add(chunk.subarray(passed))
  }

  end(): void {
    this.#current.end()
    const [missing] = this.#awaited
    if (missing !== undefined)
      throw damagedError(`it lacks the content of namespace ${JSON.stringify(missing)}`)
    if (this.#headLength > 0) throw damagedError('there is data after its end')
  }

  #beginIfNamed(): void {
    if (this.#headLength < headBytes) return
    const nameBytes = this.#head.readUInt32BE(1)
    if (nameBytes > nameBytesMax) throw damagedError('the name of a section is too long')
    if (this.#headLength < headBytes + nameBytes) return
    const name = this.#head.toString('latin1', headBytes, this.#headLength)
    this.#headLength = 0
    this.#current.end()
    if (!this.#awaited.delete(name) || namespaceFault(name) !== undefined)
      throw damagedError(`it has an unexpected section ${JSON.stringify(name)}`)
    this.#current = this.#open(name)
  }
}

const damagedError = (reason: string): Error => failure('snapshot.damaged', { reason })

/** Like `readSnapshot`, for all namespaces. The name is undefined for the records of `default`. */
export function readSections(
  tables: readonly Table[],
  take: (record: ListedRecord, namespace: string | undefined) => void,
): ChunkReader {
  return new SectionReader(
    (onRecord) =>
      readSnapshot(tables, (listed) => {
        if (listed.type === 'declared') onRecord(listed.table.snapshotKind, listed.record)
        take(listed, undefined)
      }),
    (name) => readSnapshot(tables, (listed) => take(listed, name)),
  )
}
