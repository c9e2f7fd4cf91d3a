/** A record lists its fields once. Its type, JSON, msgpack and checks follow from that list. */
import {
  fieldsOf,
  foreignScopeOf,
  hasValue,
  scopeFields,
  type Fields as Packed,
  type Value,
} from '../formats/msgpack/value.ts'
import * as decode from './decode.ts'
import { count, isObject, type Shape, type Type } from './types.ts'

export interface FieldOptions {
  /** What JSON shows for undefined, `''`, 0, false and an empty list or dictionary, instead of that value. */
  readonly empty?: 'omitted' | 'null'
  /** The server sets the field. Requests may contain it, without effect. */
  readonly isAssigned?: true
}

export interface Field<T, Name = string | undefined> extends FieldOptions {
  /** Consul's name. Undefined for a field that only we store. */
  readonly name: Name
  readonly type: Type<T>
  readonly isOptional?: true
}

export function field<T, Name extends string = string>(
  name: Name,
  type: Type<T>,
  options: FieldOptions = {},
): Field<T, Name> {
  return { name, type, ...options }
}

/** A field that neither JSON nor Consul has. Reading those gives it the zero value of its type. */
export function internal<T>(type: Type<T>): Field<T, undefined> {
  return { name: undefined, type }
}

interface Optional {
  readonly isOptional: true
}

/**
 * Our object lacks the key while the value is empty, and so does JSON. A field that joins a released record must be optional,
 * because stored data lacks it and the state hash covers every key.
 */
export function optional<T, Name>(declared: Field<T, Name>): Field<T, Name> & Optional {
  return { empty: 'omitted', ...declared, isOptional: true }
}

/** By our names, in the order of the keys in our objects and in msgpack. */
export type Fields = Readonly<Record<string, Field<unknown>>>

type ValueOf<F extends Field<unknown>> = ReturnType<F['type']['read']>

/** The object that has these fields. */
export type ObjectOf<F extends Fields> = {
  readonly [K in keyof F as F[K] extends Optional ? never : K]: ValueOf<F[K]>
} & {
  readonly [K in keyof F as F[K] extends Optional ? K : never]?: NonNullable<ValueOf<F[K]>>
}

export interface RecordOptions extends decode.ObjectRules {
  /** Fields in Consul's msgpack whose loss changes nothing. */
  readonly ignored?: readonly string[]
  /** Fields of features that we lack, with the empty value that JSON shows. Requests must leave them empty. */
  readonly unsupported?: Members
  /** Further fields that requests may have. Their readers can reject a value; the record keeps none. */
  readonly alsoAccepted?: Readonly<Record<string, decode.Reader<unknown>>>
  /** The names that come first in JSON. The other fields follow as declared, and the unsupported ones last. */
  readonly jsonOrder?: readonly string[]
}

export interface RecordType<T, F extends Fields = Fields> extends Type<T> {
  readonly fields: F
  write(value: T): Packed
  toJson(value: T): Members
}

type Members = Readonly<Record<string, unknown>>

/** A field with our name for it. */
interface Row extends Field<unknown> {
  readonly key: string
}

export function record<F extends Fields>(fields: F, options: RecordOptions = {}): RecordType<ObjectOf<F>, F> {
  const rows = rowsOf(fields)
  const named = new Map(rows.flatMap((row) => (row.name === undefined ? [] : [[row.name, row] as const])))
  const type: RecordType<Members> = {
    fields,
    shape: shapeOf(named),
    read(value) {
      const given = fieldsOf(value)
      return objectOf(rows, ({ name, type }) => type.read(name === undefined ? undefined : given[name]))
    },
    write(value) {
      const result: Record<string, Value> = {}
      for (const [name, row] of named) result[name] = row.type.write(valueIn(value, row))
      return result
    },
    unread: unreadBesides(named, options.ignored ?? []),
    toJson: jsonWriter(named, options),
    fromJson: jsonReader(fields, options),
    accepts: (value) => isObject(value) && rows.every((row) => isUsable(value[row.key], row)),
  }
  return type as RecordType<ObjectOf<F>, F>
}

