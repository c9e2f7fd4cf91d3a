/** Requests whose path, parameters, body and response are typed by the API description. */
import type { Endpoints, KeyValue, KeyVersion } from '../api.d.ts'
import { encodeKey } from '../parts/addresses.ts'
import type { WithExactFlags } from '../parts/exact-flags.ts'

export type Route = keyof Endpoints
type Body = string | Uint8Array<ArrayBuffer>

export interface ApiRequest<Response> {
  readonly method: string
  readonly url: string
  readonly body: Body | undefined
  /** Never set; it only carries the type. */
  readonly response?: Response
}

/** Parameters that are undefined or false are omitted. The flags of keys are digit strings, which stay exact. */
export type QueryOf<R extends Route> = {
  readonly [Name in keyof Endpoints[R]['query']]:
    | (Name extends 'flags' ? string : Readonly<Endpoints[R]['query'][Name]>)
    | undefined
    | false
}

interface Parts<R extends Route> {
  readonly query?: QueryOf<R>
  readonly body?: Endpoints[R]['body']
  /** Sent as it is, instead of `body` as JSON. */
  readonly rawBody?: Body
}

type Arguments<R extends Route> = R extends `${string}{${string}`
  ? [parts: Parts<R> & { readonly path: Endpoints[R]['path'] }]
  : [parts?: Parts<R>]

type KeyRead = 'GET /v1/kv/{key}'
type KeyParts<Query = unknown> = { path: { key: string }; query: QueryOf<KeyRead> & Query }

/** `request('GET /v1/health/node/{node}', { path: { node }, query: { filter } })` */
export function request(route: KeyRead, parts: KeyParts<{ keys: true }>): ApiRequest<string[]>
export function request(
  route: KeyRead,
  parts: KeyParts<{ history: true }>,
): ApiRequest<WithExactFlags<KeyVersion>[]>
export function request(route: KeyRead, ...parts: Arguments<KeyRead>): ApiRequest<WithExactFlags<KeyValue>[]>
export function request<R extends Route>(
  route: R,
  ...parts: Arguments<R>
): ApiRequest<Endpoints[R]['response']>
export function request(
  route: Route,
  {
    path = {},
    query = {},
    body,
    rawBody,
  }: { path?: Record<string, string>; query?: object; body?: unknown; rawBody?: Body } = {},
): ApiRequest<unknown> {
  const [method = '', pattern = ''] = route.split(' ')
  const target = pattern.replaceAll(/\{([^{}]+)\}/g, (_, name: string) =>
    (name === 'key' ? encodeKey : encodeURIComponent)(path[name] ?? ''),
  )
  return { method, url: withQuery(target, query), body: rawBody ?? JSON.stringify(body) }
}

export function withQuery(path: string, query: object): string {
  const search = Object.entries(query).flatMap(([name, values]) =>
    [values]
      .flat()
      .filter((value) => value !== undefined && (value !== false || name === 'enable'))
      // Other flags only have to be present.
      .map((value) => (value === true && name !== 'enable' ? name : `${name}=${encodeURIComponent(value)}`)),
  )
  return search.length > 0 ? `${path}?${search.join('&')}` : path
}
