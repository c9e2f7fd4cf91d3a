/** The records of one declared table, with their secondary indexes. */
import type { Catalog } from '../catalog/catalog.ts'
import type { Removal } from '../changes.ts'
import type { History } from '../history.ts'
import type { Stamped } from '../records.ts'
import type { StateHash } from '../state-hash.ts'
import { OrderedMap } from '../tables/ordered-map.ts'
import type { Scopes } from '../tables/scopes.ts'
import { foldCase } from '../topics.ts'
import { recordBytes } from '../usage/footprint.ts'
import type { RecordChange, Table, Unstamped } from './table.ts'
import { groupTopic, recordTopic, tableTopic } from './table-topics.ts'

export interface RowReader<Row extends Stamped, Unique extends string, Group extends string> {
  readonly size: number
  /** What the records count towards the quota. */
  readonly bytes: number
  /** See `Mark`. 0 until it is set. */
  readonly mark: number
  /** Sorted by key. */
  all(): readonly Row[]
  get(key: string): Row | undefined
  /** The record with the lowest key that is not below this one. */
  firstFrom(key: string): Row | undefined
  find(unique: Unique, value: string): Row | undefined
  /** Sorted by key. */
  where(group: Group, value: string): readonly Row[]
  /** The values of a group that have records, found without visiting those. Only for groups with one value per record. */
  valuesOf(group: Group): readonly string[]
  keyOf(data: Unstamped<Row>): string
  /** The bytes that these writes and deletions would add. */
  growth(written: readonly Unstamped<Row>[], deleted: readonly string[]): number
}

interface Parts {
  readonly scopes: Scopes
  readonly hash: StateHash
  readonly removals: History<Removal>
  readonly catalog: Pick<Catalog, 'setOverlay'>
  readonly report: (change: RecordChange) => void
}

type ValueOf = (data: object) => string | undefined
type ValuesOf = (data: object) => readonly string[]

export class Rows<
  Row extends Stamped = Stamped,
  Unique extends string = string,
  Group extends string = string,
