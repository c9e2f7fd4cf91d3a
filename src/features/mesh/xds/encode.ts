/**
 * Converts between Envoy's JSON form and protobuf. protobufjs drops unknown fields and enum names silently, and a
 * misspelt access rule would allow everything. So this module checks every name and value, and throws.
 */
import { hash } from 'node:crypto'
import protobuf from 'protobufjs'
import { envoyApi } from '../../../gen/envoy-api.ts'
import { messageNames, typeUrl, type Resource, type ResourceType } from '../envoy/resource.ts'

export interface EncodedResource {
  readonly type: ResourceType
  readonly name: string
  /** A hash of the bytes plus a hash of the rules, so the version is the same on every agent and after a restart. */
  readonly version: string
  readonly bytes: Uint8Array
}

const root = protobuf.Root.fromJSON(JSON.parse(envoyApi) as protobuf.INamespace)
const types = new Map<string, protobuf.Type>()

export function messageType(name: string): protobuf.Type {
  const found = types.get(name) ?? root.lookup(`.${name}`)
  if (!(found instanceof protobuf.Type))
    throw new Error(`unknown message ${name}; add it to scripts/envoy-api.ts`)
  types.set(name, found)
  return found
}

/** A reconnecting client sends its versions, so the suffix shows whether it has the current rules of a resource that it rejects. */
export function versionSuffixOf({ fallback }: Resource): string {
  const texts = fallback?.kind === 'withdraw' ? [fallback.rules, fallback.restrictions] : []
  return texts.map((text) => (text ? `-${hash('sha256', text, 'hex').slice(0, 16)}` : '')).join('')
}

/** Whether two versions have the same rules, or at least the same restrictions. */
export function protectAlike(held: string, wanted: string): boolean {
  const [, heldRules, heldRestrictions] = held.split('-')
  const [, rules, restrictions] = wanted.split('-')
  return rules === heldRules || (restrictions !== undefined && restrictions === heldRestrictions)
}

export function encodeResource(resource: Resource): EncodedResource {
  const { type, name, json } = resource
  const { '@type': declared = typeUrl(messageNames[type]), ...fields } = json
  const path = `${type} ${JSON.stringify(name)}`
  if (declared !== typeUrl(messageNames[type])) throw invalid(path, declared, messageNames[type])
  // Copies the bytes, because the writer's buffer is part of a pool that the resource would keep alive.
  const bytes = new Uint8Array(encodeMessage(messageNames[type], fields, path))
  return { type, name, version: hash('sha256', bytes, 'hex').slice(0, 24) + versionSuffixOf(resource), bytes }
}

/** `path` names the message in errors. */
export function encodeMessage(name: string, json: unknown, path: string = name): Uint8Array {
  const type = messageType(name)
  return type.encode(message(type, json, path)).finish()
}

function invalid(path: string, value: unknown, expected: string): Error {
  // The value may be a private key.
  const shown =
    typeof value === 'object' || String(value as string).length > 100 ? typeof value : JSON.stringify(value)
  return new Error(`${path}: expected ${expected}, but found ${shown}`)
}

function entriesOf(json: unknown, path: string): [string, unknown][] {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) throw invalid(path, json, 'an object')
  return Object.entries(json).filter(([, value]) => value !== undefined)
}

function message(type: protobuf.Type, json: unknown, path: string): object {
  const special = type.parent?.name === 'protobuf' ? wellKnown(type, json, path) : undefined
  if (special) return special
  const result: Record<string, unknown> = {}
  for (const [name, value] of entriesOf(json, path)) {
    const field = Object.hasOwn(type.fields, name) ? type.fields[name] : undefined
    if (!field) throw new Error(`${path}: ${type.name} has no field ${name}`)
    const rival = field.partOf?.oneof.find((other) => other in result)
    if (rival !== undefined) throw new Error(`${path}: ${name} and ${rival} exclude each other`)
    result[name] = fieldValue(field, value, `${path}.${name}`)
  }
  return result
}

function fieldValue(field: protobuf.Field, json: unknown, path: string): unknown {
  if (field.map)
    return Object.fromEntries(
      entriesOf(json, path).map(([key, each]) => [key, single(field, each, `${path}.${key}`)]),
    )
  if (!field.repeated) return single(field, json, path)
  if (!Array.isArray(json)) throw invalid(path, json, 'a list')
  return json.map((each, index) => single(field, each, `${path}[${index}]`))
}

function single(field: protobuf.Field, json: unknown, path: string): unknown {
  const { resolvedType: type } = field.resolve() as protobuf.Field
  if (type instanceof protobuf.Type) return message(type, json, path)
  if (!type) return scalar(field.type, json, path)
  if (typeof json === 'string' && Object.hasOwn(type.values, json)) return type.values[json]
  throw invalid(path, json, `one of ${Object.keys(type.values).join(', ')}`)
}

function scalar(type: string, json: unknown, path: string): unknown {
  if (!isScalar(type, json)) throw invalid(path, json, type)
  return json
}

/** Bytes are written in base64. */
function isScalar(type: string, json: unknown): boolean {
  if (type === 'string' || type === 'bytes') return typeof json === 'string'
  if (type === 'bool') return typeof json === 'boolean'
  if (typeof json !== 'number') return false
  if (type === 'double' || type === 'float') return Number.isFinite(json)
  const size = type.endsWith('32') ? 2 ** 32 : Infinity
  const isUnsigned = type.startsWith('uint') || type.startsWith('fixed')
  return (
    Number.isSafeInteger(json) &&
    (isUnsigned ? json >= 0 && json < size : json >= -size / 2 && json < size / 2)
  )
}

/** The messages that have a special form in JSON. */
function wellKnown(type: protobuf.Type, json: unknown, path: string): object | undefined {
  if (type.name === 'Any') return any(json, path)
  if (type.name === 'Duration') return duration(json, path)
  if (type.name === 'Struct') return struct(json, path)
  if (type.name === 'Value') return structValue(json, path)
  const wrapped = type.name.endsWith('Value') ? type.fields['value'] : undefined
  return wrapped && { value: scalar(wrapped.type, json, path) }
}

function any(json: unknown, path: string): object {
  const { '@type': url, ...fields } = Object.fromEntries(entriesOf(json, path))
  if (typeof url !== 'string' || !url.startsWith(typeUrl('')))
    throw invalid(`${path}.@type`, url, typeUrl('MESSAGE'))
  return { type_url: url, value: encodeMessage(url.slice(typeUrl('').length), fields, path) }
}

function duration(json: unknown, path: string): object {
  const [, seconds, fraction = ''] =
    (typeof json === 'string' && /^(\d{1,12})(?:\.(\d+))?s$/.exec(json)) || []
  if (seconds === undefined) throw invalid(path, json, 'a duration such as "1.5s"')
  return { seconds: Number(seconds), nanos: Number(fraction.padEnd(9, '0').slice(0, 9)) }
}

const struct = (json: unknown, path: string): object => ({
  fields: Object.fromEntries(
    entriesOf(json, path).map(([key, each]) => [key, structValue(each, `${path}.${key}`)]),
  ),
})

/** protobufjs brings its own definition of `Value`, with names in camel case. */
function structValue(json: unknown, path: string): object {
  if (json === null) return { nullValue: 0 }
  if (typeof json === 'number') return { numberValue: json }
  if (typeof json === 'string') return { stringValue: json }
  if (typeof json === 'boolean') return { boolValue: json }
  if (!Array.isArray(json)) return { structValue: struct(json, path) }
  return { listValue: { values: json.map((each, index) => structValue(each, `${path}[${index}]`)) } }
}
