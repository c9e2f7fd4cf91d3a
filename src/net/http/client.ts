/** The client for all outgoing HTTP requests, with Go's defaults. A lint rule prevents other directories from bypassing it. */
import type { IncomingHttpHeaders } from 'node:http'
import { Body } from '../body.ts'
import { Connections, type ConnectionSettings } from './connections.ts'
import { errorWithCode, Exchange, type HttpRequest } from './exchange.ts'
import type { ResponseStream } from './over-http2.ts'

export type { ResponseStream }
export type { ClientTls, ConnectionSettings } from './connections.ts'
export { HttpError, type HttpRequest } from './exchange.ts'

export interface HttpResponse {
  readonly status: number
  /** Lower-case names. */
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

export interface OpenResponse extends Omit<HttpResponse, 'body'> {
  /** The caller must consume or destroy the body. */
  readonly body: ResponseStream
}

export interface BodyLimit {
  /** Default: 16 MiB. */
  readonly bodyBytesMax?: number | undefined
}

const timeoutMsDefault = 30_000
const bodyBytesMaxDefault = 16 * 1_048_576

/** Requests resolve with any status, and reject with an `HttpError` if there is no response. */
export class HttpClient {
  readonly #connections: Connections
  readonly #running = new Set<Exchange>()

  constructor(settings: ConnectionSettings = {}) {
    this.#connections = new Connections(settings)
  }

  /** Resolves with the whole response. Without `timeoutMs`, it may take 30 seconds. */
  async send(request: HttpRequest & BodyLimit): Promise<HttpResponse> {
    const { timeoutMs = timeoutMsDefault, bodyBytesMax = bodyBytesMaxDefault } = request
    const exchange = new Exchange({ ...request, timeoutMs }, this.#connections)
    const { body, ...head } = await this.#run(exchange)
    try {
      return { ...head, body: await readBody(body, bodyBytesMax) }
    } catch (error) {
      throw exchange.errorFor(error)
    }
  }

  /** Resolves when the response begins. Without `timeoutMs` or `idleMs`, only connecting has a time limit. */
  async open(request: HttpRequest): Promise<OpenResponse> {
    return this.#run(new Exchange(request, this.#connections))
  }

  /** Cancels the running requests, and closes the keep-alive connections. */
  close(): void {
    for (const exchange of this.#running) exchange.cancel()
    this.#connections.close()
  }

  async #run(exchange: Exchange): Promise<OpenResponse> {
    this.#running.add(exchange)
    const body = await exchange.run(() => this.#running.delete(exchange))
    return { status: body.statusCode ?? 0, headers: body.headers, body }
  }
}

/** Rejects with the code `ETOOLARGE`, and aborts the response, if the body exceeds the limit. */
export async function readBody(chunks: AsyncIterable<Buffer>, bytesMax: number): Promise<Buffer> {
  const body = new Body(bytesMax)
  for await (const chunk of chunks) {
    if (!body.add(chunk)) throw errorWithCode('ETOOLARGE', `the response has more than ${bytesMax} bytes`)
  }
  return body.join()
}
