/** One request from its first connection to the end of its last response. */
import { type ClientRequest, type OutgoingHttpHeaders, request } from 'node:http'
import type { Duplex, Readable } from 'node:stream'
import { Cancellation } from '../../base/cancellation.ts'
import { timerMsMax } from '../../base/clock.ts'
import { formatDurationMs } from '../../base/duration.ts'
import type { Proxy } from '../proxy.ts'
import { userAgent } from '../../base/version.ts'
import type { Connections, Hop } from './connections.ts'
import { headersAfter, redirectIn, type RedirectRule, redirectsMax } from './redirects.ts'
import { Http2Chosen, type DialSettings } from './agents.ts'
import type { ResponseStream } from './over-http2.ts'

type RequestBody = string | Uint8Array | Readable

export interface HttpRequest {
  readonly url: string | URL
  /** Replaces the path and query of `url`, and is sent as it is. A URL would resolve `..` in the name of a key. */
  readonly path?: string
  /** Default: GET. */
  readonly method?: string | undefined
  readonly headers?: Readonly<Record<string, string | readonly string[] | undefined>> | undefined
  readonly body?: RequestBody | undefined
  /** A body that is sent as JSON. */
  readonly json?: unknown
  /** A bearer token. */
  readonly token?: string | undefined
  readonly signal?: AbortSignal | undefined
  /** The overall timeout, including redirects and the response body. */
  readonly timeoutMs?: number | undefined
  /** The longest time without any data being sent or received. */
  readonly idleMs?: number | undefined
  /** By default, redirects are returned instead of followed. */
  readonly redirects?: RedirectRule | undefined
  /** Forwards non-standard headers that look like credentials on redirects to other hosts, as Go does. */
  readonly keepsOwnHeaders?: boolean
  /** Called with each new connection before anything is read. Setting it also enables lenient parsing of malformed responses. */
  readonly repair?: (socket: Duplex) => void
  /**
   * Offers HTTP/2 to HTTPS servers, unless the body is a stream. If that fails without a response, the request is repeated over
   * HTTP/1.1. Not for use with `idleMs` or keep-alive.
   */
  readonly offersHttp2?: boolean
}

/** The request failed without a complete response. The message omits the URL, which may contain a secret. */
export class HttpError extends Error {
  readonly code: string | undefined
  /** The URL after the last redirect. */
  readonly url: URL
  readonly method: string
  readonly proxy: Proxy | undefined
  declare readonly cause: Error

  constructor(cause: NodeJS.ErrnoException, { url, method }: Hop, proxy: Proxy | undefined) {
    super(cause.message || cause.code || 'no reason given', { cause })
    this.code = cause.code
    this.url = url
    this.method = method
    this.proxy = proxy
  }
}

export const errorWithCode = (code: string, message: string): Error =>
  Object.assign(new Error(message), { code })

/** The connect timeout, including the proxy tunnel and the TLS handshake. */
const connectMsMax = 30_000
/** TCP keep-alive probes let an idle stream detect a dead peer. */
const probeAfterMs = 15_000
const headBytesMax = 1_048_576

export class Exchange {
  readonly #request: HttpRequest
  readonly #connections: Connections
  #hop: Hop
  #body: RequestBody | undefined
  #proxy: Proxy | undefined
  #failure: Error | undefined
  /** Cancels the step that is in progress. */
  #interrupt: ((error: Error) => void) | undefined

  /** Throws if the URL is invalid. */
  constructor(asked: HttpRequest, connections: Connections) {
    const url = typeof asked.url === 'string' ? new URL(asked.url) : asked.url
    const { method = 'GET', path = url.pathname + url.search, json } = asked
    this.#request = asked
    this.#connections = connections
    this.#body = json === undefined ? asked.body : JSON.stringify(json)
    this.#hop = { url, method, path, headers: headersOf(asked, this.#body) }
  }

