/** Values in Consul's snapshots. Text and binary data have the same form there, so both are read as bytes. */
import { Malformed } from './malformed.ts'
import { Reader } from './reader.ts'
import { Writer } from './writer.ts'

/** Strings occur only in values to be written; reading yields buffers. */
export type Value = undefined | boolean | number | bigint | string | Buffer | readonly Value[] | Fields
export interface Fields {
  readonly [name: string]: Value
}

/** No Consul record is nested more deeply. */
const depthMax = 64

/** Far more than any record or call contains. A single byte can decode to an object of a hundred bytes. */
const valuesMax = 262_144

/** How many more values may be read. */
interface Budget {
  values: number
}

export function readValue(reader: Reader): Value {
  return readNested(reader, 0, { values: valuesMax })
}

function readNested(reader: Reader, depth: number, budget: Budget): Value {
  if (depth > depthMax) throw new Malformed('a value is nested too deeply')
  switch (reader.nextKind()) {
    case 'nil':
      reader.nil()
      return undefined
    case 'boolean':
      return reader.boolean()
    case 'integer':
      return reader.exactInteger()
    case 'float':
      return reader.float()
    case 'raw':
      return reader.raw()
    case 'array':
      return Array.from({ length: spend(budget, reader.arrayLength()) }, () =>
        readNested(reader, depth + 1, budget),
      )
    case 'map':
      return readFields(reader, depth + 1, budget)
  }
}

/** Returns `count`. */
function spend(budget: Budget, count: number): number {
  budget.values -= count
  if (budget.values < 0) throw new Malformed(`its lists and maps have more than ${valuesMax} entries`)
  return count
}

function readFields(reader: Reader, depth: number, budget: Budget): Fields {
  const fields: Record<string, Value> = {}
  for (let left = spend(budget, reader.mapLength()); left > 0; left--) {
    // Each level of keys within keys doubles the escapes in the name, so these may nest very little.
    const keyDepth = Math.max(depth, depthMax - 3)
    const name =
      reader.nextKind() === 'raw'
        ? reader.text()
        : JSON.stringify(plain(readNested(reader, keyDepth, budget)))
    setField(fields, name, readNested(reader, depth, budget))
  }
  return fields
}

function setField<T>(fields: Record<string, T>, name: string, value: T): void {
  if (name !== '__proto__') fields[name] = value
  // A plain assignment would set the prototype.
  else Object.defineProperty(fields, name, { value, configurable: true, enumerable: true, writable: true })
}

/** Maps the values of an object. Several times faster than `Object.entries`. */
export function mapFields<A, B>(
  fields: Readonly<Record<string, A>>,
  convert: (value: A) => B,
): Record<string, B> {
  const converted: Record<string, B> = {}
  for (const name of Object.keys(fields)) setField(converted, name, convert(fields[name] as A))
  return converted
}

/** Members of objects that are undefined become nil, as in Consul's snapshots, unless `omitsUndefined`. */
export function writeValue(writer: Writer, value: unknown, omitsUndefined = false): void {
  if (typeof value === 'string') writer.text(value)
  else if (typeof value === 'number') writeNumber(writer, value)
  else if (typeof value === 'boolean') writer.boolean(value)
  else if (typeof value === 'bigint') writer.integer(value)
  else if (typeof value !== 'object' || value === null) writer.nil()
  else if (Buffer.isBuffer(value)) writer.raw(value)
  else if (Array.isArray(value)) {
    writer.array(value.length)
    for (const each of value) writeValue(writer, each, omitsUndefined)
  } else {
    const fields = value as Readonly<Record<string, unknown>>
    const names = Object.keys(fields).filter((name) => !omitsUndefined || fields[name] !== undefined)
    writer.map(names.length)
    for (const name of names) {
      writer.text(name)
      writeValue(writer, fields[name], omitsUndefined)
    }
  }
}

/** Encodes values as Consul's agents expect them: objects become maps without the members that are undefined. */
export function encodeValues(...values: readonly unknown[]): Buffer {
  const writer = new Writer()
  for (const value of values) writeValue(writer, value, true)
  return writer.finish()
}

