/**
 * Reads an entry as users write it. Consul is lenient here, for the sake of HCL: names in any case or with underscores,
 * `"7"` for 7, a list of one object for an object, and one item for a list. Pure.
 */
import { exactText } from '../../../formats/exact-json.ts'
import { nearest } from '../../../formats/nearest.ts'
import { parseFlag } from '../../../formats/parse-flag.ts'
import { isVoid, membersOf, onlyDefault, problemOfKeys, refusing } from '../../../records/decode.ts'
import type { Shape } from '../../../records/types.ts'
import { entryKinds, isEntryKind, recordOf, type ConfigEntry, type EntryKind } from './entry.ts'
import { unsupportedField, unsupportedKind } from './unsupported.ts'

const errorPrefix = 'Request decoding failed'
const depthMax = 32
/** Consul and Envoy keep counts in 32 bits. */
const numberMax = 2 ** 32 - 1
/** Responses contain these fields, and clients send them back. */
const assigned = new Set(['createindex', 'modifyindex', 'hash'])
const keyFields = new Set(['PrivateKey', 'Certificate'])
const scopes = new Set(['namespace', 'partition'])

/** Throws `api.bad-request` with `label`, the field and the value. The entry is neither normalized nor validated. */
export function decodeEntry(json: unknown, label?: string): ConfigEntry {
  return refusing(label === undefined ? errorPrefix : `${errorPrefix}: ${label}`, () => {
    const record = recordOf(knownKind(memberOf(json, 'kind')))
    return record.fromJson(conform(json, record.shape, ''), '')
  })
}

/** Throws `api.bad-request` for any other kind. */
export function kindNamed(kind: unknown): EntryKind {
  return refusing(errorPrefix, () => knownKind(kind))
}

function knownKind(kind: unknown): EntryKind {
  if (isEntryKind(kind)) return kind
  if (kind === undefined) refuse('Payload does not contain a kind/Kind key at the top level')
  const name = typeof kind === 'string' ? kind : shown(kind)
  return refuse(
    unsupportedKind(name) ?? `invalid config entry kind: ${name}; use one of ${entryKinds.join(', ')}`,
  )
}

/** A field of an entry that is not decoded yet. `name` is in lower case. */
export function memberOf(json: unknown, name: string): unknown {
  return Object.entries(membersOf(json)).find(([key]) => fold(key) === name)?.[1]
}

function refuse(reason: string): never {
  throw new SyntaxError(reason)
}

const fold = (key: string): string => key.replaceAll('_', '').toLowerCase()
const isMap = (value: unknown): value is object => membersOf(value) === value
const within = (at: string, key: string): string => (at === '' ? key : `${at}.${key}`)
const shown = (value: unknown): string => exactText(value).slice(0, 200)

/** Coerces JSON to the exact form of the shape. Values that do not fit are left for the record type to reject. */
function conform(value: unknown, shape: Shape, at: string): unknown {
  if (value === undefined || value === null) return undefined
  switch (shape.kind) {
    case 'object':
      return asObject(unwrapped(value), shape.fields, at)
    case 'list': {
      const isEmpty = isMap(value) && Object.keys(value).length === 0
      const items: readonly unknown[] = Array.isArray(value) ? value : isEmpty ? [] : [value]
      return items.map((item, index) => conform(item, shape.item, `${at}[${index}]`))
    }
    case 'dictionary':
      return mapMembers(merged(value), at, (item, path) => conform(item, shape.item, path))
    case 'anything':
      return freeForm(merged(value), at, 0)
    default:
      return asScalar(value, shape.kind, at)
  }
}

function asScalar(value: unknown, kind: Shape['kind'], at: string): unknown {
  // The usual error would show the value, including in the log.
  if (typeof value === 'object' && keyFields.has(at)) refuse(`${at}: expected a string`)
  if (typeof value === 'object') return value
  const text = String(value as string).toWellFormed()
  if (kind === 'text') return typeof value === 'boolean' ? String(Number(value)) : text
  if (kind === 'flag')
    return typeof value === 'number' ? value !== 0 : text !== '' && (parseFlag(text) ?? value)
  if (kind !== 'number') return value
  const number =
    typeof value === 'string' && !/^(?:[+-]?\d+(?:\.\d+)?)?$/.test(text) ? undefined : Number(value)
  if (number === undefined) return value
  return Math.abs(number) <= numberMax
    ? number
    : refuse(`${at}: expected at most ${numberMax}, got ${shown(value)}`)
}

function asObject(value: unknown, fields: Readonly<Record<string, Shape>>, at: string): unknown {
  if (!isMap(value)) return value
  const names = Object.keys(fields)
  const result: Record<string, unknown> = {}
  for (const [key, member] of Object.entries(value)) {
    const folded = key === 'peer_name' ? 'peer' : fold(key)
    if (at === '' && assigned.has(folded)) continue
    const name = names.find((each) => each.toLowerCase() === folded)
    if (name === undefined && scopes.has(folded)) onlyDefault(member, within(at, key))
    else if (name === undefined) checkOtherKey([key, member], names, at)
    else if (name in result) refuse(`${within(at, name)} is given twice, also as "${key}"; give it once`)
    else result[name] = conform(member, fields[name] as Shape, within(at, name))
  }
  return result
}

/** Accepts an unsupported Consul field only if its value is empty. */
function checkOtherKey([key, value]: readonly [string, unknown], names: readonly string[], at: string): void {
  const reason = unsupportedField(within(at, key))
  if (reason !== undefined && isVoid(value)) return
  if (reason !== undefined) refuse(`${within(at, key)} is not supported by this version: ${reason}`)
  const similar = nearest(key.slice(0, 100), names)
  const remedy = similar ? `did you mean "${similar}"?` : `the keys here are ${names.join(', ')}`
  refuse(`invalid config key ${shown(within(at, key))}; ${remedy}`)
}

/** HCL represents each block as a list. */
function unwrapped(value: unknown): unknown {
  return Array.isArray(value) && value.length === 1 && isMap(value[0]) ? value[0] : value
}

/** HCL produces one object per block label. */
function merged(value: unknown): unknown {
  const isBlocks = Array.isArray(value) && value.every(isMap)
  return isBlocks ? Object.fromEntries(value.flatMap((block) => Object.entries(block))) : value
}

function mapMembers(value: unknown, at: string, convert: (item: unknown, at: string) => unknown): unknown {
  if (!isMap(value)) return value
  const problem = problemOfKeys(value)
  if (problem) refuse(`${at}: ${problem}`)
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key.toWellFormed(), convert(item, within(at, key))]),
  )
}

/** Keys stay as written. */
function freeForm(given: unknown, at: string, depth: number): unknown {
  if (depth > depthMax) refuse(`${at} is nested more than ${depthMax} levels deep`)
  const value = unwrapped(given)
  if (typeof value === 'string') return value.toWellFormed()
  if (typeof value === 'bigint' || typeof value === 'number')
    return Number.isFinite(Number(value)) ? Number(value) : refuse(`${at}: the number is too large`)
  if (Array.isArray(value)) return value.map((item, index) => freeForm(item, `${at}[${index}]`, depth + 1))
  return mapMembers(value, at, (item, path) => freeForm(item, path, depth + 1))
}
