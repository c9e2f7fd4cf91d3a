/**
 * Puts records with named fields into blocks of rows, which refer to a dictionary for their names and short values. What
 * is stored once is decoded once, and the restored records share it in memory.
 */
import { Packr, RESET_BUFFER_MODE } from 'msgpackr'
import { isObject } from '../../records/types.ts'
import type { Frame } from './frames.ts'
import { blockKind, kinds, kindsOnNode } from './snapshot-format.ts'

/**
 * A row is the kind of a record, a cell with the names of its fields, and a cell for each field. A cell is the value itself,
 * unless it is negative: -1 stands for the first value of the dictionary, -2 for the second, and so on.
 */
type Block = readonly [
  /** The length of the dictionary before this block. With 0, a new one begins. */
  known: number,
  added: readonly unknown[],
  rows: readonly unknown[],
]

/** A block ends after the record with which it has about this size. It is read in one step. */
const blockBytes = 4_096
const cellBytes = 3
/** A new dictionary begins with the next block. References then still fit into `cellBytes`. */
const dictionaryLength = 16_384
/** Longer values stay in their rows. This bounds the memory of the dictionary, and the work that a short block can cause. */
const sharedLengthMax = 1_024

const packr = new Packr({ useRecords: false })

/**
 * Writes the blocks of one snapshot. Only the content of the records decides, not which objects they share, so equal states give
 * equal bytes.
 */
export class BlockWriter {
  /** The references to texts and negative numbers. */
  readonly #plain = new Map<string | number, number>()
  /** The references to objects and lists, keyed by their msgpack encoding. */
  readonly #packed = new Map<string, number>()
  /** The names that the last record of each kind had. */
  readonly #shapes = new Map<number, { readonly names: readonly string[]; readonly cell: unknown }>()
  #known = 0
  #added: unknown[] = []
  #rows: unknown[] = []
  #bytes = 0
  #topKind = 0;

  /** Keeps the order, and passes on what is a list already. A call continues the previous one, which must have ended. */
  *pack(frames: Iterable<Frame>): Generator<Frame> {
    for (const frame of frames) {
      const [kind, body] = frame
      const isRow = kind !== kinds.head && kind !== kinds.end && isObject(body) && !Array.isArray(body)
      // Listings divide the size of a block among its records, so it must not mix tables.
      const topKind = kindsOnNode.has(kind) ? kinds.node : kind
      const continues = isRow && topKind === this.#topKind && this.#bytes < blockBytes
      if (!continues && this.#rows.length > 0) yield this.#endBlock()
      this.#topKind = topKind
      if (isRow) this.#addRow(kind, body)
      else yield frame
    }
    if (this.#rows.length > 0) yield this.#endBlock()
  }

  #addRow(kind: number, record: Readonly<Record<string, unknown>>): void {
    const names = Object.keys(record)
    this.#rows.push(kind, this.#shapeCell(kind, names))
    for (const value of Object.values(record)) this.#rows.push(this.#cell(value))
    this.#bytes += cellBytes * (names.length + 1)
  }

  #shapeCell(kind: number, names: readonly string[]): unknown {
    const last = this.#shapes.get(kind)
    if (last?.names.length === names.length && last.names.every((name, at) => name === names[at]))
      return last.cell
    const cell = this.#cell(names)
    this.#shapes.set(kind, { names, cell })
    return cell
  }

  #cell(value: unknown): unknown {
    if (typeof value === 'number') return value < 0 ? this.#share(this.#plain, value, value, 0) : value
    if (typeof value === 'string')
      return value === '' ? value : this.#share(this.#plain, value, value, value.length)
    if (!isObject(value)) return value
    const packed = packr.pack(value, RESET_BUFFER_MODE).toString('latin1')
    return this.#share(this.#packed, packed, value, packed.length)
  }

  #share<Key>(references: Map<Key, number>, key: Key, value: unknown, length: number): unknown {
    const isShort = length <= sharedLengthMax
    const found = isShort ? references.get(key) : undefined
    if (found !== undefined) return found
    this.#bytes += length
    if (!isShort) return value
    const reference = -(this.#known + this.#added.push(value))
    references.set(key, reference)
    return reference
  }

  #endBlock(): Frame {
    const block: Block = [this.#known, this.#added, this.#rows]
    this.#known += this.#added.length
    this.#added = []
    this.#rows = []
    this.#bytes = 0
    if (this.#known >= dictionaryLength) {
      for (const each of [this.#plain, this.#packed, this.#shapes]) each.clear()
      this.#known = 0
    }
    return [blockKind, block]
  }
}

/** Reads the blocks of one snapshot. */
export class BlockReader {
  #dictionary: unknown[] = []
  /** By the list of its names: the JSON of a record whose fields are all null. */
  readonly #blanks = new WeakMap<object, string>()

  /** Returns the records with their fields in the original order. Throws if the body is malformed. */
  unpack(body: unknown): readonly Frame[] {
    const rows = this.#open(body)
    const frames: Frame[] = []
    for (let at = 0; at < rows.length;) {
      const kind = rows[at++]
      const names = this.#valueOf(rows[at++])
      if (typeof kind !== 'number' || !Array.isArray(names) || at + names.length > rows.length)
        throw new Error('a row is incomplete')
      const record = this.#blank(names)
      for (const name of names as readonly string[]) record[name] = this.#valueOf(rows[at++])
      frames.push([kind, record])
    }
    return frames
  }

  /** Extends the dictionary, and returns the cells. */
  #open(body: unknown): readonly unknown[] {
    const [known, added, rows] = body as Block
    if (known === 0) this.#dictionary = []
    if (known !== this.#dictionary.length || !Array.isArray(added) || !Array.isArray(rows))
      throw new Error('a block does not continue the previous one')
    for (const value of added) this.#dictionary.push(value)
    return rows
  }

  #valueOf(cell: unknown): unknown {
    if (typeof cell !== 'number' || !(cell < 0)) return cell
    const value = this.#dictionary[-cell - 1]
    if (value === undefined) throw new Error('a cell refers to nothing')
    return value
  }

  /**
   * `JSON.parse` makes an object with exactly the room for its fields. One that grows field by field keeps all but four of
   * them in a separate array, and V8 copies that for every third.
   */
  #blank(names: readonly unknown[]): Record<string, unknown> {
    let blank = this.#blanks.get(names)
    if (blank === undefined) {
      if (names.some((name) => typeof name !== 'string')) throw new Error('a field has no name')
      blank = JSON.stringify(Object.fromEntries(names.map((name) => [name, null])))
      this.#blanks.set(names, blank)
    }
    return JSON.parse(blank) as Record<string, unknown>
  }
}