/** Our values under Consul's names. */
export type BodyOf<F extends Fields> = { readonly [K in keyof F as F[K]['name'] & string]: ValueOf<F[K]> }

/** For `object` in `decode.ts`, if a request has further fields beside these, or its handler checks some of them itself. */
export function bodyFields<F extends Fields>(
  fields: F,
): { readonly [Name in keyof BodyOf<F>]: decode.Reader<BodyOf<F>[Name]> } {
  const readers = Object.values(fields).flatMap(({ name, type, isAssigned }) =>
    name === undefined ? [] : [[name, isAssigned ? decode.ignored : type.fromJson]],
  )
  return Object.fromEntries(readers)
}

/** Every name is required, so that passing unconverted JSON is a compile error. */
export type ReadBody<F extends Fields> = {
  readonly [Name in keyof BodyOf<F>]: BodyOf<F>[Name] | undefined
}

/** Turns what `bodyFields` have read into our object. Undefined fields get their zero value. */
export function fromBody<F extends Fields>(fields: F): (body: ReadBody<F>) => ObjectOf<F> {
  const rows = rowsOf(fields)
  return (body: Members) =>
    objectOf(
      rows,
      ({ name, type }) => (name === undefined ? undefined : body[name]) ?? type.fromJson(undefined),
    ) as ObjectOf<F>
}

/** For a Consul object of which we store only one field, without the enclosing object. */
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

export interface Stamped extends ObjectOf<typeof stamps> {}

function rowsOf(fields: Fields): readonly Row[] {
  return Object.entries(fields).map(([key, declared]) => ({ ...declared, key }))
}

function isUsable(value: unknown, { type, isOptional }: Row): boolean {
  return (isOptional && value === undefined) || type.accepts(value)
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
  return kind !== 'object' && (Array.isArray(value) ? value : Object.keys(value)).length === 0
}

function shapeOf(named: ReadonlyMap<string, Row>): Shape {
  return {
    kind: 'object',
    fields: Object.fromEntries([...named].map(([name, { type }]) => [name, type.shape])),
  }
}

function jsonWriter(
  named: ReadonlyMap<string, Row>,
  { jsonOrder = [], unsupported = {} }: RecordOptions,
): (object: Members) => Members {
  const names = [...new Set([...jsonOrder, ...named.keys(), ...Object.keys(unsupported)])]
  // An object that grows by computed keys becomes a hash table after 16, which is slow to copy and to encode.
  const blank = Object.fromEntries(names.map((name) => [name, unsupported[name]]))
  // All with the same keys, so that V8 finds them quickly.
  const writers = Array.from(named, ([name, { key, type, empty, isOptional }]) => {
    return { name, key, type, empty, isOptional } as Row & { readonly name: string }
  })
  return (object) => {
    const json = { ...blank }
    // Omitted fields stay as undefined, so that they keep their place if a caller fills them in.
    for (const row of writers) json[row.name] = fieldJson(valueIn(object, row), row)
    return json
  }
}

function fieldJson(value: unknown, { type, empty }: Row): unknown {
  if (empty === undefined || !isEmpty(value, type.shape)) return type.toJson(value)
  return empty === 'null' ? null : undefined
}

function jsonReader(fields: Fields, options: RecordOptions): decode.Reader<Members> {
  const { unsupported = {}, alsoAccepted } = options
  const readBody = decode.object(
    {
      ...bodyFields(fields),
      ...decode.each(decode.unsupported, ...Object.keys(unsupported)),
      ...alsoAccepted,
    },
    options,
  )
  const objectOfBody = fromBody(fields)
  return (value, at) => objectOfBody(readBody(value, at))
}

function unreadBesides(
  named: ReadonlyMap<string, Row>,
  ignored: readonly string[],
): (value: Value) => readonly string[] {
  return (value) => {
    const given = fieldsOf(value)
    const paths: string[] = []
    for (const name of Object.keys(given)) {
      const type = named.get(name)?.type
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
