/**
 * Reads JSON as Consul does: null is the same as absent, and absent is the type's zero value. There are two modes:
 *
 * - strict, for requests and configuration: wrong types and unknown fields are rejected; names match in any case
 * - lenient, for responses of other agents, possibly of another release: a value of the wrong type counts as absent,
 *   and unknown fields are ignored
 */
import { parseDurationMs } from '../base/duration.ts'
import { exactText } from '../formats/exact-json.ts'
import { jsonExcess } from '../formats/json-limits.ts'
import { mergeMembers, parseMerging, type Member } from '../formats/members.ts'
import { failure } from '../base/failure.ts'
import { decodeText } from '../formats/text.ts'

/**
 * Converts a parsed JSON value to our type. `at` is its path, such as `Service.Port`, for the `DecodeError` that strict
 * mode throws. Without it, the mode is lenient.
 */
export type Reader<T> = (value: unknown, at?: string) => T

class DecodeError extends Error {}

/**
 * Reads the first value of a body in strict mode and ignores the rest. Throws `api.bad-request` with a message that
 * names the field and begins like Consul's at this endpoint.
 */
export function decodeBody<T>(
  body: Buffer,
  read: Reader<T>,
  errorPrefix = 'Request decode failed',
  valuesMax?: number,
): T {
  const excess = jsonExcess(body, valuesMax)
  if (excess === undefined) return decodeTrusted(body, read, errorPrefix)
  throw failure('api.bad-request', { reason: `${errorPrefix}: ${excess}; send less in one request` })
}

/** Go accepts invalid UTF-8 in JSON, so stored data may have it too. */
const lenientUtf8 = new TextDecoder()

/** Like `decodeBody` without limits, for configuration files and stored data, which must stay usable. */
export function decodeTrusted<T>(body: Buffer, read: Reader<T>, errorPrefix: string): T {
  return refusing(errorPrefix, () => read(parseBytes(body), ''))
}

/** Converts a reader's error, or a `SyntaxError`, to `api.bad-request`. */
export function refusing<T>(errorPrefix: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof DecodeError || error instanceof SyntaxError)) throw error
    throw failure('api.bad-request', { reason: `${errorPrefix}: ${error.message}` })
  }
}

export const text: Reader<string> = (value, at) => {
  if (typeof value === 'string') return value
  return orAbsent(value, at, { zero: '', kind: 'a string' })
}

/** A port or a weight: both have 16 bits in DNS answers. */
export const small: Reader<number> = (value, at) => {
  if (Number.isInteger(value) && (value as number) >= 0 && (value as number) <= 65_535) return value as number
  return orAbsent(value, at, { zero: 0, kind: 'a whole number from 0 to 65535' })
}

export const count: Reader<number> = (value, at) => {
  if (Number.isSafeInteger(value) && (value as number) >= 0) return value as number
  return orAbsent(value, at, { zero: 0, kind: 'a whole number, at least 0' })
}

export const real: Reader<number> = (value, at) => {
  if (Number.isFinite(value)) return value as number
  return orAbsent(value, at, { zero: 0, kind: 'a number' })
}

export const integer: Reader<number> = (value, at) => {
  if (Number.isSafeInteger(value)) return value as number
  return orAbsent(value, at, { zero: 0, kind: 'a whole number' })
}

export const flag: Reader<boolean> = (value, at) => {
  if (typeof value === 'boolean') return value
  return orAbsent(value, at, { zero: false, kind: 'true or false' })
}

/** Reads `"10s"` or a number of nanoseconds, and returns milliseconds. */
export const duration: Reader<number> = (value, at) => {
  if (Number.isFinite(value) || typeof value === 'bigint') return Number(value) / 1e6
  const ms = typeof value === 'string' && value !== '' ? parseDurationMs(value) : undefined
  if (ms !== undefined || !value || at === undefined) return ms ?? 0
  // Clients look for the words "invalid duration".
  throw new DecodeError(`${at}: invalid duration: expected one such as "10s", got ${shown(value)}`)
}

/** The first value is the default for an absent one. */
export function oneOf<T extends string>(known: readonly [T, ...T[]]): Reader<T> {
  const kind = `one of ${known.map((name) => JSON.stringify(name)).join(', ')}`
  return (value, at) =>
    known.find((name) => name === value) ?? orAbsent(value || undefined, at, { zero: known[0], kind })
}

