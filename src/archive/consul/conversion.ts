/** Turns the `state.bin` of a Consul snapshot into one of ours, record by record. */
import { failure } from '../../base/failure.ts'
import { newestLevel } from '../../domain/format-level.ts'
import { Malformed } from '../../formats/msgpack/malformed.ts'
import { encodeFrames, type Frame } from '../../state/snapshot/frames.ts'
import {
  kinds,
  type End,
  type Head,
  type IndexRow,
  type MarkRow,
} from '../../state/snapshot/snapshot-format.ts'
import { rowOf } from '../../state/snapshot/snapshot-writer.ts'
import { StateHash } from '../../state/state-hash.ts'
import * as topics from '../../state/topics.ts'
import { autopilot, check, coordinate, key, node, service, session } from './catalog-records.ts'
import { asForeign, lostFields, type Omission } from './omissions.ts'
import { RecordStream } from './record-stream.ts'
import { types } from './record-types.ts'
import {
  fieldsOf,
  foreignScopeOf,
  listOf,
  numberOf,
  plain,
  textOf,
  type Fields,
  type Value,
} from '../../formats/msgpack/value.ts'
import type { Stamped } from '../../state/records.ts'
import { storedKey } from '../../state/schema/rows.ts'
import { Schema } from '../../state/schema/schema.ts'
import type { ConversionTools, Table } from '../../state/schema/table.ts'
import { tableTopic } from '../../state/schema/table-topics.ts'

/** Record types that only Consul's servers use internally. Some contain private keys. */
const internalTypes: Readonly<Record<number, string>> = {
  29: 'unfinished write',
  30: 'federation state',
  31: 'system metadata',
  38: 'trust bundle',
  40: 'peering secret',
}
const enterpriseFrom = 64

/** Consul snapshots begin with a map of one entry, ours with the number of the head. */
export function isConsulSnapshot(chunk: Buffer): boolean {
  return chunk[0] === 0x81
}

export class Conversion {
  readonly #stream = new RecordStream((type, value) => this.#convert(type, value))
  readonly #schema: Schema
  readonly #logIndex: number
  readonly #tools: ConversionTools
  readonly #omit: (omission: Omission) => void
  /** Nodes with everything on them, until their coordinates have arrived. By case-folded name. */
  #hosts = new Map<string, Frame[]>()
  readonly #topics: Set<string>
  /** For the tables whose data Consul once stored in another type: those records, and the keys of the others. */
  readonly #older = new Map<
    Table,
    { readonly type: number; readonly all: Fields[]; readonly keys: Set<string> }
  >()
  #frames: Frame[] = []
  #count = 0

