import type { IncomingHttpHeaders } from 'node:http'
import type { Http, HttpRequest } from '../transport/http.ts'
import {
  locateAny,
  type Parts,
  type Place,
  type ReadRoute,
  type ResponseOf,
  type Route,
} from '../transport/request.ts'
import { parametersOf, type ReadOptions, type RequestOptions } from './options.ts'
import { parseJson, Read, type ReadRequest } from './read.ts'

interface Reading<Json, Data, Absent> extends Pick<ReadRequest<Absent>, 'accept' | 'absent'> {
  readonly options: ReadOptions | undefined
  readonly decode?: (json: Json, headers: IncomingHttpHeaders) => Data
}

interface Writing extends Pick<HttpRequest, 'isRepeatable'> {
  readonly options: RequestOptions | undefined
}

/** A group of endpoints. Records have the fields of Consul's HTTP API. */
export class Endpoints {
  /** @internal */
  readonly http: Http

  constructor(http: Http) {
    this.http = http
    // Otherwise printing a client prints its connections.
    Object.defineProperty(this, 'http', { enumerable: false })
  }

  /** @internal */
  read<R extends ReadRoute, Data = ResponseOf<R>, Absent = never>(
    route: R,
    parts: Place<R> & Reading<ResponseOf<R>, Data, Absent>,
  ): Read<NoInfer<Data | Absent>> {
    const { options, decode, accept, absent } = parts
    const { path, query } = locateAny(route, parts)
    return new Read<Data | Absent>(this.http, {
      path,
      options: { ...options, query: { ...query, ...options?.query } },
      decode: decode && ((body, headers) => decode(parseJson(body), headers)),
      accept,
      absent,
    })
  }

  /** @internal The body is sent as JSON, unless it is text or bytes. */
  async write<R extends Exclude<Route, ReadRoute>>(
    route: R,
    parts: Parts<R> & Writing,
  ): Promise<ResponseOf<R>> {
    const { options = {}, body, isRepeatable } = parts
    const { method, path, query } = locateAny(route, parts)
    const { token, signal, timeoutMs, unref } = options
    const reply = await this.http.request({
      method,
      path,
      query: { ...query, ...parametersOf(options) },
      ...(body !== undefined && { body: bytesOf(body) }),
      token,
      signal,
      timeoutMs,
      unref,
      isRepeatable,
    })
    const warnings = reply.headers['x-proconsul-warnings']
    if (options.onWarning && typeof warnings === 'string')
      for (const warning of JSON.parse(warnings) as readonly string[]) options.onWarning(warning)
    return (isJson(reply.body) ? parseJson(reply.body) : undefined) as ResponseOf<R>
  }
}

function bytesOf(body: unknown): string | Uint8Array {
  return typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body)
}

/** Some endpoints return an empty body or plain text. */
function isJson(body: Buffer): boolean {
  return /^\s*(?:[[{"\d]|true|false|null)/.test(body.toString('latin1', 0, 16))
}
