/** A client for an agent's HTTP API, used by the command line, tests and benchmarks. */
import type { Readable } from 'node:stream'
import { withoutLogin } from '../../net/without-login.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import {
  type ClientTls,
  HttpClient,
  HttpError,
  type HttpRequest,
  type HttpResponse,
  type OpenResponse,
} from '../../net/http/client.ts'
import type { RedirectRule } from '../../net/http/redirects.ts'
import { proxyOf } from '../../net/proxy.ts'
import { system } from '../../system/system.ts'
import { withoutTrailing } from '../../base/text-end.ts'

export type { ClientTls, HttpResponse as ApiResponse, OpenResponse }

export interface ApiClientSettings {
  /** `127.0.0.1:8500`, `http://…`, `https://…` or `unix:///path/to/socket`. Behind a proxy, it may include a path. */
  readonly address: string
  readonly token?: string
  /** `user:password`, for a proxy that requires authentication. */
  readonly login?: string
  /** For `https://…`. */
  readonly tls?: ClientTls
  /** Follows only redirects that preserve the request. Without its body or token, a request would get a misleading response. */
  readonly followsRedirects?: boolean
}

export interface ApiClientRequest {
  /** Raw, without `?`. */
  readonly query?: string
  readonly body?: string | Uint8Array | Readable
  readonly headers?: Readonly<Record<string, string>>
  readonly signal?: AbortSignal
}

export class ApiClient {
  readonly address: string
  readonly #client: HttpClient
  readonly #url: URL
  readonly #headers: Readonly<Record<string, string>>
  readonly #redirects: RedirectRule | undefined

  constructor({ address, token, login, tls, followsRedirects }: ApiClientSettings) {
    const full = address.includes('://') ? address : `http://${address}`
    this.address = withoutLogin(full)
    this.#headers = {
      ...(token && { 'X-Consul-Token': token }),
      ...(login && { Authorization: `Basic ${Buffer.from(login).toString('base64')}` }),
    }
    const { url, socketPath } = targetOf(full)
    this.#url = url
    this.#client = new HttpClient({ tls, socketPath, keepAlive: true })
    const isAnonymous = !token && !login
    this.#redirects = followsRedirects
      ? ({ keepsMethod, keepsCredentials }) => keepsMethod && (keepsCredentials || isAnonymous)
      : undefined
    try {
      // An invalid proxy is reported before the first request.
      proxyOf(url, process.env)
    } catch (error) {
      throw this.#unreachable(error as Error)
    }
  }

  /** Resolves with any status; rejects with `client.unreachable` if there is no response. */
  request(method: string, path: string, options: ApiClientRequest = {}): Promise<HttpResponse> {
    // A blocking query may take ten minutes, and an export may have any size.
    const request = { ...this.#requestOf(method, path, options), timeoutMs: Infinity, bodyBytesMax: Infinity }
    return this.#client.send(request).catch(this.#fail)
  }

  /** Like `request`, but streams the body. */
  open(method: string, path: string, options: ApiClientRequest = {}): Promise<OpenResponse> {
    return this.#client.open(this.#requestOf(method, path, options)).catch(this.#fail)
  }

  #requestOf(method: string, path: string, { query, body, headers, signal }: ApiClientRequest): HttpRequest {
    return {
      url: this.#url,
      path: `${withoutTrailing(this.#url.pathname, '/')}${path}${query ? `?${query}` : ''}`,
      method,
      headers: { ...this.#headers, ...headers },
      body,
      signal,
      redirects: this.#redirects,
    }
  }

  readonly #fail = (error: Error): never => {
    throw this.#unreachable(error)
  }

  #unreachable(error: Error): RegistryError {
    const way = error instanceof HttpError && error.proxy ? `through the proxy ${error.proxy.address}: ` : ''
    return failure('client.unreachable', { address: this.address, reason: way + error.message })
  }
}

function targetOf(address: string): { readonly url: URL; readonly socketPath?: string } {
  const reason = system.unsupported.unixSockets
  if (reason && address.startsWith('unix://')) throw failure('client.unreachable', { address, reason })
  if (address.startsWith('unix://'))
    return { url: new URL('http://localhost'), socketPath: address.slice('unix://'.length) }
  const url = URL.parse(address)
  if (!url || !/^https?:$/.test(url.protocol))
    throw failure('client.bad-address', { address: withoutLogin(address) })
  return { url: new URL(url.origin + url.pathname) }
}
