/** Requests to the API server of Kubernetes. */
import type { CloudContext } from '../../cloud/ask.ts'
import { readCluster } from '../../cloud/kubeconfig.ts'
import type { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import { HttpClient, readBody, type HttpRequest, type OpenResponse } from '../../net/http/client.ts'
import { pause } from '../../base/pause.ts'

interface Connection {
  readonly server: string
  readonly headers: HttpRequest['headers']
  readonly client: HttpClient
}

export interface ApiRequestOptions {
  readonly method?: string
  readonly json?: object | undefined
  readonly timeoutMs?: number
  readonly cancellation: Cancellation
}

/** A pod's token is rotated while it runs, and tokens from credential plugins expire. */
const credentialsMs = 300_000
/** After a failure, credentials are reloaded sooner, but a plugin must not run for every attempt. */
const failedCredentialsMs = 5_000
const requestMs = 15_000
/** The total time that one read may wait when a busy server throttles it. */
const throttledMsMax = 10_000
/** The size limit for one page of a list, and for one event. */
const bytesMax = 64 * 1_048_576

/** The API server has responded, but not with success. */
export class ApiServerError extends Error {
  readonly status: number

  constructor(status: number, text: string) {
    super(`status ${status}: ${messageIn(text).slice(0, 512)}`)
    this.status = status
  }
}

function messageIn(text: string): string {
  try {
    return String((JSON.parse(text) as { message?: string }).message ?? text)
  } catch {
    return text.trim()
  }
}

export const isRefusal = (error: unknown, ...statuses: readonly number[]): boolean =>
  error instanceof ApiServerError && statuses.includes(error.status)

export class ApiServer {
  /** Empty until the credentials were read. */
  address = ''
  readonly #kubeconfig: string | undefined
  readonly #world: CloudContext
  readonly #clock: Clock
  #connection: Promise<Connection> | undefined
  #readAtMs = 0
  #usableForMs = credentialsMs
  #hasFailed = false

  constructor(kubeconfig: string | undefined, world: CloudContext, clock: Clock) {
    this.#kubeconfig = kubeconfig
    this.#world = world
    this.#clock = clock
  }

  async ask<T>(path: string, asking: ApiRequestOptions): Promise<T> {
    const chunks: Buffer[] = []
    for await (const chunk of this.#chunks(path, asking, () => {}, bytesMax)) chunks.push(chunk)
    return JSON.parse(Buffer.concat(chunks).toString()) as T
  }

  /** Yields the JSON on each line. Calls `onOpen` when the server has accepted the request. */
  async *lines<T>(path: string, asking: ApiRequestOptions, onOpen: () => void): AsyncIterable<T> {
    const decoder = new TextDecoder()
    let rest = ''
    for await (const chunk of this.#chunks(path, asking, onOpen, Infinity)) {
      const lines = decoder.decode(chunk, { stream: true }).split('\n')
      lines[0] = rest + lines[0]
      rest = lines.pop() ?? ''
      if (rest.length > bytesMax) throw new Error(`an event has more than ${bytesMax} bytes`)
      for (const line of lines) if (line.trim() !== '') yield JSON.parse(line) as T
    }
  }

  async *#chunks(
    path: string,
    asking: ApiRequestOptions,
    onOpen: () => void,
    limit: number,
  ): AsyncIterable<Buffer> {
    const { method = 'GET', json, timeoutMs = requestMs, cancellation } = asking
    try {
      const { server, headers, client } = await this.#connect()
      const request = {
        url: server + path,
        method,
        headers,
        ...(json && { json }),
        timeoutMs,
        signal: cancellation.signal,
      }
      const { status, body } = await this.#open(client, request, cancellation)
      if (status >= 300) throw new ApiServerError(status, (await readBody(body, 65_536)).toString())
      onOpen()
      let bytes = 0
      for await (const chunk of body as AsyncIterable<Buffer>) {
        if ((bytes += chunk.length) > limit) throw new Error(`a response has more than ${limit} bytes`)
        yield chunk
      }
    } catch (error) {
      this.#hasFailed ||=
        !cancellation.cancelled && (!(error instanceof ApiServerError) || error.status === 401)
      throw error
    }
  }

  /** Retries a throttled read. Otherwise a single rejected page or watch would restart the whole list. */
  async #open(client: HttpClient, request: HttpRequest, cancellation: Cancellation): Promise<OpenResponse> {
    for (let leftMs = Math.min(throttledMsMax, request.timeoutMs ?? Infinity); ;) {
      const response = await client.open(request)
      const pauseMs = 1_000 * Math.max(1, Number(response.headers['retry-after']))
      if (response.status !== 429 || request.method !== 'GET' || !(pauseMs < leftMs)) return response
      response.body.destroy()
      leftMs -= pauseMs
      await pause(this.#clock, pauseMs, cancellation)
    }
  }

  #connect(): Promise<Connection> {
    const ageMs = this.#clock.nowMs() - this.#readAtMs
    if (
      this.#connection &&
      ageMs < Math.min(this.#usableForMs, this.#hasFailed ? failedCredentialsMs : Infinity)
    )
      return this.#connection
    this.#readAtMs = this.#clock.nowMs()
    this.#usableForMs = credentialsMs
    this.#hasFailed = false
    this.#connection = readCluster(this.#kubeconfig, this.#world).then(
      ({ server, headers = {}, tls = {}, proxy, expiresInMs = Infinity }) => {
        // Using credentials for only half their lifetime leaves room for clock skew.
        this.#usableForMs = Math.min(credentialsMs, Math.max(failedCredentialsMs, expiresInMs / 2))
        this.address = server
        return {
          server,
          headers,
          client: new HttpClient({ tls, proxy, environment: this.#world.environment }),
        }
      },
    )
    return this.#connection
  }
}
