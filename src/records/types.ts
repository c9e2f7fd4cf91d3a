/** The types of fields. Each converts our value to and from JSON and Consul's msgpack. */
import { formatDurationMs } from '../base/duration.ts'
import {
  fieldsOf,
  listOf,
  mapFields,
  millisecondsOf,
  numberOf,
  plain,
  textOf,
  unixMsOf,
  valueOf,
  valueOfUnixMs,
  type Value,
} from '../formats/msgpack/value.ts'
import * as decode from './decode.ts'

export interface Type<T> {
  readonly shape: Shape
  /** For the API description: the type of the items of a list or dictionary, and the values of a choice. */
  readonly item?: Type<unknown>
  readonly choices?: readonly string[]
  /** From Consul's msgpack. Accepts any value, because a field may be missing or have changed between releases. */
  read(value: Value): T
  /** To Consul's msgpack. */
  write(value: T): Value
  /** The paths of the fields that have a value, and that `read` neither keeps nor ignores on purpose. */
  readonly unread?: (value: Value) => readonly string[]
  toJson(value: T): unknown
  /** Strict for requests and lenient for responses from other agents, as `decode.ts` describes. */
  readonly fromJson: decode.Reader<T>
  /** Whether a value in one of our snapshots is usable. Limits of requests do not apply: stored data must stay readable. */
  accepts(value: unknown): boolean
}

export type TypeOf<Declared extends { read(value: Value): unknown }> = ReturnType<Declared['read']>

/** The JSON of a type as plain data. Durations, times and bytes are text there, but not in msgpack. */
export type Shape =
  | { readonly kind: 'text' | 'number' | 'flag' | 'duration' | 'time' | 'bytes' | 'anything' }
  | { readonly kind: 'list' | 'dictionary'; readonly item: Shape }
  | { readonly kind: 'object'; readonly fields: Readonly<Record<string, Shape>> }

const same = <T>(value: T): T => value
const isText = (value: unknown): boolean => typeof value === 'string'
const isNumber = (value: unknown): boolean => typeof value === 'number'
const isNil = (value: unknown): boolean => value === undefined || value === null

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

export const text: Type<string> = {
  shape: { kind: 'text' },
  read: textOf,
  write: same,
  toJson: same,
  fromJson: decode.text,
  accepts: isText,
}

/** A whole number. */
export const number: Type<number> = {
  shape: { kind: 'number' },
  read: numberOf,
  write: same,
  toJson: same,
  fromJson: decode.integer,
  accepts: isNumber,
}

/** A whole number from 0, such as an index of the log. */
export const count: Type<number> = {
  ...number,
  fromJson: decode.count,
  accepts: (value) => Number.isSafeInteger(value) && (value as number) >= 0,
}

export const real: Type<number> = { ...number, fromJson: decode.real, accepts: Number.isFinite }

export const flag: Type<boolean> = {
  shape: { kind: 'flag' },
  read: (value) => value === true,
  write: same,
  toJson: same,
  fromJson: decode.flag,
  accepts: (value) => typeof value === 'boolean',
}

/** A duration. JSON has text such as `10s`, and msgpack has nanoseconds. */
export const milliseconds: Type<number> = {
  shape: { kind: 'duration' },
  read: millisecondsOf,
  write(ms) {
    const nanoseconds = Math.round(ms * 1e6)
    return Number.isSafeInteger(nanoseconds) ? nanoseconds : BigInt(nanoseconds)
  },
  toJson: formatDurationMs,
  fromJson: decode.duration,
  accepts: Number.isFinite,
}

/** Milliseconds since 1970. Undefined for Go's zero time. */
export const time: Type<number | undefined> = {
  shape: { kind: 'time' },
  read: unixMsOf,
  write: valueOfUnixMs,
  // oxlint-disable-next-line no-restricted-globals -- converts a given time, and reads no clock
  toJson: (ms) => (ms === undefined ? undefined : new Date(ms).toISOString().replace(/\.?0{0,3}Z$/, 'Z')),
  fromJson: decode.time,
  accepts: (value) => isNil(value) || Number.isFinite(value),
}

/** Bytes, which we keep in base64 as JSON does. */
export const base64: Type<string> = {
  ...text,
  shape: { kind: 'bytes' },
  read: (value) => (Buffer.isBuffer(value) ? value.toString('base64') : ''),
  write: (value) => (value === '' ? undefined : Buffer.from(value, 'base64')),
}

const anyMembers = decode.dictionary<unknown>(same)

/** A free-form object, as JSON has it. */
export const anything: Type<Readonly<Record<string, unknown>>> = {
  shape: { kind: 'anything' },
  read: (value) => plain(fieldsOf(value)) as Readonly<Record<string, unknown>>,
  write: valueOf,
  toJson: same,
  fromJson: (value, at) => anyMembers(value, at) ?? {},
  accepts: isObject,
}

/** Requests must name one of these. Elsewhere, any other text counts as the first. */
export function choice<T extends string>(...known: readonly [T, ...T[]]): Type<T> {
  return {
    ...text,
    choices: known,
    read: (value) => known.find((each) => each === textOf(value)) ?? known[0],
    fromJson: decode.oneOf(known),
  }
}

export function list<T>(item: Type<T>): Type<readonly T[]> {
  return {
    shape: { kind: 'list', item: item.shape },
    item,
    read: (value) => listOf(value).map(item.read),
    write: (items) => items.map(item.write),
    unread: (value) => unreadInEach(item, listOf(value)),
    toJson: (items) => items.map(item.toJson),
    fromJson: decode.list(item.fromJson),
    accepts: (value) => Array.isArray(value) && value.every(item.accepts),
  }
}

export function dictionary<T>(item: Type<T>): Type<Readonly<Record<string, T>>> {
  const entriesOf = decode.dictionary(item.fromJson)
  return {
    shape: { kind: 'dictionary', item: item.shape },
    item,
    read: (value) => mapFields(fieldsOf(value), item.read),
    write: (entries) => mapFields(entries, item.write),
    unread: (value) => unreadInEach(item, Object.values(fieldsOf(value))),
    toJson: (entries) => mapFields(entries, item.toJson),
    fromJson: (value, at) => entriesOf(value, at) ?? {},
    accepts: (value) => isObject(value) && Object.values(value).every(item.accepts),
  }
}

function unreadInEach({ unread }: Pick<Type<unknown>, 'unread'>, items: readonly Value[]): readonly string[] {
  return unread ? [...new Set(items.flatMap(unread))] : []
}

/** Undefined for nil, which JSON shows as null. */
export function orNil<T>(type: Type<T>): Type<T | undefined> {
  const isDictionary = type.shape.kind === 'dictionary'
  return {
    ...type,
    read: (value) => (value === undefined ? undefined : type.read(value)),
    write: (value) => (value === undefined ? undefined : type.write(value)),
    toJson: (value) => (value === undefined ? null : type.toJson(value)),
    fromJson(value, at) {
      if (isNil(value)) return undefined
      const read = type.fromJson(value, at)
      // In lenient mode, a value of the wrong type counts as absent.
      return isDictionary && decode.membersOf(value) !== value ? undefined : read
    },
    accepts: (value) => isNil(value) || type.accepts(value),
  }
}

/** Undefined for an empty text. */
export const textOrNone: Type<string | undefined> = {
  shape: text.shape,
  read: (value) => textOf(value) || undefined,
  write: (value) => value ?? '',
  toJson: (value) => value ?? '',
  fromJson: (value, at) => decode.text(value, at) || undefined,
  accepts: (value) => isNil(value) || isText(value),
}

export const texts = list(text)
export const labels = orNil(dictionary(text))
