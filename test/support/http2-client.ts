import {
  connect,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { buffer } from 'node:stream/consumers'
import type { ApiClientRequest, ApiResponse } from '../../src/api/client/client.ts'

/** Like `ApiClient`, on one connection of HTTP/2. It sends no `Content-Length`. */
export class Http2Client {
  readonly #open: () => ClientHttp2Session
  #session: ClientHttp2Session | undefined

  constructor(address: string, tls: object) {
    this.#open = () => connect(address, tls).on('error', () => {})
  }

  get session(): ClientHttp2Session {
    if (!this.#session || this.#session.destroyed) this.#session = this.#open()
    return this.#session
  }

  /** The caller ends it. */
  begin(method: string, target: string, headers: OutgoingHttpHeaders = {}): ClientHttp2Stream {
    return this.session
      .request({ ':method': method, ':path': target, ...headers }, { endStream: false })
      .on('error', () => {})
  }

  request(
    method: string,
    path: string,
    { query, body, headers }: ApiClientRequest = {},
  ): Promise<ApiResponse> {
    const stream = this.begin(method, query ? `${path}?${query}` : path, headers)
    return responseOf(stream.end(body as string | undefined))
  }

  close(): void {
    this.#session?.destroy()
  }
}

export function responseOf(stream: ClientHttp2Stream): Promise<ApiResponse> {
  return new Promise((resolve, reject) => {
    stream.on('error', reject).on('response', (headers) => {
      buffer(stream).then((body) => resolve({ status: Number(headers[':status']), headers, body }), reject)
    })
  })
}
