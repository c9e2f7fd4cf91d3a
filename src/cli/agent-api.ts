/** How commands reach an agent, and what they print if it does not respond or rejects the request. */
import { readFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import {
  chosenNamespace,
  placeNamespace,
  prefixUnknown,
  refusesDefault,
  refusesPrefix,
  splitAddress,
  type NamespaceChoice,
  type Placement,
} from '../../sdk/src/transport/namespace.ts'
import {
  locate,
  locateAny,
  queryText,
  type AnyParts,
  type Arguments,
  type Located,
  type QueryParameters,
  type ResponseOf,
  type Route,
} from '../../sdk/src/transport/request.ts'
import { ApiClient, type ApiClientRequest, type ApiResponse } from '../api/client/client.ts'
import type { FlagTable, FlagValues } from '../config/flags.ts'
import { exactText, parseExact } from '../formats/exact-json.ts'
import { RegistryError, isFailure } from '../base/failure.ts'
import { expiryGuard } from '../domain/key-expiry.ts'
import {
  defaultNamespace,
  namespaceFault,
  namespaceHeader,
  onlyNamespaceHeader,
} from '../domain/namespace.ts'
import { decodeText } from '../formats/text.ts'
import { replyOf, type ApiHandler } from '../ports/request.ts'
import { observerHeader } from '../ports/route.ts'
import { TransientCliError, CliError } from './cli-error.ts'
import { DefaultKeeper } from './default-keeper.ts'
import { oncePerPipe } from './pipes.ts'
import { explainTls, tlsFlags, tlsOf } from './tls.ts'

export const reachFlags = {
  'http-addr': {
    kind: 'text',
    value: 'ADDRESS',
    help: 'Address of the agent; also CONSUL_HTTP_ADDR (default 127.0.0.1:8500)',
  },
  token: { kind: 'text', value: 'TOKEN', help: 'Token to send; also CONSUL_HTTP_TOKEN' },
  'token-file': {
    kind: 'text',
    value: 'FILE',
    help: 'File with the token; also CONSUL_HTTP_TOKEN_FILE',
  },
  namespace: {
    kind: 'text',
    value: 'NAME',
    help: "Namespace to work in; also CONSUL_NAMESPACE, or /ns/NAME after the address (default: the agent's)",
  },
  ...tlsFlags,
} as const satisfies FlagTable

/** For commands whose response comes from the servers. */
export const clusterFlags = {
  datacenter: { kind: 'text', value: 'NAME', help: "Datacenter to query (default: the agent's)" },
  stale: { kind: 'boolean', help: 'Allow any server to respond, even without a leader' },
} as const satisfies FlagTable

/**
 * Scripts written for Consul use these flags where they have no effect: `-stale` on writes, and, often empty, the
 * partition of its Enterprise edition, which an agent rejects if it is not empty. No help text shows them.
 */
export const idleFlags = {
  stale: clusterFlags.stale,
  partition: { kind: 'text', help: '' },
} as const satisfies FlagTable

export interface CallOptions {
  readonly headers?: Readonly<Record<string, string>>
  /** A status that counts as success, in addition to 200. */
  readonly accept?: number
  /** Aborted when the result is no longer needed. */
  readonly signal?: AbortSignal
}

/** For a read that the command can do without. The namespace guard does not report its refusal. */
export const observing = { headers: { [observerHeader]: '1' } } as const satisfies CallOptions

export type ApiCall<Json = unknown> = Located<Json> & CallOptions & { readonly body?: unknown }

export interface Answer<Json> extends ApiResponse {
  /** Throws a `CliError` if the body is not JSON: then it does not come from an agent. Large integers are bigints. */
  readonly json: () => Json
}

type JsonRoute = { [R in Route]: ResponseOf<R> extends undefined ? never : R }[Route]

/** The caller must consume or destroy the body. */
type OpenResponse = Omit<ApiResponse, 'body'> & { readonly body: Readable }

interface AgentApiOptions {
  readonly flags: FlagValues<typeof reachFlags & Pick<typeof clusterFlags, 'datacenter'> & typeof idleFlags>
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly errorPrefix: string
  /** No token is sent. */
  readonly isAnonymous?: boolean
  /** The advice to print if no agent is reachable. */
  readonly remedy?: string
}

const defaultRemedy =
  "start one with 'proconsul agent', or set the address of another with -http-addr or CONSUL_HTTP_ADDR"

export class AgentApi {
  readonly token: string | undefined
  readonly #client: ApiClient
  readonly #errorPrefix: string
  readonly #remedy: string
  readonly #scope: QueryParameters
  readonly #options: AgentApiOptions
  readonly #choice: NamespaceChoice
  #answeredFrom: string | undefined
  #isPortFixed = false
  #keeper: DefaultKeeper | undefined

  constructor(options: AgentApiOptions) {
    const { flags, environment, errorPrefix, isAnonymous = false, remedy = defaultRemedy } = options
    this.#options = options
    this.#errorPrefix = errorPrefix
    this.#remedy = remedy
    this.#scope = {
      dc: flags.datacenter,
      stale: flags.stale,
      partition: flags.partition || environment.CONSUL_PARTITION || undefined,
    }
    const address = flags['http-addr'] || environment.PROCONSUL_HTTP_ADDR || environment.CONSUL_HTTP_ADDR
    const { base, namespace: inAddress } = splitAddress(address || '127.0.0.1:8500')
    this.#choice = { given: flags.namespace, inAddress, inEnvironment: environment.CONSUL_NAMESPACE }
    this.token = (!isAnonymous && tokenOf(flags, environment)) || undefined
    try {
      this.#client = new ApiClient({
        address: withScheme(base, environment.CONSUL_HTTP_SSL),
        ...(this.token && { token: this.token }),
        ...(environment.CONSUL_HTTP_AUTH && { login: environment.CONSUL_HTTP_AUTH }),
        tls: tlsOf(flags, environment),
        followsRedirects: true,
      })
    } catch (error) {
      throw this.#explain(error)
    }
  }

  /** From `-datacenter`. */
  get datacenter(): string | undefined {
    return this.#scope['dc'] as string | undefined
  }

  /** From the flag, the address or the environment. It may be `default`. */
  get namedNamespace(): string | undefined {
    return chosenNamespace(this.#choice)
  }

  /** Undefined in `default`. If the agent chooses, it is known after the first request for keys or services. */
  get namespace(): string | undefined {
    const name = this.namedNamespace ?? this.#answeredFrom
    return name === defaultNamespace ? undefined : name
  }

  /** The same agent, as with `-namespace`. */
  withNamespace(namespace: string): AgentApi {
    return new AgentApi({ ...this.#options, flags: { ...this.#options.flags, namespace } })
  }

  /** Whether the port has said that it serves only one namespace. */
  get isPortFixed(): boolean {
    return this.#isPortFixed
  }

  /** The same agent, for `stayInDefault`. Does not cover `open` and `transfer`. */
  keepingDefault(onNotServed: () => void): AgentApi {
    const api = new AgentApi(this.#options)
    api.#keeper = new DefaultKeeper(onNotServed)
    return api
  }

  get address(): string {
    return this.#client.address
  }

  /** Whether the agent responds at all, even with an error. */
  answers(signal: AbortSignal): Promise<boolean> {
    const { method, path } = locate('GET /v1/agent/self')
    return this.#client.request(method, path, { signal }).then(
      () => true,
      () => false,
    )
  }

  /** The JSON of the response, as in `call('GET /v1/catalog/node/{node}', { path: { node }, query: { stale: true } })`. */
  call<R extends JsonRoute>(route: R, ...parts: Arguments<R, CallOptions>): Promise<ResponseOf<R>>
  async call(route: Route, parts: AnyParts = {}): Promise<unknown> {
    return (await this.sendTo({ ...parts, ...locateAny(route, parts) })).json()
  }

  /** Like `call`, with undefined for status 404. */
  find<R extends JsonRoute>(route: R, ...parts: Arguments<R>): Promise<ResponseOf<R> | undefined>
  async find(route: Route, parts: AnyParts = {}): Promise<unknown> {
    const { status, json } = await this.sendTo({ ...parts, ...locateAny(route, parts), accept: 404 })
    return status === 404 ? undefined : json()
  }

  /** Like `call`, with the whole response, whose body need not be JSON. */
  send<R extends Route>(route: R, ...parts: Arguments<R, CallOptions>): Promise<Answer<ResponseOf<R>>>
  send(route: Route, parts: AnyParts = {}): Promise<Answer<unknown>> {
    return this.sendTo({ ...parts, ...locateAny(route, parts) })
  }

  /**
   * For a request that `locate` has prepared, or whose route is not described. The body is sent as JSON, unless it is
   * text or bytes. Throws a `CliError` for any status that is not 200 or `accept`.
   */
  async sendTo<Json>({ method, path, query, accept, body, ...rest }: ApiCall<Json>): Promise<Answer<Json>> {
    const call = { ...rest, ...encodeBody(body) }
    const response = await this.#ask((scope) => this.#request(method, path, { query: scope(query), ...call }))
    if (response.status !== accept) this.#expectDone(response, response.body)
    return { ...response, json: () => this.#parse(response.body) as Json }
  }

  #parse(body: Buffer): unknown {
    try {
      return parseExact(body.toString())
    } catch (error) {
      const reason = `the program at ${this.#client.address} is not an agent: ${(error as Error).message}`
      throw new CliError(`${this.#errorPrefix}: ${reason}`)
    }
  }

  /** For code that also runs inside an agent. Requests use the command's token. */
  readonly handler: ApiHandler = async ({ method, path, query, body, cancellation }) => {
    try {
      const whole = [query, encodeQuery(this.#scope)].filter(Boolean).join('&')
      const options = { query: whole, signal: cancellation.signal, ...(body.length > 0 && { body }) }
      const response = await this.#request(method, path, options)
      const headers = Object.entries(response.headers).map(([name, value]): [string, string] => [
        name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase()),
        String(value),
      ])
      return { ...response, headers: Object.fromEntries(headers) }
    } catch (error) {
      return replyOf(error)
    }
  }

  /** For files: streams the request and response bodies. Throws as `send` does. */
  async transfer({ method, path, query }: Located, body?: Readable): Promise<OpenResponse> {
    const response = await this.#ask((scope) =>
      this.#open(method, path, { query: scope(query), ...(body && { body }) }),
    )
    if (response.status !== 200) this.#expectDone(response, await buffer(response.body))
    return response
  }

  /** Resolves with any status, and streams the response body. */
  open({ method, path, query, body, ...rest }: Omit<ApiCall, 'accept'>): Promise<OpenResponse> {
    return this.#ask((scope) =>
      this.#open(method, path, { query: scope(query), ...rest, ...encodeBody(body) }),
    )
  }

  async #ask<T>(request: (scope: (query: QueryParameters) => string) => Promise<T>): Promise<T> {
    try {
      return await request((query) => encodeQuery({ ...this.#scope, ...query }))
    } catch (error) {
      throw this.#explain(error)
    }
  }

  async #request(method: string, path: string, call: ApiClientRequest): Promise<ApiResponse> {
    const send = async (choice: NamespaceChoice): Promise<ApiResponse> => {
      const placement = placeNamespace(choice, path)
      const response = await this.#client.request(method, placement.prefix + path, placed(call, placement))
      return this.#needsPlainRequest(placement, response)
        ? this.#client.request(method, path, call)
        : response
    }
    const response = await (this.#keeper?.send((given) => send(given ? { given } : this.#choice)) ??
      send(this.#choice))
    this.#noteNamespace(response)
    return response
  }

  async #open(method: string, path: string, call: ApiClientRequest): Promise<OpenResponse> {
    const placement = placeNamespace(this.#choice, path)
    const response = await this.#client.open(method, placement.prefix + path, placed(call, placement))
    this.#noteNamespace(response)
    if (!this.#mayRefuseNamespace(placement, response)) return response
    const body = await buffer(response.body)
    const isRepeated =
      this.#needsPlainRequest(placement, { ...response, body }) && !(call.body instanceof Readable)
    return isRepeated ? this.#client.open(method, path, call) : { ...response, body: Readable.from([body]) }
  }

  #noteNamespace({ headers }: Pick<ApiResponse, 'headers'>): void {
    this.#isPortFixed = onlyNamespaceHeader.toLowerCase() in headers
    const name = headers[namespaceHeader.toLowerCase()]
    if (typeof name === 'string' && !namespaceFault(name)) this.#answeredFrom = name
  }

  #mayRefuseNamespace({ prefix, ns }: Placement, { status }: Pick<ApiResponse, 'status'>): boolean {
    const isNamed = prefix !== '' || ns !== undefined
    return isNamed && (status === 400 || status === 404)
  }

  /** Whether an agent of Consul has refused the name `default`. Throws if it does not know the prefix. */
  #needsPlainRequest(placement: Placement, { status, body }: ApiResponse): boolean {
    if (!this.#mayRefuseNamespace(placement, { status })) return false
    const refusal = { status, text: body.toString() }
    if (refusesPrefix(placement, refusal))
      throw new CliError(`${this.#errorPrefix}: ${prefixUnknown(this.address, placement)}`)
    return refusesDefault(placement, refusal)
  }

  #expectDone({ status, headers }: Pick<ApiResponse, 'status' | 'headers'>, body: Buffer): void {
    if (status === 200) return
    const bodyText = body.toString().trim()
    const sentence = `${this.#errorPrefix}: Unexpected response code: ${status}${bodyText && ` (${bodyText})`}${remedyForConsul(bodyText)}${remedyForRedirect(headers.location)}${status === 401 ? remedyForLogin : ''}`
    const Kind = status >= 500 || status === 429 ? TransientCliError : CliError
    throw new Kind(sentence, 1, headers['x-proconsul-error']?.toString())
  }

  #explain(error: unknown): unknown {
    if (!(error instanceof RegistryError)) return error
    const [, where = '', reason = ''] = /^(no answer from an agent at \S+: )([^]*)$/.exec(error.message) ?? []
    const tlsProblem = explainTls(reason)
    if (tlsProblem) {
      const Kind = tlsProblem.mayPass ? TransientCliError : CliError
      return new Kind(`${this.#errorPrefix}: ${where}${tlsProblem.sentence}`)
    }
    const message = error.message.replace(/connect ECONNREFUSED .*/, 'connection refused')
    if (!isFailure(error, 'client.unreachable')) return new CliError(`${this.#errorPrefix}: ${message}`)
    return new TransientCliError(`${this.#errorPrefix}: ${message}; ${this.#remedy}`)
  }
}

const remedyForLogin =
  "; set a proxy's login as CONSUL_HTTP_AUTH=user:password, because one in the address is not sent"

/** For a redirect to another server that the client has not followed. */
function remedyForRedirect(location = ''): string {
  const origin = URL.parse(location)?.origin
  return origin ? `; the server redirects to ${origin}; if you trust it, use that in -http-addr` : ''
}

function placed(call: ApiClientRequest, { ns }: Placement): ApiClientRequest {
  return { ...call, query: [encodeQuery({ ns }), call.query].filter(Boolean).join('&') }
}

const encodeQuery = (query: QueryParameters): string => queryText(query).slice(1)

function encodeBody(body: unknown): { readonly body?: string | Uint8Array } {
  if (body === undefined) return {}
  return { body: typeof body === 'string' || body instanceof Uint8Array ? body : exactText(body) }
}

/** `:8500` is on this host. If TLS is requested, it also applies to addresses that begin with `http://`. */
function withScheme(address: string, ssl: string | undefined): string {
  const [, scheme = 'http://', rest = ''] = /^([^:]+:\/\/)?([^]*)$/.exec(address) as RegExpExecArray
  const isSecure = scheme === 'http://' && /^(1|t|true)$/i.test(ssl ?? '')
  return `${isSecure ? 'https://' : scheme}${rest.replace(/^:(?=\d)/, '127.0.0.1:')}`
}

/** Flags override the environment, and a token file overrides a token. */
function tokenOf(
  { token, 'token-file': file }: AgentApiOptions['flags'],
  environment: AgentApiOptions['environment'],
) {
  const { CONSUL_HTTP_TOKEN_FILE: defaultFile, CONSUL_HTTP_TOKEN: usual } = environment
  // An empty file counts as absent, as in Consul.
  if (file) return readToken(file) || token || usual
  return token || (defaultFile && readToken(defaultFile)) || usual
}

const readToken = oncePerPipe((file): string => {
  try {
    return decodeText(readFileSync(file)).trim()
  } catch (error) {
    throw new CliError(`Error loading token file: ${(error as Error).message}`)
  }
})

/** Consul rejects Proconsul's own requests with messages that do not explain the cause. */
function remedyForConsul(bodyText: string): string {
  const signs = [expiryGuard, 'not a recognized HTTP API endpoint', 'Namespaces are a Consul Enterprise']
  if (!signs.some((sign) => bodyText.includes(sign))) return ''
  return '\nThe agent may run Consul, which lacks this feature. Choose an agent of Proconsul with -http-addr.'
}
