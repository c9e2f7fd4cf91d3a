/** A record lists its fields once. Its type, JSON, msgpack and checks follow from that list. */
import {
  fieldsOf,
  foreignScopeOf,
  hasValue,
  scopeFields,
  type Fields as Packed,
  type Value,
} from '../base/msgpack/value.ts'
import * as decode from './decode.ts'
import { count, isObject, type Shape, type Type } from './types.ts'

export interface FieldOptions {
  /** What JSON shows for undefined, `''`, 0, false and an empty list or dictionary, instead of that value. */
  readonly empty?: 'omitted' | 'null'
  /** The name in JSON, if it differs from that in msgpack. */
  readonly jsonName?: string
  /** The server sets the field. Requests may contain it, without effect. */
  readonly isAssigned?: true
}

export interface Field<T> extends FieldOptions {
  /** Consul's name. Undefined for a field that only we store. */
  readonly name: string | undefined
  readonly type: Type<T>
  readonly isOptional?: true
}

export function field<T>(name: string, type: Type<T>, options: FieldOptions = {}): Field<T> {
  return { name, type, ...options }
}

/** A field that neither JSON nor Consul has. Reading those gives it the zero value of its type. */
export function internal<T>(type: Type<T>): Field<T> {
  return { name: undefined, type }
}

type Optional<T> = Field<T> & { readonly isOptional: true }

/**
 * Our object lacks the key while the value is empty, and so does JSON. A field that joins a released record must be optional,
 * because stored data lacks it and the state hash covers every key.
 */
export function optional<T>(declared: Field<T>): Optional<T> {
  return { empty: 'omitted', ...declared, isOptional: true }
}

/** By our names, in the order of the keys in our objects and in msgpack. */
export type Fields = Readonly<Record<string, Field<unknown>>>

type ValueOf<F extends Field<unknown>> = ReturnType<F['type']['read']>

/** The object that has these fields. */
export type ObjectOf<F extends Fields> = {
  readonly [K in keyof F as F[K] extends Optional<unknown> ? never : K]: ValueOf<F[K]>
} & {
  readonly [K in keyof F as F[K] extends Optional<unknown> ? K : never]?: NonNullable<ValueOf<F[K]>>
}

export interface RecordOptions extends decode.ObjectRules {
  /** Fields in Consul's msgpack whose loss changes nothing. */
  readonly ignored?: readonly string[]
  /** Fields of features that we lack, with the empty value that JSON shows. Requests must leave them empty. */
  readonly unsupported?: Members
  /** Further fields that requests may have. Their readers can refuse a value; the record keeps none. */
  readonly alsoAccepted?: Readonly<Record<string, decode.Reader<unknown>>>
  /** The names that come first in JSON. The other fields follow as declared, and the unsupported ones last. */
  readonly jsonOrder?: readonly string[]
}

export interface RecordType<T> extends Type<T> {
  readonly fields: Fields
  write(value: T): Packed
  toJson(value: T): Members
}

type Members = Readonly<Record<string, unknown>>

/** A field with our name for it. */
interface Row extends Field<unknown> {
  readonly key: string
}

export function record<F extends Fields>(fields: F, options: RecordOptions = {}): RecordType<ObjectOf<F>> {
  const rows = Object.entries(fields).map(([key, declared]): Row => ({ ...declared, key }))
  const packed = new Map(rows.flatMap((row) => (row.name === undefined ? [] : [[row.name, row] as const])))
  const shown = new Map([...packed].map(([name, row]) => [row.jsonName ?? name, row]))
  const type: RecordType<Members> = {
    fields,
    shape: shapeOf(shown),
    read(value) {
      const given = fieldsOf(value)
      return objectOf(rows, ({ name, type }) => type.read(name === undefined ? undefined : given[name]))
    },
    write(value) {
      const result: Record<string, Value> = {}
      for (const [name, row] of packed) result[name] = row.type.write(valueIn(value, row))
      return result
    },
    unread: unreadBesides(packed, options.ignored ?? []),
    toJson: jsonWriter(shown, options),
    fromJson: jsonReader(rows, shown, options),
    accepts: (value) =>
      isObject(value) &&
      rows.every(
        ({ key, type, isOptional }) => (isOptional && value[key] === undefined) || type.accepts(value[key]),
      ),
  }
  return type as RecordType<ObjectOf<F>>
}

