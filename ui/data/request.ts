/** Requests whose path, parameters, body and response are typed by the API description. */
import {
  locateAny,
  queryText,
  type AnyParts,
  type Arguments,
  type ResponseOf,
  type Route,
} from '../../sdk/src/transport/request.ts'
import type { WithExactFlags } from '../parts/exact-flags.ts'

export type { QueryOf, Route } from '../../sdk/src/transport/request.ts'

type Body = string | Uint8Array<ArrayBuffer>

export interface ApiRequest<Response> {
  readonly method: string
  readonly url: string
  readonly body: Body | undefined
  /** Never set; it only carries the type. */
  readonly response?: Response
}

interface Raw {
  /** Sent as it is, instead of `body` as JSON. */
  readonly rawBody?: Body
}

/** The flags of keys are read as digit strings, which stay exact. */
type Parsed<T> = T extends Array<infer Row extends { readonly Flags: number }> ? WithExactFlags<Row>[] : T

/** `request('GET /v1/health/node/{node}', { path: { node }, query: { filter } })` */
export function request<R extends Route>(
  route: R,
  ...parts: Arguments<R, Raw>
): ApiRequest<Parsed<ResponseOf<R>>>
export function request(route: Route, parts: AnyParts & Raw = {}): ApiRequest<unknown> {
  const { method, path, query } = locateAny(route, parts)
  return { method, url: path + queryText(query), body: parts.rawBody ?? JSON.stringify(parts.body) }
}
