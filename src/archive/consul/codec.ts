/** Converts the fields of our records from and to the form in Consul's snapshots. */
import {
  fieldsOf,
  foreignScopeOf,
  hasValue,
  listOf,
  millisecondsOf,
  numberOf,
  plain,
  scopeFields,
  textOf,
  unixMsOf,
  valueOf,
  valueOfUnixMs,
  type Fields,
  type Value,
} from '../../base/msgpack/value.ts'

export interface Codec<T> {
  /** Accepts any value, because a field may be missing or have changed between releases. */
  read(value: Value): T
  write(value: T): Value
  /** The paths of the fields that have a value, and that `read` neither keeps nor ignores on purpose. */
  readonly unread?: (value: Value) => readonly string[]
}

/** The name in Consul and the codec of every field. Both directions use it, so a new field cannot be forgotten. */
export type FieldCodecs<T> = {
  readonly [K in keyof T]-?: readonly [name: string, codec: Codec<T[K]>, presence?: 'optional']
}

/** `ignored`: fields of Consul whose loss changes nothing. */
export function record<T extends object>(fields: FieldCodecs<T>, ignored: readonly string[] = []): Codec<T> {
  const rows = Object.entries(fields) as [string, FieldCodecs<Record<string, unknown>>[string]][]
  return {
    unread: unreadBesides(new Map(rows.map(([, [name, codec]]) => [name, codec])), ignored),
    read(value) {
      const given = fieldsOf(value)
      const result: Record<string, unknown> = {}
      for (const [key, [name, codec, presence]] of rows) {
        const field = codec.read(given[name])
        if (field !== undefined || presence !== 'optional') result[key] = field
      }
      return result as T
    },
    write(value) {
      const result: Record<string, Value> = {}
      for (const [key, [name, codec]] of rows) {
        result[name] = codec.write((value as Readonly<Record<string, unknown>>)[key])
      }
      return result
    },
  }
}

function unreadBesides(
  codecs: ReadonlyMap<string, Pick<Codec<unknown>, 'unread'>>,
  ignored: readonly string[],
): (value: Value) => readonly string[] {
  return (value) => {
    const fields = fieldsOf(value)
    const paths: string[] = []
    for (const name of Object.keys(fields)) {
      const codec = codecs.get(name)
      if (codec) for (const path of codec.unread?.(fields[name]) ?? []) paths.push(`${name}.${path}`)
      else if (hasValue(fields[name]) && !ignored.includes(name) && !isLocalScope(name, fields))
        paths.push(name)
    }
    return paths
  }
}

function isLocalScope(name: string, fields: Fields): boolean {
  return scopeFields.includes(name) && !foreignScopeOf({ [name]: fields[name] })
}

function unreadInEach(
  { unread }: Pick<Codec<unknown>, 'unread'>,
  items: readonly Value[],
): readonly string[] {
  return unread ? [...new Set(items.flatMap(unread))] : []
}

export const text: Codec<string> = { read: textOf, write: (value) => value }
export const number: Codec<number> = { read: numberOf, write: (value) => value }
export const flag: Codec<boolean> = { read: (value) => value === true, write: (value) => value }
/** Durations are stored in nanoseconds. */
export const milliseconds: Codec<number> = {
  read: millisecondsOf,
  write(ms) {
    const nanoseconds = Math.round(ms * 1e6)
    return Number.isSafeInteger(nanoseconds) ? nanoseconds : BigInt(nanoseconds)
  },
}
export const time: Codec<number | undefined> = { read: unixMsOf, write: valueOfUnixMs }
/** Free-form data, as JSON has it. */
export const anything: Codec<Readonly<Record<string, unknown>>> = {
  read: (value) => plain(fieldsOf(value)) as Readonly<Record<string, unknown>>,
  write: valueOf,
}

/** Reads anything else as the first one. */
export function choice<T extends string>(...known: readonly [T, ...T[]]): Codec<T> {
  return {
    read: (value) => known.find((each) => each === textOf(value)) ?? known[0],
    write: (value) => value,
  }
}

export function list<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    read: (value) => listOf(value).map(item.read),
    write: (items) => items.map(item.write),
    unread: (value) => unreadInEach(item, listOf(value)),
  }
}

export function dictionary<T>(item: Codec<T>): Codec<Readonly<Record<string, T>>> {
  const each = <A, B>(entries: Readonly<Record<string, A>>, convert: (value: A) => B): Record<string, B> =>
    Object.fromEntries(Object.entries(entries).map(([name, value]) => [name, convert(value)]))
  return {
    read: (value) => each(fieldsOf(value), item.read),
    write: (entries) => each(entries, item.write),
    unread: (value) => unreadInEach(item, Object.values(fieldsOf(value))),
  }
}

/** Undefined for nil, which the API shows as null. */
export function orNil<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    ...codec,
    read: (value) => (value === undefined ? undefined : codec.read(value)),
    write: (value) => (value === undefined ? undefined : codec.write(value)),
  }
}

/** Undefined for an empty text. */
export const textOrNone: Codec<string | undefined> = {
  read: (value) => textOf(value) || undefined,
  write: (value) => value ?? '',
}

/** For an object of which only one field has a counterpart here. */
export function within<T>(name: string, codec: Codec<T>, ignored: readonly string[] = []): Codec<T> {
  return {
    unread: unreadBesides(new Map([[name, codec]]), ignored),
    read: (value) => codec.read(fieldsOf(value)[name]),
    write: (value): Fields => ({ [name]: codec.write(value) }),
  }
}

export const texts = list(text)
export const labels = orNil(dictionary(text))