/** For an object of Consul of which we keep only one field, without the object around it. */
export function within<T>(name: string, inner: Type<T>, options: RecordOptions = {}): Type<T> {
  const outer = record({ value: field<unknown>(name, inner) }, options)
  return {
    ...outer,
    read: (value) => outer.read(value).value as T,
    write: (value) => outer.write({ value }),
    toJson: (value) => outer.toJson({ value }),
    fromJson: (value, at) => outer.fromJson(value, at).value as T,
    accepts: inner.accepts,
  }
}

export const stamps = {
  /** Log index that created the record. */
  createIndex: field('CreateIndex', count, { isAssigned: true }),
  /** Log index of the last real change. An identical write does not count. */
  modifyIndex: field('ModifyIndex', count, { isAssigned: true }),
}

function objectOf(rows: readonly Row[], valueOf: (row: Row) => unknown): Members {
  const result: Record<string, unknown> = {}
  for (const row of rows) {
    const value = valueOf(row)
    if (!row.isOptional || !isEmpty(value, row.type.shape)) result[row.key] = value
  }
  return result
}

function valueIn(object: Members, { key, type, isOptional }: Row): unknown {
  return isOptional ? (object[key] ?? type.read(undefined)) : object[key]
}

/** As `omitempty` in Go, for which a structure is never empty. */
function isEmpty(value: unknown, { kind }: Shape): boolean {
  if (!isObject(value)) return !value
  return kind !== 'object' && Object.keys(value).length === 0
}

function shapeOf(shown: ReadonlyMap<string, Row>): Shape {
  return {
    kind: 'object',
    fields: Object.fromEntries([...shown].map(([name, { type }]) => [name, type.shape])),
  }
}

function jsonWriter(
  shown: ReadonlyMap<string, Row>,
  { jsonOrder = [], unsupported = {} }: RecordOptions,
): (object: Members) => Members {
  const names = [...new Set([...jsonOrder, ...shown.keys(), ...Object.keys(unsupported)])]
  return (object) => {
    const json: Record<string, unknown> = {}
    // Omitted fields stay as undefined, so that they keep their place if a caller fills them in.
    for (const name of names) {
      const row = shown.get(name)
      json[name] = row ? fieldJson(valueIn(object, row), row) : unsupported[name]
    }
    return json
  }
}

function fieldJson(value: unknown, { type, empty }: Row): unknown {
  if (empty === undefined || !isEmpty(value, type.shape)) return type.toJson(value)
  return empty === 'null' ? null : undefined
}

function jsonReader(
  rows: readonly Row[],
  shown: ReadonlyMap<string, Row>,
  options: RecordOptions,
): decode.Reader<Members> {
  const readers = [...shown].map(([name, { type, isAssigned }]) => [
    name,
    isAssigned ? decode.ignored : type.fromJson,
  ])
  const membersOf = decode.object<Readonly<Record<string, decode.Reader<unknown>>>>(
    {
      ...Object.fromEntries(readers),
      ...decode.each(decode.unsupported, ...Object.keys(options.unsupported ?? {})),
      ...options.alsoAccepted,
    },
    options,
  )
  return (value, at) => {
    const given = membersOf(value, at)
    return objectOf(rows, ({ name, jsonName = name, type, isAssigned }) =>
      jsonName === undefined || isAssigned ? type.fromJson(undefined) : given[jsonName],
    )
  }
}

function unreadBesides(
  packed: ReadonlyMap<string, Row>,
  ignored: readonly string[],
): (value: Value) => readonly string[] {
  return (value) => {
    const given = fieldsOf(value)
    const paths: string[] = []
    for (const name of Object.keys(given)) {
      const type = packed.get(name)?.type
      if (type) for (const path of type.unread?.(given[name]) ?? []) paths.push(`${name}.${path}`)
      else if (hasValue(given[name]) && !ignored.includes(name) && !isLocalScope(name, given))
        paths.push(name)
    }
    return paths
  }
}

function isLocalScope(name: string, given: Packed): boolean {
  return scopeFields.includes(name) && !foreignScopeOf({ [name]: given[name] })
}
