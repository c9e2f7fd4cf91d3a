/** Sends requests to Vault's HTTP API, and turns error responses into exceptions. */
import type { Clock } from '../../../../base/clock.ts'
import { failure } from '../../../../base/failure.ts'
import { HttpClient, type HttpResponse } from '../../../../net/http/client.ts'
import { trusting } from '../../../../net/trust.ts'
import { readAuthorities, readPair } from '../../../../config/tls-files.ts'
import { isObject, type Block } from '../../../../config/values.ts'
import { hidden } from '../configuration.ts'
import type { VaultSettings } from '../vault-configuration.ts'

export interface VaultRequest {
  /** The request path, relative to `/v1/`. */
  readonly target: string
  /** Default: POST with a body, GET without. */
  readonly method?: string
  readonly body?: object
  /** Default: `Namespace`. */
  readonly namespace?: string
  /** A status that is an expected result rather than an error. */
  readonly tolerated?: number
  /** The credentials in the body. */
  readonly secrets?: readonly string[]
}

export interface VaultReply {
  readonly status: number
  readonly text: string
  /** Fields of the JSON response. Missing fields are empty. */
  readonly data: Block
  readonly auth: Block
  readonly errors: string
}

/** Vault may need many seconds for an RSA key. */
const timeoutMs = 20_000
const bodyBytesMax = 4 * 1_048_576
/** The TLS files are reloaded after this time, because they may have been rotated. */
const fileRetentionMs = 60_000
/** A performance standby returns this status, and does nothing, until it has learned of a new token. */
const behind = 412
const behindBackoffsMs = [100, 400, 1_000, 1_000]

export class VaultClient {
  readonly #settings: VaultSettings
  readonly #clock: Clock
  #http: { readonly client: HttpClient; readonly untilMs: number } | undefined

  constructor(settings: VaultSettings, clock: Clock) {
    this.#settings = settings
    this.#clock = clock
  }

  /** `what` completes "Vault at ADDRESS …". */
  failure(what: string, code: 'api.failed' | 'api.busy' = 'api.failed'): Error {
    return failure(code, { reason: `Vault at ${this.#settings.Address} ${what}` })
  }

  /** Resolves with any status. */
  async send(request: VaultRequest, token?: string): Promise<VaultReply> {
    for (const pauseMs of behindBackoffsMs) {
      const reply = await this.#attempt(request, token)
      if (reply.status !== behind) return reply
      await new Promise<void>((resolve) => this.#clock.after(pauseMs, resolve))
    }
    return this.#attempt(request, token)
  }

  async #attempt(request: VaultRequest, token: string | undefined): Promise<VaultReply> {
    const url = new URL(`${this.#settings.Address.replace(/\/$/, '')}/v1/${request.target}`)
    const secrets = [token ?? '', ...(request.secrets ?? [])].filter(Boolean)
    try {
      const response = await this.#sendTo(url, request, token)
      // A standby may redirect to the active node, which needs the token too.
      const active = response.status === 307 ? URL.parse(response.headers.location ?? '', url.href) : null
      if (!active || (url.protocol === 'https:' && active.protocol !== 'https:'))
        return replyOf(response, secrets)
      return replyOf(await this.#sendTo(active, request, token), secrets)
    } catch (error) {
      throw this.failure(`cannot be reached: ${(error as Error).message}`)
    }
  }

  /** Throws unless the request succeeded. */
  accepted(request: VaultRequest, reply: VaultReply): VaultReply {
    const { status, errors } = reply
    if ((status >= 200 && status < 300) || status === request.tolerated) return reply
    if (status === 503 && errors.includes('sealed')) throw this.failure('is sealed; unseal it')
    const remedy = status === 403 ? '; check that the token is valid, and that its policy allows this' : ''
    const asked = `${methodOf(request)} ${request.target}`
    const what = `responded to ${asked} with status ${status}${errors && `: ${errors}`}${remedy}`
    throw this.failure(what, status === 429 ? 'api.busy' : 'api.failed')
  }

  #sendTo(url: URL, request: VaultRequest, token: string | undefined): Promise<HttpResponse> {
    const headers = {
      'x-vault-token': token,
      'x-vault-namespace': request.namespace || this.#settings.Namespace || undefined,
      // Vault Agent and Vault Proxy can be configured to require this header.
      'x-vault-request': 'true',
    }
    const method = methodOf(request)
    return this.#client().send({ url, method, headers, json: request.body, timeoutMs, bodyBytesMax })
  }

  #client(): HttpClient {
    if (this.#http && this.#clock.nowMs() < this.#http.untilMs) return this.#http.client
    const { CAFile, CAPath, CertFile, KeyFile, TLSServerName, TLSSkipVerify } = this.#settings
    const places = { file: CAFile || undefined, folder: CAPath || undefined }
    const pair =
      CertFile === '' ? undefined : readPair(CertFile, KeyFile, { cert: 'CertFile', key: 'KeyFile' })
    const tls = {
      ...trusting(readAuthorities(places, { file: 'CAFile', folder: 'CAPath' })),
      ...(pair && { cert: pair.certificate, key: pair.key }),
      ...(TLSServerName !== '' && { servername: TLSServerName }),
      rejectUnauthorized: !TLSSkipVerify,
    }
    this.#http = { client: new HttpClient({ tls }), untilMs: this.#clock.nowMs() + fileRetentionMs }
    return this.#http.client
  }
}

const methodOf = ({ method, body }: VaultRequest): string => method ?? (body ? 'POST' : 'GET')

/** Redacts secrets, because an error may quote a credential, and ends up in logs, conditions and responses to leaf requests. */
function replyOf({ status, body }: HttpResponse, secrets: readonly string[]): VaultReply {
  const text = body.toString()
  const { data, auth, errors } = objectIn(text)
  const reasons = Array.isArray(errors) ? errors.filter((each) => typeof each === 'string') : []
  const shown = secrets.reduce((all, secret) => all.replaceAll(secret, hidden), reasons.join('; '))
  return {
    status,
    text,
    data: isObject(data) ? data : {},
    auth: isObject(auth) ? auth : {},
    errors: shown.slice(0, 500).replace(/\s+/g, ' ').trim(),
  }
}

/** Some responses are PEM, or a load balancer's error page. */
function objectIn(text: string): Block {
  try {
    const json: unknown = JSON.parse(text)
    return isObject(json) ? json : {}
  } catch {
    return {}
  }
}