/** Consul also accepts integers in fields for floats, but not the reverse. */
function writeNumber(writer: Writer, value: number): void {
  if (Number.isSafeInteger(value)) writer.integer(value)
  else writer.float(value)
}

/** Converts a value to JSON. Bytes that are not valid UTF-8 become base64. */
export function plain(value: Value): unknown {
  if (Buffer.isBuffer(value)) {
    const text = value.toString()
    return Buffer.from(text).equals(value) ? text : value.toString('base64')
  }
  if (typeof value === 'bigint') return String(value)
  if (typeof value !== 'object') return value ?? null
  if (Array.isArray(value)) return value.map(plain)
  return mapFields(value as Fields, plain)
}

/** Converts JSON to a value. */
export function valueOf(json: unknown): Value {
  if (typeof json !== 'object') return json as Value
  if (json === null) return undefined
  if (Array.isArray(json)) return json.map(valueOf)
  return mapFields(json as Readonly<Record<string, unknown>>, valueOf)
}

export const textOf = (value: Value): string => (Buffer.isBuffer(value) ? value.toString() : '')
export const numberOf = (value: Value): number =>
  typeof value === 'number' ? value : Number(value ?? 0) || 0
export const listOf = (value: Value): readonly Value[] => (Array.isArray(value) ? value : [])

export function fieldsOf(value: Value): Fields {
  return typeof value === 'object' && !Buffer.isBuffer(value) && !Array.isArray(value)
    ? (value as Fields)
    : {}
}

/** Decodes the config entry in a request. It is a byte string with two msgpack values: the kind, then the fields. */
export function kindAndFieldsOf(value: Value): Fields {
  if (!Buffer.isBuffer(value)) return fieldsOf(value)
  const reader = new Reader(value)
  const Kind = readValue(reader)
  return { ...fieldsOf(readValue(reader)), Kind }
}

/** False for Go's zero values, and for lists and structures that contain nothing else. */
export function hasValue(value: Value): boolean {
  if (Buffer.isBuffer(value)) return value.length > 0
  return typeof value === 'object' ? Object.values(value).some(hasValue) : Boolean(value)
}

/** Fields that can place a record or request outside the local catalog, each with the values that mean "local". */
const scopes: readonly (readonly [field: string, local: readonly string[]])[] = [
  ['PeerName', ['']],
  ['SamenessGroup', ['']],
  ['Partition', ['', 'default', '*']],
  ['Namespace', ['', 'default', '*']],
]

export const scopeFields: readonly string[] = scopes.map(([field]) => field)

export interface Scope {
  readonly field: string
  readonly name: string
}

/** The peer, sameness group, partition or namespace that these fields name. Undefined if they are local. */
export function foreignScopeOf(fields: Fields): Scope | undefined {
  const [field] = scopes.find(([name, local]) => !local.includes(textOf(fields[name]))) ?? []
  return field === undefined ? undefined : { field, name: textOf(fields[field]) }
}

/** Durations are stored in nanoseconds. */
export const millisecondsOf = (value: Value): number => Math.round(numberOf(value) / 1e6)

/** Seconds between the years 1 and 1970. */
const unixEpoch = 62_135_596_800n

/** Times are stored as Go encodes them. Undefined for the zero time. */
export function unixMsOf(value: Value): number | undefined {
  if (!Buffer.isBuffer(value) || value.length < 15) return undefined
  const seconds = value.readBigInt64BE(1)
  return seconds === 0n
    ? undefined
    : Number(seconds - unixEpoch) * 1_000 + Math.floor(value.readInt32BE(9) / 1e6)
}

/** Encodes a time as Go does, with the offset that means UTC. */
export function valueOfUnixMs(ms: number | undefined): Value {
  if (ms === undefined) return undefined
  const bytes = Buffer.alloc(15)
  bytes[0] = 1
  const seconds = Math.floor(ms / 1_000)
  bytes.writeBigInt64BE(BigInt(seconds) + unixEpoch, 1)
  bytes.writeInt32BE(Math.round((ms - seconds * 1_000) * 1e6), 9)
  bytes.writeInt16BE(-1, 13)
  return bytes
}