/** Reads an RFC 3339 time, and returns milliseconds since 1970. */
export const time: Reader<number | undefined> = (value, at) => {
  // oxlint-disable-next-line no-restricted-globals -- converts a given time, and reads no clock
  const ms = typeof value === 'string' ? Date.parse(value) : Number.NaN
  if (!Number.isNaN(ms)) return value === '0001-01-01T00:00:00Z' ? undefined : ms
  return orAbsent(value, at, { zero: undefined, kind: 'a time such as "2030-01-31T12:00:00Z"' })
}

/** For fields of responses that clients send back in requests. */
export const ignored: Reader<undefined> = () => undefined

/**
 * Consul Enterprise has namespaces and partitions, and services in different ones may have the same ID. Here only the default
 * exists.
 */
export const onlyDefault: Reader<undefined> = (value, at) => {
  if (!value || value === 'default' || at === undefined) return undefined
  throw new DecodeError(
    `${at} is not supported by this version: there is only "default"; got ${shown(value)}`,
  )
}

/** For features of Consul that this version lacks. Rejects values that are not empty. */
export const unsupported: Reader<undefined> = (value, at) => {
  if (at === undefined || isVoid(value)) return undefined
  throw new DecodeError(`${at} is not supported by this version; got ${shown(value)}`)
}

/** Like `unsupported`, with what to do instead. */
export function unsupportedWith(remedy: string): Reader<undefined> {
  return (value, at) => {
    if (at === undefined || isVoid(value)) return undefined
    throw new DecodeError(`${at} is not supported by this version; got ${shown(value)}; ${remedy}`)
  }
}

/** For old fields that Consul now rejects. `remedy`: what to write instead. */
export function replaced(remedy: string): Reader<undefined> {
  return (value, at) => {
    if (value === undefined || at === undefined) return undefined
    throw new DecodeError(`json: unknown field ${JSON.stringify(at.split('.').at(-1))}; ${remedy}`)
  }
}

/** Whether it has only zero values, at any depth. */
export function isVoid(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.values(value).every(isVoid) : !value
}

export function list<T>(item: Reader<T>): Reader<readonly T[]> {
  return (value, at) => {
    if (Array.isArray(value))
      return value.map((entry, index) => item(entry, at === undefined ? undefined : `${at}[${index}]`))
    return orAbsent(value, at, { zero: [], kind: 'a list' })
  }
}

/** The library that encodes the log would rename the first key, and mistake an object with the other two for a class. */
export function problemOfKeys(map: object): string | undefined {
  if (Object.hasOwn(map, '__proto__')) return '"__proto__" cannot be a key in it'
  const looksLikeClass = Object.hasOwn(map, 'constructor') && Object.hasOwn(map, 'toJSON')
  return looksLikeClass ? '"constructor" and "toJSON" cannot both be keys in it' : undefined
}

/** Undefined if absent, because Consul treats an empty object differently. */
export function dictionary<T>(item: Reader<T>): Reader<Readonly<Record<string, T>> | undefined> {
  return (value, at) => {
    if (!isObject(value)) return orAbsent(value, at, { zero: undefined, kind: 'an object' })
    const problem = at !== undefined && problemOfKeys(value)
    if (problem) throw new DecodeError(`${at}: ${problem}`)
    const read: Record<string, T> = {}
    for (const key of Object.keys(value)) read[key] = item(value[key], within(at, key))
    return read
  }
}

export function optional<T>(read: Reader<T>): Reader<T | undefined> {
  return (value, at) => (value === undefined || value === null ? undefined : read(value, at))
}

/** `several`: the field that accepts a list. */
export function single<T>(read: Reader<T>, several: string): Reader<T | undefined> {
  return (value, at) => {
    if (Array.isArray(value) && at !== undefined)
      throw new DecodeError(`${at}: expected one, got a list; a list goes into ${several}`)
    return optional(read)(value, at)
  }
}

/** Several fields with the same reader. */
export function each<T, Name extends string>(
  read: Reader<T>,
  ...names: readonly Name[]
): Readonly<Record<Name, Reader<T>>> {
  return Object.fromEntries(names.map((name) => [name, read])) as Record<Name, Reader<T>>
}

type Shape = Readonly<Record<string, Reader<unknown>>>
type Fields<S extends Shape> = { readonly [Name in keyof S]: ReturnType<S[Name]> }

