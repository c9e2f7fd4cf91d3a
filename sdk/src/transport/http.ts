/** Sends requests to an agent, and retries those that are safe to retry. */
import * as http from 'node:http'
import * as https from 'node:https'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ApiError, ConnectionError, isTransient, mayRepeat, UnconfirmedRefusal } from './errors.ts'
import {
  placeNamespace,
  prefixUnknown,
  refusesDefault,
  refusesPrefix,
  type NamespaceChoice,
  type Placement,
  type Refusal,
} from './namespace.ts'
import { backoff, pause } from './pause.ts'
import { queryText, type QueryParameters } from './request.ts'
import { targetOf, tlsOf, tokenOf, type ClientSettings, type Target } from './settings.ts'

/** Otherwise an intermediate CA in `ca` is only trusted together with its root. */
const anyListedAuthority = { allowPartialTrustChain: true }

export interface HttpRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  readonly path: string
  readonly query?: QueryParameters | undefined
  readonly body?: string | Uint8Array | Readable | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly token?: string | undefined
  readonly signal?: AbortSignal | undefined
  /** Whether the request is idempotent. Default: only `GET`. */
  readonly isRepeatable?: boolean | undefined
  /** Statuses other than 200 that are valid results, unless they have the code of a transient error. */
  readonly accept?: readonly number[] | undefined
  /** How long the agent may wait for changes before it responds. */
  readonly waitMs?: number | undefined
  readonly timeoutMs?: number | undefined
  /** Defaults to the client's setting. */
  readonly retryMs?: number | undefined
  /** The process may exit before the response arrives. */
  readonly unref?: boolean | undefined
}

export interface HttpReply {
  readonly status: number
  /** Lower-case names. */
  readonly headers: http.IncomingHttpHeaders
  readonly body: Buffer
  /** The two ends of the connection; undefined for a Unix socket. */
  readonly localAddress: string | undefined
  readonly remoteAddress: string | undefined
}

/** Shorter than any agent's idle timeout, so that no request races with the agent closing the connection. */
const idleMsMax = 3_000

export class Http {
  readonly target: Target
  readonly settings: ClientSettings
  /** The current token, which its owner may replace at any time. */
  readonly token: () => string
  /** Responses that never end by themselves, and would keep the process running after `close`. */
  readonly endless: Set<Readable>
  readonly namespace: NamespaceChoice
  readonly #agent: http.Agent
  #problemMs = -Infinity

  /** With `parent`, it shares that one's agent, token and connections. */
  constructor(settings: ClientSettings, parent?: Http) {
    this.settings = settings
    this.target = parent?.target ?? targetOf(settings.address, process.env)
    this.token = parent?.token ?? tokenOf(settings, process.env)
    this.endless = parent?.endless ?? new Set()
    this.namespace = {
      given: settings.namespace,
      inAddress: this.target.namespace,
      inEnvironment: process.env['CONSUL_NAMESPACE'],
    }
    this.#agent = parent ? parent.#agent : this.#newAgent()
  }