  /** Resolves with the head of the last response. Calls `onEnd` when its body has ended too, or the request has failed. */
  async run(onEnd: () => void): Promise<ResponseStream> {
    const { signal, timeoutMs = Infinity } = this.#request
    const timer = this.#failAfter(timeoutMs, 'timed out after')
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', this.cancel)
      onEnd()
    }
    if (signal?.aborted) this.cancel()
    signal?.addEventListener('abort', this.cancel)
    try {
      const response = await this.#follow()
      if (response.closed) end()
      else response.once('close', end)
      return response
    } catch (error) {
      end()
      throw this.errorFor(error)
    }
  }

  readonly cancel = (): void => {
    const isLate = (this.#request.signal?.reason as Error | undefined)?.name === 'TimeoutError'
    this.#fail(
      isLate
        ? errorWithCode('ETIMEDOUT', 'timed out')
        : errorWithCode('ABORT_ERR', 'the request was cancelled'),
    )
  }

  errorFor(error: unknown): HttpError {
    return new HttpError(this.#failure ?? (error as Error), this.#hop, this.#proxy)
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#interrupt?.(error)
  }

  #failAfter(ms: number, text: string): NodeJS.Timeout | undefined {
    if (ms > timerMsMax) return undefined
    const fail = (): void => this.#fail(errorWithCode('ETIMEDOUT', `${text} ${formatDurationMs(ms)}`))
    return setTimeout(fail, ms).unref()
  }

  async #follow(): Promise<ResponseStream> {
    const { redirects, keepsOwnHeaders } = this.#request
    for (let count = 0, hop = this.#hop; ; count += 1) {
      const response = await this.#send(hop)
      const redirect = redirects && redirectIn(response, hop.url, hop.method)
      // A stream cannot be sent twice.
      if (!redirect || (redirect.keepsMethod && isStream(this.#body))) return response
      let isFinal = false
      try {
        isFinal = !redirects(redirect)
      } finally {
        // The body may never end.
        if (!isFinal) response.destroy()
      }
      if (isFinal) return response
      if (count === redirectsMax) throw new Error(`stopped after ${redirectsMax} redirects`)
      const { to, keepsMethod } = redirect
      const headers = headersAfter(redirect, hop.headers, keepsOwnHeaders)
      if (!keepsMethod) this.#body = undefined
      const method = keepsMethod ? hop.method : 'GET'
      hop = { url: to, method, path: to.pathname + to.search, headers }
    }
  }

  async #send(hop: Hop, mayOffer = this.#request.offersHttp2): Promise<ResponseStream> {
    const { url, method } = hop
    if (!/^https?:$/.test(url.protocol)) throw new Error(`expected http or https, not ${url.protocol}`)
    this.#proxy = this.#connections.proxyFor(url)
    const options = await this.#connections.optionsFor(hop, this.#proxy)
    this.#hop = hop
    if (this.#failure) throw this.#failure
    const dialing = new Cancellation()
    const offersHttp2 = mayOffer === true && url.protocol === 'https:' && !isStream(this.#body)
    const own: DialSettings = {
      dialSignal: dialing.signal,
      ...(offersHttp2 && { ALPNProtocols: ['h2', 'http/1.1'] }),
    }
    const lenience = this.#request.repair && { insecureHTTPParser: true }
    const outgoing = request({ ...options, ...own, ...lenience, maxHeaderSize: headBytesMax })
    try {
      return await this.#responseTo(outgoing, offersHttp2)
    } catch (error) {
      if (error instanceof Http2Chosen) return this.#sendOverHttp2(error.socket, outgoing)
      dialing.cancel()
      outgoing.destroy()
      if (offersHttp2 && (error as HttpError).code?.endsWith('NO_APPLICATION_PROTOCOL'))
        return this.#send(hop, false)
      // The server may have closed a keep-alive connection just as the request was sent. Each attempt uses up one pooled connection.
      const wasStale = outgoing.reusedSocket && /^(?:ECONNRESET|EPIPE)$/.test((error as HttpError).code ?? '')
      if (wasStale && (method === 'GET' || method === 'HEAD') && !isStream(this.#body)) return this.#send(hop)
      throw error
    }
  }

  async #sendOverHttp2(socket: Duplex, unsent: ClientRequest): Promise<ResponseStream> {
    const body = this.#body as Exclude<RequestBody, Readable> | undefined
    try {
      const { sendOverHttp2 } = await import('./over-http2.ts')
      if (this.#failure) throw this.#failure
      const response = await new Promise<ResponseStream>((resolve, reject) => {
        this.#interrupt = reject
        sendOverHttp2(socket, this.#hop.url, unsent, body).then(resolve, reject)
      })
      this.#interrupt = (error) => response.destroy(error)
      return response
    } catch (error) {
      socket.destroy()
      // A TLS proxy may accept a protocol that its backend lacks, and IIS demands HTTP/1.1 for some paths.
      return this.#send(this.#hop, false).catch(() => Promise.reject(error as Error))
    }
  }

  #responseTo(outgoing: ClientRequest, isNegotiated: boolean): Promise<ResponseStream> {
    const { idleMs, repair } = this.#request
    const { promise, resolve, reject } = Promise.withResolvers<ResponseStream>()
    const connecting = this.#failAfter(connectMsMax, 'no connection after')
    const connected = (): void => clearTimeout(connecting)
    // Node.js reports nothing about a request that is destroyed before it has a connection.
    this.#interrupt = reject
    outgoing.on('socket', (socket) => {
      if (outgoing.reusedSocket) return connected()
      repair?.(socket)
      socket.setKeepAlive(true, probeAfterMs)
      if (outgoing.protocol === 'https:' && !isNegotiated) socket.once('secureConnect', connected)
      else if (socket.connecting) socket.once('connect', connected)
      else connected()
    })
    let isAnswered = false
    outgoing.on('response', (response) => {
      isAnswered = true
      this.#interrupt = (error) => response.destroy(error)
      resolve(response)
    })
    // An early response makes the rest of the upload fail. The response explains why.
    outgoing.on('error', reject)
    // Responses that switch protocols, such as 101, cause no other event.
    outgoing.on('close', () => isAnswered || reject(new Error('the server switched to another protocol')))
    if (idleMs !== undefined) {
      const silence = `silent for ${formatDurationMs(idleMs)}`
      outgoing.setTimeout(idleMs, () => this.#fail(errorWithCode('ETIMEDOUT', silence)))
    }
    const body = this.#body
    if (isStream(body)) {
      body.on('error', (error) => this.#fail(error)).pipe(outgoing)
      outgoing.on('close', () => body.destroy())
    } else outgoing.end(body)
    return promise.finally(connected)
  }
}

const isStream = (body: RequestBody | undefined): body is Readable =>
  typeof body === 'object' && !(body instanceof Uint8Array)

function headersOf({ headers = {}, json, token }: HttpRequest, body?: RequestBody): OutgoingHttpHeaders {
  const sent: OutgoingHttpHeaders = { 'user-agent': userAgent }
  if (json !== undefined) sent['content-type'] = 'application/json'
  if (token !== undefined) sent.authorization = `Bearer ${token}`
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined) continue
    // Node.js refuses a list for `Host`.
    sent[name.toLowerCase()] = typeof value === 'string' ? value : value.length === 1 ? value[0] : [...value]
  }
  if (body !== undefined && !isStream(body)) sent['content-length'] = Buffer.byteLength(body)
  return sent
}