  /**
   * `logIndex` is that of the archive. The state may have a lower one, because Consul does not store the certificates that it signs.
   * Its agents ignore a renewed certificate unless its index is higher, so counting must continue from the log.
   */
  constructor(
    tables: readonly Table[],
    hashOf: ConversionTools['hashOf'],
    omit: (omission: Omission) => void,
    logIndex = 0,
  ) {
    this.#logIndex = logIndex
    this.#schema = new Schema(tables)
    this.#topics = new Set(this.#schema.permanentTopics)
    this.#tools = {
      hashOf,
      omit,
      add: ({ name }, record) => this.#addDeclared(this.#schema.table(name), record),
    }
    this.#omit = omit
    for (const table of this.#schema.tables) {
      const older = table.consul === 'none' ? undefined : table.consul.older
      if (older) this.#older.set(table, { type: older.type, all: [], keys: new Set() })
    }
  }

  /** Throws `snapshot.damaged`, like `end`. */
  add(chunk: Buffer): Iterable<Buffer> {
    const isNew = this.#stream.lastIndex === undefined
    guarded(() => this.#stream.add(chunk))
    if (isNew && this.#stream.lastIndex !== undefined) this.#frames.unshift([kinds.head, this.#head()])
    return this.#flush()
  }

  end(): Iterable<Buffer> {
    guarded(() => this.#stream.end())
    this.#releaseHosts()
    this.#addOlder()
    const index = this.#lastIndex
    for (const topic of this.#topics) this.#frames.push([kinds.scope, [topic, index] satisfies IndexRow])
    this.#frames.push([kinds.end, { records: this.#count + this.#frames.length } satisfies End])
    return this.#flush()
  }

  get #lastIndex(): number {
    return Math.max(this.#stream.lastIndex ?? 0, this.#logIndex)
  }

  /** Responses about absent names get the snapshot's index, which is never lower than what clients have seen. */
  #head(): Head {
    const applied = this.#lastIndex
    const hash = new StateHash()
    hash.number(applied)
    return {
      format: newestLevel,
      applied,
      hash: hash.digest(),
      metadata: {},
      reapedKeys: applied,
      reapedScopes: applied,
    }
  }

  #flush(): Iterable<Buffer> {
    const frames = this.#frames
    this.#frames = []
    this.#count += frames.length
    return encodeFrames(frames)
  }

  #convert(type: number, value: Value): void {
    const table = this.#schema.tables.find(({ consul }) => consul !== 'none' && consul.type === type)
    const form = table?.consul === 'none' ? undefined : table?.consul
    const fields = (form?.unwrap ?? fieldsOf)(value)
    const foreign = asForeign(table ?? type, fields)
    if (foreign) return this.#omit(foreign)
    for (const omission of lostFields(table ?? type, fields)) this.#omit(omission)
    if (type === types.registration) return this.#addRegistration(fields)
    if (type === types.coordinates) return this.#addCoordinates(value)
    if (!table && internalTypes[type] !== undefined) return this.#omitInternal(internalTypes[type])
    this.#releaseHosts()
    if (table && form) {
      const record = form.convert ? form.convert(fields, this.#tools) : table.record.read(fields)
      return record && this.#addDeclared(table, record)
    }
    for (const older of this.#older.values()) if (older.type === type) return void older.all.push(fields)
    switch (type) {
      case types.key:
        return this.#addKey(fields)
      case types.session:
        return this.#add(kinds.session, session.read(value))
      case types.autopilot:
        return this.#add(kinds.autopilot, autopilot.read(value))
      case types.index:
        return this.#addIndex(fields)
      case types.tombstone:
        return
      case types.peering:
        return this.#omit({ type: 'peering', name: peeringName(value), data: plain(value) })
    }
    const origin = type >= enterpriseFrom ? 'Consul Enterprise' : 'a newer Consul release'
    throw damaged(`it contains records of type ${type}, which only ${origin} has`)
  }

  #add(kind: number, record: unknown): void {
    this.#frames.push([kind, record])
  }

  #addDeclared(table: Table, record: unknown): void {
    this.#topics.add(tableTopic(table))
    this.#older.get(table)?.keys.add(storedKey(table, table.key(record as Stamped)))
    this.#add(table.snapshotKind, record)
  }

  #addOlder(): void {
    for (const [table, { all, keys }] of this.#older) {
      const records = table.consul === 'none' ? [] : (table.consul.older?.convert(all, this.#tools) ?? [])
      for (const record of records) {
        const name = table.key(record)
        if (!keys.has(storedKey(table, name))) this.#addDeclared(table, record)
        else this.#omit({ type: `older form of ${table.name}`, name, data: table.record.toJson(record) })
      }
    }
  }

  /** Only a key written with unusual clients has a name that is not valid UTF-8. */
  #addKey(fields: Fields): void {
    const record = key.read(fields)
    const { Key: name } = fields
    if (Buffer.isBuffer(name) && Buffer.from(record.key).equals(name)) {
      return this.#add(kinds.key, rowOf(record))
    }
    this.#omit({ type: 'key with a name that is not UTF-8', name: '', data: plain(fields) })
  }

  #addRegistration(fields: Fields): void {
    const { Service, Check } = fields
    const found = node.read(fields)
    const host = this.#hosts.getOrInsert(topics.foldCase(found.name), [])
    if (host.length === 0) {
      host.push([kinds.node, found])
      this.#topics.add(topics.nodeTopic(found.name))
      this.#topics.add(topics.nodeChecksTopic(found.name))
    }
    if (Service !== undefined) {
      const instance = { node: found.name, ...service.read(Service) }
      host.push([kinds.service, instance])
      this.#topics.add(topics.instancesTopic(instance.name))
      this.#topics.add(topics.serviceChecksTopic(instance.name))
    }
    if (Check !== undefined) {
      const result = { ...check.read(Check), node: found.name }
      host.push([kinds.check, result.id === 'serfHealth' ? { ...result, isFromConsul: true } : result])
    }
  }

  #addCoordinates(value: Value): void {
    for (const row of listOf(value).map(fieldsOf)) {
      if (foreignScopeOf(row)) continue
      const host = this.#hosts.get(topics.foldCase(textOf(row['Node'])))
      host?.push([kinds.coordinate, coordinate.read(row['Coord'])])
    }
  }

  #releaseHosts(): void {
    if (this.#hosts.size === 0) return
    for (const host of this.#hosts.values()) for (const frame of host) this.#frames.push(frame)
    this.#hosts = new Map()
  }

  /** The other indexes are those of whole tables. */
  #addIndex({ Key, Value: index }: Fields): void {
    const marked = this.#schema.kinds.find(({ mark }) => mark?.consulKey === textOf(Key))
    if (marked) this.#add(marked.kind, { index: numberOf(index) } satisfies MarkRow)
  }

  #omitInternal(type: string): void {
    this.#omit({ type, name: '', data: undefined })
  }
}

/** The record is protobuf. It begins with the ID and the name, each after a tag and a length of one byte. */
function peeringName(value: Value): string {
  const [idTag, nameTag] = [0x0a, 0x12]
  if (!Buffer.isBuffer(value) || value[0] !== idTag) return ''
  const at = 2 + (value[1] ?? 0)
  return value[at] === nameTag ? value.toString('utf8', at + 2, at + 2 + (value[at + 1] ?? 0)) : ''
}

function guarded(run: () => void): void {
  try {
    run()
  } catch (error) {
    if (error instanceof Malformed) throw damaged(error.message)
    throw error
  }
}

function damaged(reason: string): Error {
  return failure('snapshot.damaged', { reason: `this Consul snapshot cannot be read: ${reason}` })
}