  #newAgent(): http.Agent {
    const connections = { keepAlive: true, timeout: idleMsMax }
    return this.target.secure
      ? new https.Agent({
          ...connections,
          ...anyListedAuthority,
          ...(tlsOf(this.settings, process.env) as https.AgentOptions),
        })
      : new http.Agent(connections)
  }

  /** Reports an error that the caller does not see. The default warning is rate-limited. */
  problem(error: unknown): void {
    const { onProblem } = this.settings
    if (onProblem) return onProblem(error as Error)
    const nowMs = performance.now()
    if (nowMs - this.#problemMs < 60_000) return
    this.#problemMs = nowMs
    process.emitWarning((error as Error).message, 'ProconsulWarning')
  }

  /** Rejects with an `ApiError` unless the status is 200 or accepted. */
  async request(request: HttpRequest): Promise<HttpReply> {
    const { isRepeatable = request.method === 'GET', signal } = request
    const retryMs = request.retryMs ?? this.settings.retryMs ?? 10_000
    const beganMs = performance.now()
    for (let attempt = 0; ; attempt += 1) {
      try {
        return await this.#once(request)
      } catch (error) {
        signal?.throwIfAborted()
        const delayMs = backoff(attempt)
        const isLate = performance.now() - beganMs + delayMs > retryMs
        if (isLate || !mayRepeat(error, isRepeatable) || isStream(request.body)) throw error
        await pause(delayMs, signal, request.unref)
      }
    }
  }

  async #once(request: HttpRequest): Promise<HttpReply> {
    const timeoutMs = request.timeoutMs ?? this.settings.timeoutMs ?? 30_000
    // Agents add up to a sixteenth to the time that they wait.
    const limit = AbortSignal.timeout(Math.ceil(timeoutMs + (request.waitMs ?? 0) * 1.1))
    const signal = request.signal ? AbortSignal.any([request.signal, limit]) : limit
    const response = await this.open({ ...request, signal }).catch((error: unknown) => {
      throw limit.aborted ? this.#tooSlow(timeoutMs) : error
    })
    const { localAddress, remoteAddress } = response.socket
    const reply = { status: response.statusCode ?? 0, headers: response.headers, localAddress, remoteAddress }
    const body = await wholeBody(response).catch((error: unknown) => {
      throw limit.aborted
        ? this.#tooSlow(timeoutMs)
        : new ConnectionError(this.target.address, error as Error)
    })
    if (reply.status === 404)
      this.#expectPrefixKnown(this.#place(request), { status: 404, text: body.toString() })
    return { ...reply, body }
  }

  #place({ path, query }: HttpRequest): Placement {
    const given = query?.['ns'] ? String(query['ns']) : this.namespace.given
    return placeNamespace({ ...this.namespace, given }, path)
  }

  /** Reports status 400, because callers take 404 for a missing record. */
  #expectPrefixKnown(placement: Placement, refusal: Refusal): void {
    if (!refusesPrefix(placement, refusal)) return
    throw new ApiError(prefixUnknown(this.target.address, placement), {
      status: 400,
      code: 'namespace.unsupported',
    })
  }

  #tooSlow(timeoutMs: number): ConnectionError {
    const cause = Object.assign(new Error(`no response within ${timeoutMs} ms`), { code: 'ETIMEDOUT' })
    return new ConnectionError(this.target.address, cause)
  }

  /** Sends a request once. The response body is a stream with no timeout. */
  async open(
    request: HttpRequest,
    placement: Placement = this.#place(request),
  ): Promise<http.IncomingMessage> {
    const response = await this.#send(request, placement)
    const { statusCode: status = 0, headers } = response
    const code = headers['x-proconsul-error']?.toString()
    if (status === 200 || (request.accept?.includes(status) && !isTransient(status, code))) return response
    const text = (await wholeBody(response).catch(() => Buffer.alloc(0))).toString().trim()
    if (refusesDefault(placement, { status, text }) && !isStream(request.body))
      return this.open(request, { prefix: '', ns: undefined })
    this.#expectPrefixKnown(placement, { status, text })
    const isUnconfirmed = code === 'access.unknown-token' && headers['x-consul-knownleader'] === 'false'
    throw new (isUnconfirmed ? UnconfirmedRefusal : ApiError)(
      text || `${request.method} ${request.path}: status ${status}`,
      { status, code },
    )
  }

  #send(request: HttpRequest, placement: Placement): Promise<http.IncomingMessage> {
    const { method, path, query, body, signal } = request
    const { place, prefix, secure } = this.target
    const token = request.token ?? this.token()
    const headers: http.OutgoingHttpHeaders = {
      ...(token && { 'X-Consul-Token': token }),
      ...request.headers,
    }
    if (body !== undefined && !isStream(body)) headers['Content-Length'] = Buffer.byteLength(body)
    const options: http.RequestOptions = {
      ...place,
      agent: this.#agent,
      method,
      path:
        prefix +
        placement.prefix +
        path +
        queryText({ dc: this.settings.datacenter, ...query, ns: placement.ns }),
      headers,
      ...(signal && { signal }),
    }
    return new Promise((resolve, reject) => {
      const sent = (secure ? https : http).request(options, resolve)
      const fail = (error: Error): void =>
        reject(signal?.aborted ? signal.reason : new ConnectionError(this.target.address, error))
      sent.on('error', fail)
      // Node.js HTTP agents undo this when they reuse the connection.
      if (request.unref) sent.on('socket', (socket) => void socket.unref())
      if (isStream(body)) pipeline(body, sent).catch(fail)
      else sent.end(body)
    })
  }

  /** Closes idle connections and those of endless responses. Other requests continue. */
  close(): void {
    for (const response of this.endless) response.destroy(new Error('the client was closed'))
    for (const socket of Object.values(this.#agent.freeSockets).flatMap((all) => all ?? [])) socket.destroy()
  }
}

function isStream(body: HttpRequest['body']): body is Readable {
  return body !== undefined && typeof body !== 'string' && !(body instanceof Uint8Array)
}

async function wholeBody(response: http.IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = []
  for await (const chunk of response) chunks.push(chunk as Buffer)
  return Buffer.concat(chunks)
}