> implements RowReader<Row, Unique, Group> {
  mark = 0
  readonly #table: Table
  readonly #parts: Parts
  readonly #byKey = new OrderedMap<Row>()
  readonly #unique = new Map<string, { valueOf: ValueOf; rows: Map<string, Row> }>()
  /** Each tree is sorted by `prefixOf` the value, then by key. */
  readonly #groups = new Map<string, { valuesOf: ValuesOf; rows: OrderedMap<Row> }>()
  #bytes = 0

  constructor(table: Table, parts: Parts) {
    this.#table = table
    this.#parts = parts
    for (const [name, valueOf] of Object.entries(table.unique ?? {})) {
      this.#unique.set(name, { valueOf, rows: new Map() })
    }
    for (const [name, valueOf] of Object.entries(table.groups ?? {})) {
      this.#groups.set(name, { valuesOf: (data) => asList(valueOf(data)), rows: new OrderedMap() })
    }
  }

  get size(): number {
    return this.#byKey.size
  }

  get bytes(): number {
    return this.#bytes
  }

  all(): readonly Row[] {
    return this.#byKey.valuesArray()
  }

  /** The record with the lowest key. */
  first(): Row | undefined {
    return this.#byKey.nextHigherPair(undefined)?.[1]
  }

  get(key: string): Row | undefined {
    return this.#byKey.get(storedKey(this.#table, key))
  }

  firstFrom(key: string): Row | undefined {
    return this.#byKey.getPairOrNextHigher(storedKey(this.#table, key))?.[1]
  }

  find(unique: Unique, value: string): Row | undefined {
    return this.#unique.get(unique)?.rows.get(value)
  }

  where(group: Group, value: string): readonly Row[] {
    const found = this.#groups.get(group)?.rows.getRange(prefixOf(value), prefixOf(value, ';')) ?? []
    return found.map(([, record]) => record)
  }

  valuesOf(group: Group): readonly string[] {
    const { rows, valuesOf } = this.#groups.get(group) ?? {}
    const values: string[] = []
    for (let pair = rows?.nextHigherPair(undefined); pair;) {
      const value = valuesOf?.(pair[1])[0] as string
      values.push(value)
      pair = rows?.getPairOrNextHigher(prefixOf(value, ';'))
    }
    return values
  }

  keyOf(data: Unstamped<Row>): string {
    return storedKey(this.#table, this.#table.key(data))
  }

  growth(written: readonly Unstamped<Row>[], deleted: readonly string[]): number {
    const keys = [...deleted, ...written.map((data) => this.keyOf(data))]
    const replaced = new Set(keys.flatMap((key) => this.get(key) ?? []))
    let bytes = 0
    for (const data of written) bytes += recordBytes(data)
    for (const record of replaced) bytes -= recordBytes(record)
    return bytes
  }

  /** The record that `put` would store. */
  stamped(data: Unstamped<Row>, index: number): Row {
    const createIndex = this.get(this.keyOf(data))?.createIndex ?? index
    return { ...data, createIndex, modifyIndex: index } as Row
  }

  /** Adds or replaces a record, without any check. */
  put(data: Unstamped<Row>, index: number): void {
    const key = this.keyOf(data)
    const after = this.stamped(data, index)
    const before = this.unload(key)
    this.load(after)
    this.#changed(key, { before, after, index })
  }

  /** Returns the record, if there was one. */
  delete(key: string, index: number): Row | undefined {
    const before = this.unload(key)
    if (!before) return undefined
    this.#changed(key, { before, after: undefined, index })
    this.#parts.removals.add({ index, key: this.#table.key(before) })
    return before
  }

  /** Stores a record with a new key, and leaves hash and topics alone. For restores and trials. */
  load(record: Row): void {
    const key = this.keyOf(record)
    this.#byKey.set(key, record)
    this.#bytes += recordBytes(record)
    for (const { valueOf, rows } of this.#unique.values()) {
      const value = valueOf(record)
      if (value !== undefined) rows.set(value, record)
    }
    for (const { valuesOf, rows } of this.#groups.values()) {
      for (const value of valuesOf(record)) rows.set(prefixOf(value) + key, record)
    }
  }

  /** The reverse of `load`. */
  unload(given: string): Row | undefined {
    const key = storedKey(this.#table, given)
    const record = this.#byKey.get(key)
    if (!record) return undefined
    this.#byKey.delete(key)
    this.#bytes -= recordBytes(record)
    for (const { valueOf, rows } of this.#unique.values()) {
      const value = valueOf(record)
      // Another record may have taken over the value in the same command.
      if (value !== undefined && rows.get(value) === record) rows.delete(value)
    }
    for (const { valuesOf, rows } of this.#groups.values()) {
      for (const value of valuesOf(record)) rows.delete(prefixOf(value) + key)
    }
    return record
  }

  #changed(key: string, change: RecordChange<Row>): void {
    const table = this.#table
    const { scopes, hash, catalog, report } = this.#parts
    const { before, after, index } = change
    report(change)
    if (table.released?.hash) table.released.hash(hash, change)
    else {
      hash.number(index)
      if (after) hash.record(after)
      else hash.text(key)
    }
    const overlay = table.overlay?.((after ?? before) as Row)
    if (overlay) catalog.setOverlay(overlay, after && overlay, index)
    const touch = (topic: string | undefined, isEmpty: boolean): void => {
      if (topic === undefined) return
      scopes.move(topic, index)
      if (isEmpty) scopes.end(topic, index)
    }
    touch(tableTopic(table), false)
    touch(recordTopic(table, storedKey(table, key)), !after)
    // The groups of these tables have no topics of their own.
    if (table.released) return
    for (const [group, { valuesOf, rows }] of this.#groups) {
      for (const value of new Set([...(before ? valuesOf(before) : []), ...(after ? valuesOf(after) : [])])) {
        const first = rows.getPairOrNextHigher(prefixOf(value))?.[0]
        touch(groupTopic(table, group, value), !first?.startsWith(prefixOf(value)))
      }
    }
  }
}

export function storedKey({ keysIgnoreCase }: Table, key: string): string {
  return keysIgnoreCase ? foldCase(key) : key
}

function asList(values: string | readonly string[] | undefined): readonly string[] {
  return typeof values === 'string' ? [values] : (values ?? [])
}

/** Begins with the length, so that no value is the prefix of another. With `;`, it sorts after all keys of the value. */
function prefixOf(value: string, end = ':'): string {
  return `${value.length}:${value}${end}`
}