export interface ObjectRules {
  /** Consul ignores unknown fields in some objects. */
  readonly unknown?: 'ignored'
  /** Also accepts names as in configuration files, such as `enable_tag_override`. */
  readonly snakeCase?: true
}

export function object<S extends Shape>(shape: S, rules: ObjectRules = {}): Reader<Fields<S>> {
  const fields = Object.entries(shape)
  const readers = new Map(fields)
  // Most clients use the exact names.
  const names = new Map(
    fields.flatMap(([name]) => [[name, name] as const, [name.toLowerCase(), name] as const]),
  )
  /** The default value of each field, because most fields are absent. */
  let absent: Record<string, unknown> | undefined
  const fold = (key: string): string => (rules.snakeCase ? key.replaceAll('_', '') : key).toLowerCase()
  const namedAsHere = (members: Members): Members => {
    if (Object.keys(members).every((key) => names.get(key) === key)) return members
    const known: Member[] = []
    for (const [key, entry] of Object.entries(members)) {
      const name = names.get(key) ?? names.get(fold(key))
      if (name !== undefined) known.push([name, entry])
      else if (rules.unknown !== 'ignored')
        throw new DecodeError(`json: unknown field ${JSON.stringify(key)}`)
    }
    const given = Object.fromEntries(known)
    return Object.keys(given).length === known.length ? given : mergeMembers(known)
  }
  return (value, at) => {
    const members = isObject(value) ? value : orAbsent(value, at, { zero: nothing, kind: 'an object' })
    const given = at === undefined ? members : namedAsHere(members)
    absent ??= Object.fromEntries(fields.map(([name, readField]) => [name, readField(undefined, '')]))
    const read = { ...absent }
    for (const name of Object.keys(given)) {
      const [readField, entry] = [readers.get(name), given[name]]
      if (readField === undefined || entry === undefined) continue
      // Most fields are strings, which are always valid, so no error path needs to be built.
      const isText = readField === text && typeof entry === 'string'
      read[name] = isText ? entry : readField(entry, within(at, name))
    }
    return read as Fields<S>
  }
}

type Members = Readonly<Record<string, unknown>>
const nothing: Members = {}

/** JSON that should have these fields. */
export type Json<Field extends string> = { readonly [Name in Field]?: unknown }
/** JSON that has all of these fields, so that omitting one is a compile error. */
export type WholeJson<Field extends string> = { readonly [Name in Field]: unknown }

export function membersOf(value: unknown): Members {
  return isObject(value) ? value : nothing
}

function within(at: string | undefined, name: string): string | undefined {
  return at ? `${at}.${name}` : at === undefined ? undefined : name
}

/** Returns the zero value for an absent field. Any other value has the wrong type, because callers handle the right one. */
function orAbsent<T>(
  value: unknown,
  at: string | undefined,
  { zero, kind }: { readonly zero: T; readonly kind: string },
): T {
  if (value === undefined || value === null || at === undefined) return zero
  throw new DecodeError(`${at || 'the body'}: expected ${kind}, got ${shown(value)}`)
}

function isObject(value: unknown): value is Members {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** The maximum length of a value shown in an error message. */
const shownMax = 200

function shown(value: unknown): string {
  const text = exactText(value)
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text
}

function parseBytes(body: Buffer): unknown {
  try {
    return parse(lenientUtf8.decode(body))
  } catch (error) {
    // If the body is not even UTF-8, that is the better explanation.
    decodeText(body)
    throw error
  }
}

/** Parses the first value of the text and ignores the rest. */
function parse(body: string): unknown {
  try {
    return parseMerging(body)
  } catch (error) {
    const end = firstValueEnd(body)
    if (end === body.length) throw error
    return parseMerging(body.slice(0, end))
  }
}

/** The end of the object or list at the start of the text. */
function firstValueEnd(body: string): number {
  if (body.trim() === '') throw new DecodeError('EOF')
  if (!/^\s*[[{]/.test(body)) return body.length
  let depth = 0
  // An unterminated string extends to the end of the body. Otherwise, each quote in it would be tried as the start of
  // another, which takes quadratic time.
  for (const { 0: token, index } of body.matchAll(/"(?:[^"\\]+|\\.?)*"?|[[\]{}]/gs)) {
    if (token === '{' || token === '[') depth++
    else if (token === '}' || token === ']') depth--
    if (depth === 0) return index + 1
  }
  throw new DecodeError('unexpected EOF')
}
