/** A request for data: `await` it for the current data, or iterate over it to follow its changes. */
import type { IncomingHttpHeaders } from 'node:http'
import { ApiError, ConnectionError, isServerFault, mayRepeat } from '../transport/errors.ts'
import type { Http, HttpRequest } from '../transport/http.ts'
import { backoff, pause } from '../transport/pause.ts'
import { parametersOf, type ReadOptions } from './options.ts'

export interface Reply<T> {
  readonly data: T
  /** Grows with every change; undefined if the endpoint has none. Pass it on as `index` to wait for a change. */
  readonly index: number | undefined
  /** How long ago the responding server last heard from the leader. */
  readonly lastContactMs: number | undefined
  readonly hasLeader: boolean
  /** The agent omitted data that the token cannot read. This is not reported to callers without a token. */
  readonly isFiltered: boolean
}

export interface ReadRequest<T> {
  readonly path: string
  readonly options?: ReadOptions | undefined
  /** Default: the body as JSON. */
  readonly decode?: ((body: Buffer, headers: IncomingHttpHeaders) => T) | undefined
  readonly accept?: readonly number[] | undefined
  /** What status 404 means; without it, 404 is an error. */
  readonly absent?: { readonly data: T } | undefined
}

const waitMsMax = 300_000
/** The polling interval for the few endpoints that do not support blocking queries. */
const pollMs = 5_000

export class Read<T> implements Promise<T>, AsyncIterable<T> {
  readonly [Symbol.toStringTag] = 'Read'
  readonly #http: Http
  readonly #request: ReadRequest<T>
  #reply: Promise<Reply<T>> | undefined

  constructor(http: Http, request: ReadRequest<T>) {
    this.#http = http
    this.#request = request
  }

  /** The data together with its index. */
  reply(): Promise<Reply<T>> {
    return (this.#reply ??= this.#send().then(({ reply }) => reply))
  }

  // oxlint-disable-next-line unicorn/no-thenable -- awaiting it sends the request
  then<One = T, Other = never>(
    done?: ((data: T) => One | PromiseLike<One>) | null,
    failed?: ((reason: unknown) => Other | PromiseLike<Other>) | null,
  ): Promise<One | Other> {
    return this.reply()
      .then(({ data }) => data)
      .then(done, failed)
  }

  catch<Other = never>(
    failed?: ((reason: unknown) => Other | PromiseLike<Other>) | null,
  ): Promise<T | Other> {
    return this.then(undefined, failed)
  }

  finally(done?: (() => void) | null): Promise<T> {
    return this.then().finally(done)
  }

  /**
   * Yields the data immediately and after every change, indefinitely. Retries while the agent or the cluster is unavailable. Throws if
   * the request is invalid or denied, or if its signal is aborted.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<T, never, void> {
    const replies = this.replies()
    for (;;) yield (await replies.next()).value.data
  }

  /** @internal Like iterating, with the whole reply. */
  async *replies(): AsyncGenerator<Reply<T>, never, void> {
    const { signal, unref } = this.#request.options ?? {}
    let index: number | undefined
    let known: Buffer | undefined
    let hasIndex = false
    for (let failures = 0; ;) {
      try {
        const { reply, status, body } = await this.#send({ index, waitMs: waitMsMax }, 0)
        // Agents send an index with their 404. A proxy in front of them does not know whether the data exists.
        if (status === 404 && reply.index === undefined && hasIndex) throw proxyError(this.#http)
        hasIndex ||= reply.index !== undefined
        failures = 0
        const isNews = known === undefined || !known.equals(body)
        known = body
        if (isNews) yield reply
        // Some changes do not concern the data, and there may be many of them.
        else if (reply.index !== index) await pause(backoff(0), signal, unref)
        if (reply.index === undefined) await pause(pollMs, signal, unref)
        // An index that went backwards indicates a restored cluster, so start over.
        index = reply.index !== undefined && reply.index >= (index ?? 0) ? reply.index : undefined
      } catch (error) {
        signal?.throwIfAborted()
        // A request that succeeded before is valid, so later server errors are transient.
        const isTheirs = known !== undefined && isServerFault(error)
        if (!isPassing(error) && !isTheirs) throw error
        // Agents restart and close connections. Report that only if the failure persists.
        if (failures > 0) this.#http.problem(error)
        // Reset the index: an agent that lost its data would block until its index exceeded the old one.
        index = undefined
        await pause(backoff(failures++), signal, unref)
      }
    }
  }

  async #send(
    more: ReadOptions = {},
    retryMs?: number,
  ): Promise<{ readonly reply: Reply<T>; readonly status: number; readonly body: Buffer }> {
    const { path, options = {}, decode = parseJson<T>, accept = [], absent } = this.#request
    const all = { ...options, ...(more.index !== undefined && more) }
    const request: HttpRequest = {
      method: 'GET',
      path,
      query: parametersOf(all),
      token: options.token,
      signal: options.signal,
      timeoutMs: options.timeoutMs,
      unref: options.unref,
      retryMs,
      waitMs: all.index === undefined ? 0 : (all.waitMs ?? waitMsMax),
      accept: absent ? [...accept, 404] : accept,
    }
    const { status, headers, body } = await this.#http.request(request)
    const data = status === 404 && absent ? absent.data : decode(body, headers)
    const numberIn = (name: string): number | undefined =>
      typeof headers[name] === 'string' ? Number(headers[name]) : undefined
    const reply = {
      data,
      index: numberIn('x-consul-index'),
      lastContactMs: numberIn('x-consul-lastcontact'),
      hasLeader: headers['x-consul-knownleader'] !== 'false',
      isFiltered: headers['x-consul-results-filtered-by-acls'] === 'true',
    }
    return { reply, status, body }
  }
}

export function proxyError({ target }: Http): ConnectionError {
  return new ConnectionError(
    target.address,
    new Error('status 404 without X-Consul-Index, probably from a proxy'),
  )
}

/** Whether the error is transient, so that the same request may succeed later. */
export function isPassing(error: unknown): boolean {
  return error instanceof ConnectionError || (error instanceof ApiError && mayRepeat(error, true))
}

export function parseJson<T>(body: Buffer): T {
  return JSON.parse(body.toString() || 'null') as T
}
