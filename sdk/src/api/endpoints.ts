import type { Http, HttpRequest } from '../transport/http.ts'
import { parametersOf, type RequestOptions } from './options.ts'
import { parseJson, Read, type ReadRequest } from './read.ts'

interface WriteRequest extends Pick<HttpRequest, 'query' | 'isRepeatable' | 'headers'> {
  readonly options: RequestOptions | undefined
  /** Sent as JSON, unless it is text or bytes. */
  readonly body?: unknown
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
  read<T>(path: string, options?: ReadRequest<T>['options'], more?: Omit<ReadRequest<T>, 'path'>): Read<T> {
    return new Read<T>(this.http, { path, options, ...more })
  }

  /** @internal */
  async write<T = void>(
    method: 'PUT' | 'POST' | 'DELETE',
    path: string,
    { options = {}, query, body, ...more }: WriteRequest,
  ): Promise<T> {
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
      ...more,
    })
    const warnings = reply.headers['x-proconsul-warnings']
    if (options.onWarning && typeof warnings === 'string')
      for (const warning of JSON.parse(warnings) as readonly string[]) options.onWarning(warning)
    return (isJson(reply.body) ? parseJson(reply.body) : undefined) as T
  }
}

function bytesOf(body: unknown): string | Uint8Array {
  return typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body)
}

/** Some endpoints return an empty body or plain text. */
function isJson(body: Buffer): boolean {
  return /^\s*(?:[[{"\d]|true|false|null)/.test(body.toString('latin1', 0, 16))
}
