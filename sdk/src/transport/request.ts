/**
 * Requests whose path, parameters, body and response are typed by the API description.
 * The web UI, the commands and the agent use this file too, so it imports only types.
 */
import type { Endpoints, KeyValue, KeyVersion } from '../gen/api.ts'

type KeyRead<Response> = Omit<Endpoints['GET /v1/kv/{key}'], 'response'> & { response: Response }

/** A parameter that changes the form of the response is part of the route. */
interface Routes extends Endpoints {
  'GET /v1/kv/{key}': KeyRead<KeyValue[]>
  'GET /v1/kv/{key}?keys': KeyRead<string[]>
  'GET /v1/kv/{key}?history': KeyRead<KeyVersion[]>
}

export type Route = keyof Routes
export type ReadRoute = Extract<Route, `GET ${string}`>
export type ResponseOf<R extends Route> = Routes[R]['response']

/** A name is encoded for the URL, unless it is given as `{ encoded }`. */
export type PathOf<R extends Route> = {
  readonly [Name in keyof Routes[R]['path']]: Routes[R]['path'][Name] | { readonly encoded: string }
}

/** A flag may have a value, and a list may be a single item. */
type Parameter<T> = T extends true
  ? true | 'true' | 1
  : T extends '1'
    ? 1
    : T extends number
      ? T | bigint
      : T extends readonly (infer Item)[]
        ? Item | T
        : T

/** Parameters that are undefined or false are omitted. The flags of keys have 64 bits, so they may be strings of digits. */
export type QueryOf<R extends Route> = {
  readonly [Name in keyof Routes[R]['query']]:
    | (Name extends 'flags' ? QueryParameters[Name] : Parameter<Routes[R]['query'][Name]>)
    | undefined
    | false
}

/** Optional fields may be undefined, since JSON omits them. */
export type Sent<T> = T extends Uint8Array
  ? T
  : T extends object
    ? { readonly [Name in keyof T]: Sent<T[Name]> | (undefined extends T[Name] ? undefined : never) }
    : T

export type BodyOf<R extends Route> = Sent<Routes[R]['body']>

/** It may be left out if all its own members may. */
type Part<Name extends string, T> =
  Record<never, never> extends T ? { readonly [_ in Name]?: T } : { readonly [_ in Name]: T }

export type Place<R extends Route> = Part<'path', PathOf<R>> & Part<'query', QueryOf<R>>
export type Parts<R extends Route> = Place<R> & { readonly body?: BodyOf<R> | undefined }

/** What follows the route in a call. `More` has the caller's own options. */
export type Arguments<R extends Route, More = unknown> =
  Record<never, never> extends Place<R> ? [parts?: Parts<R> & More] : [parts: Parts<R> & More]

/** `true` is a parameter without a value, `false` and undefined are left out, a list repeats the parameter. */
export type QueryParameters = Readonly<
  Record<string, string | number | bigint | boolean | readonly string[] | undefined>
>

export interface Located<Response = unknown> {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  readonly path: string
  readonly query: QueryParameters
  /** Never set; it only carries the type. */
  readonly response?: Response
}

/** `locate('GET /v1/health/node/{node}', { path: { node }, query: { filter } })` */
export function locate<R extends Route>(route: R, ...parts: Arguments<R>): Located<ResponseOf<R>>
export function locate(route: Route, parts: AnyParts = {}): Located {
  return locateAny(route, parts)
}

/** The path with its query. */
export function urlOf<R extends Route>(route: R, ...parts: Arguments<R>): string
export function urlOf(route: Route, parts: AnyParts = {}): string {
  const { path, query } = locateAny(route, parts)
  return path + queryText(query)
}

export interface AnyParts {
  readonly path?: object
  readonly query?: object
  readonly body?: unknown
}

/** For functions whose own signature has checked the parts. */
export function locateAny(route: Route, { path = {}, query }: AnyParts): Located {
  const [method, pattern = '', flag] = route.split(/[ ?]/)
  const filled = pattern.replaceAll(/\{([^{}]+)\}/g, (_, name: string) => {
    const value = (path as Record<string, string | { encoded: string }>)[name] ?? ''
    if (typeof value === 'object') return value.encoded
    return name === 'key' ? keyPath(value) : encodeURIComponent(value)
  })
  return {
    method: method as Located['method'],
    path: filled,
    query: { ...(flag && { [flag]: true }), ...query },
  }
}

/** Empty, or with a leading `?`. */
export function queryText(parameters: QueryParameters): string {
  const parts = Object.entries(parameters).flatMap(([name, given]) => {
    // Other flags only have to be present.
    const value = name === 'enable' && typeof given === 'boolean' ? String(given) : given
    if (value === undefined || value === false) return []
    if (value === true) return [name]
    return [value].flat().map((each) => `${encodeURIComponent(name)}=${encodeURIComponent(String(each))}`)
  })
  return parts.length > 0 ? `?${parts.join('&')}` : ''
}

/** Servers clean such paths and redirect to another key: a leading slash, empty, `.` and `..` segments. */
const untidy = /^\/|\/\/|(^|\/)\.\.?(\/|$)/

/** Encodes a key or a prefix, whose slashes stay. */
export function keyPath(key: string): string {
  const encoded = encodeURIComponent(key)
  return untidy.test(key) ? encoded.replaceAll('.', '%2E') : encoded.replaceAll('%2F', '/')
}
