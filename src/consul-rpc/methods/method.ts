/** A method of Consul servers as a request to the HTTP API. Most are one line in a table. */
import { exactText, parseExact } from '../../formats/exact-json.ts'
import {
  fieldsOf,
  mapFields,
  numberOf,
  textOf,
  type Fields,
  type Value,
} from '../../formats/msgpack/value.ts'
import type { ApiReply, ApiRequest } from '../../ports/request.ts'

export interface Target {
  readonly method: string
  readonly path: string
  readonly query?: string
  readonly body?: Buffer
  readonly headers?: ApiRequest['headers']
}

export interface Method {
  /** Undefined if the reply depends on nothing. */
  readonly request?: (args: Fields) => Target
  /** `json` is null for empty bodies and status 404. */
  readonly result: (json: unknown, reply: ApiReply, args: Fields) => unknown
  /** Error statuses that are results for the caller. */
  readonly expects?: readonly number[]
}

export type Methods = Readonly<Record<string, Method>>

export type Json = Readonly<Record<string, unknown>>

/** Query parameters: their values, or true for those without one. Empty values are left out. */
export type Parameters = Readonly<
  Record<string, string | number | boolean | bigint | readonly string[] | undefined>
>

export function queryOf(parameters: Parameters): string {
  const encode = (name: string, value: unknown): string => `${name}=${encodeURIComponent(String(value))}`
  return Object.entries(parameters)
    .flatMap(([name, value]) => {
      if (Array.isArray(value)) return value.map((each) => encode(name, each))
      return value ? [value === true ? name : encode(name, value)] : []
    })
    .join('&')
}

/** `'/v1/health/node/{Node}'` contains the field `Node` of the arguments. */
export function pathOf(template: string, args: Fields): string {
  return template.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(textOf(args[name])))
}

/** Undefined for nil. */
export function textsOf(value: Value): readonly string[] | undefined {
  return Array.isArray(value) ? value.map(textOf) : undefined
}

const millisecondsOf = (nanoseconds: Value): string => `${Math.ceil(numberOf(nanoseconds) / 1e6)}ms`

/** The options that all reads have. */
function readOptions(args: Fields): Parameters {
  const { MinQueryIndex, MaxQueryTime, AllowStale, RequireConsistent, NodeMetaFilters, Source } = args
  return {
    dc: textOf(args['Datacenter']),
    index: numberOf(MinQueryIndex),
    wait: MaxQueryTime ? millisecondsOf(MaxQueryTime) : '',
    stale: AllowStale === true,
    consistent: RequireConsistent === true,
    filter: textOf(args['Filter']),
    near: textOf(fieldsOf(Source)['Node']),
    'node-meta': Object.entries(fieldsOf(NodeMetaFilters)).map(([name, value]) => `${name}:${textOf(value)}`),
  }
}

/** The metadata that all reads report about their result. */
export function freshnessOf({ headers }: ApiReply): object {
  return {
    Index: Math.max(1, Number(headers['X-Consul-Index']) || 0),
    KnownLeader: headers['X-Consul-Knownleader'] !== 'false',
    LastContact: (Number(headers['X-Consul-Lastcontact']) || 0) * 1e6,
    ConsistencyLevel: '',
    NotModified: false,
    Backend: 0,
    ResultsFilteredByACLs: headers['X-Consul-Results-Filtered-By-Acls'] === 'true',
  }
}

/** Missing records are an empty result. */
const missing = [404]

/** `result` converts the JSON of the HTTP API to the fields of the reply. */
export function read(
  path: string | ((args: Fields) => string),
  result: (json: unknown, args: Fields) => object,
  more: (args: Fields) => Parameters = () => ({}),
): Method {
  return {
    request: (args) => ({
      method: 'GET',
      path: pathOf(typeof path === 'string' ? path : path(args), args),
      query: queryOf({ ...readOptions(args), ...more(args) }),
    }),
    result: (json, reply, args) => ({ ...result(json, args), ...freshnessOf(reply) }),
    expects: missing,
  }
}

/** The reply is the JSON itself. */
export function readPlain(path: string): Method {
  return {
    request: (args) => ({ method: 'GET', path: pathOf(path, args), query: queryOf(readOptions(args)) }),
    result: (json) => json,
  }
}

/** The caller gets the message as the reason. */
export class Unsupported extends Error {}

export function refused(reason: string): Method {
  return {
    result() {
      throw new Unsupported(reason)
    },
  }
}

/** Most writes return nothing. */
export const done = (): object => ({})

export function put(path: string, body?: unknown): Target {
  return { method: 'PUT', path, body: bodyOf(body) }
}

const nothing = Buffer.alloc(0)

export function bodyOf(value: unknown): Buffer {
  if (Buffer.isBuffer(value)) return value
  return value === undefined ? nothing : Buffer.from(exactText(value))
}

/** Null if there is none. */
export function jsonOf({ status, headers, body }: ApiReply): unknown {
  const isJson = headers['Content-Type'] === 'application/json'
  return status === 404 || !isJson || body.length === 0 ? null : parseExact(body.toString())
}

/**
 * The arguments as JSON for the HTTP API, without zero values: there they would count as given. `maps` names the fields whose
 * keys and values come from users, who may mean empty text.
 */
export function givenOf(value: Value, maps: readonly string[] = []): unknown {
  if (!isObject(value)) return jsonValueOf(value) || undefined
  const given = Object.entries(value)
    .map(
      ([name, member]) => [name, maps.includes(name) ? jsonValueOf(member) : givenOf(member, maps)] as const,
    )
    .filter(([, member]) => member !== undefined)
  return given.length === 0 ? undefined : Object.fromEntries(given)
}

/** Like `givenOf`, but keeps all zero values. */
export function jsonValueOf(value: Value): unknown {
  if (Buffer.isBuffer(value)) return value.toString()
  if (Array.isArray(value)) return value.map(jsonValueOf)
  if (!isObject(value)) return value
  return mapFields(value, jsonValueOf)
}

function isObject(value: Value): value is Fields {
  return typeof value === 'object' && !Buffer.isBuffer(value) && !Array.isArray(value)
}
