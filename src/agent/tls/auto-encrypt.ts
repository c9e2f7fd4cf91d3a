/** For `auto_encrypt.tls`: requests a certificate from a server, and a new one before it expires. */
import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import type { Clock } from '../../base/clock.ts'
import { Listeners } from '../../base/listeners.ts'
import type { Logger } from '../../base/logger.ts'
import type { KeyRing } from '../../rpc/ring-identity.ts'
import type { TlsSettings, TlsSource } from '../../ports/tls.ts'
import { apiRequest, type ApiHandler } from '../../ports/request.ts'
import type { AutoEncrypt as AutoEncryptConfig } from '../../config/tls.ts'
import type { AgentLink } from '../link/index.ts'
import type { ServerDirectory } from '../membership/server-directory.ts'
import { proofOf, type CertificateQuestion } from './client-authority.ts'

/**
 * Much shorter than the lifetime, because the servers may get another authority, or this host may have been suspended.
 */
const renewMs = 600_000
const retryMinMs = 250
const retryMaxMs = 30_000
const toldMax = 100

interface Parts {
  /** For connections without a certificate. */
  readonly link: Pick<AgentLink, 'request'>
  readonly servers: Pick<ServerDirectory, 'alive'>
  readonly ring: KeyRing | undefined
  readonly node: string
  readonly token: () => string
  readonly wanted: Pick<AutoEncryptConfig, 'forHttps' | 'dnsSan' | 'ipSan'>
  readonly clock: Clock
  readonly log: Logger
}

interface Problem {
  readonly warning: string
  readonly server: string
  readonly reason: string
}

type Pair = Pick<TlsSettings, 'certificate' | 'key'>

/** The configured settings, plus the certificate from a server once there is one. */
export class AutoEncrypt implements TlsSource {
  readonly #configured: TlsSource
  readonly #listeners = new Listeners()
  #pair: Pair = { certificate: undefined, key: undefined }
  #current: TlsSettings | undefined
  #stop = (): void => {}
  /** Undefined unless it is running. */
  #parts: Parts | undefined
  /** Warnings since the last certificate without any. */
  readonly #told = new Set<string>()

  constructor(configured: TlsSource) {
    this.#configured = configured
    this.#settle()
    configured.onChange(() => this.#settle())
  }

  get current(): TlsSettings | undefined {
    return this.#current
  }

  onChange(run: () => void): () => void {
    return this.#listeners.add(run)
  }

  /** The settings for HTTPS, with the issued certificate unless they have their own. */
  forHttps(configured: TlsSource): TlsSource {
    const pair = (): Pair => this.#pair
    return {
      get current() {
        const { current } = configured
        return current && current.certificate === undefined ? { ...current, ...pair() } : current
      },
      onChange: (run) => {
        const issued = this.onChange(() => {
          if (configured.current?.certificate === undefined) run()
        })
        const reloaded = configured.onChange(run)
        return () => {
          issued()
          reloaded()
        }
      },
    }
  }

  /**
   * Wraps the handler that asks a server about a caller's token. An agent without a token has no certificate, so it
   * could not check the token of the operator who wants to give it one. It requests its first certificate with that token.
   */
  beforeResolving(ask: ApiHandler): ApiHandler {
    return async (request) => {
      const token = request.headers['x-consul-token']
      if (this.#parts && token && !this.#pair.certificate) await this.#request(this.#parts, token)
      return ask(request)
    }
  }

  /** The returned function stops the requests. */
  start(parts: Parts): () => void {
    const ask = async (retryMs: number): Promise<void> => {
      const problems = await this.#request(parts, parts.token())
      const isDone = problems?.length === 0
      if (isDone) this.#told.clear()
      for (const problem of problems ?? []) this.#tell(problem, parts.log)
      // A new cluster raises its format level within seconds, but an upgrade may take days.
      const maxMs = problems?.[0]?.warning === notForHttps ? renewMs : retryMaxMs
      const nextRetryMs = isDone ? retryMinMs : Math.min(2 * retryMs, maxMs)
      if (this.#parts) this.#stop = parts.clock.after(isDone ? renewMs : retryMs, () => void ask(nextRetryMs))
    }
    this.#parts = parts
    void ask(retryMinMs)
    return () => {
      this.#parts = undefined
      this.#stop()
    }
  }

  /** Uses the first certificate that a server issues. Resolves with what went wrong; undefined if no server is known. */
  async #request(parts: Parts, token: string): Promise<readonly Problem[] | undefined> {
    const { link, servers, ring, node, wanted, log } = parts
    const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const publicKey = keys.publicKey.export({ type: 'spki', format: 'pem' }).toString()
    const https = wanted.forHttps && { https: { dnsNames: wanted.dnsSan, ipAddresses: wanted.ipSan } }
    const question: CertificateQuestion = { node, publicKey, proof: proofOf(ring, publicKey), ...https }
    const request = {
      ...apiRequest('PUT', '/v1/client-certificate', question),
      headers: { 'x-consul-token': token },
    }
    const problems: Problem[] = []
    for (const { address, node: server } of servers.alive()) {
      const reply = await link.request(address, request).catch((error: Error) => error)
      if (reply instanceof Error) problems.push({ server, warning: unreachable, reason: reply.message })
      else if (reply.status !== 200) {
        const warning = reply.status === 403 ? denied(node) : 'got no certificate from a server; retrying'
        problems.push({ server, warning, reason: reply.body.toString() })
      } else {
        const certificate = reply.body.toString()
        if (!this.#pair.certificate) log.info('a server has issued a certificate to this agent')
        this.#pair = { certificate, key: keys.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() }
        this.#settle()
        if (!https || new X509Certificate(certificate).checkHost('localhost', { subject: 'never' })) return []
        return [{ server, warning: notForHttps, reason: 'the cluster has a format level below 4' }]
      }
    }
    return problems.length > 0 ? problems : undefined
  }

  #tell({ warning, ...fields }: Problem, log: Logger): void {
    const key = `${warning} ${fields.reason}`
    if (!this.#told.has(key)) log.warn(warning, fields)
    if (this.#told.size >= toldMax) this.#told.clear()
    this.#told.add(key)
  }

  #settle(): void {
    const { current } = this.#configured
    this.#current = current && { ...current, ...this.#pair, verifyOutgoing: true }
    this.#listeners.notify()
  }
}

const unreachable =
  'got no certificate from a server; it must be reachable, have a certificate that ca_file trusts, and set auto_encrypt.allow_tls'

const denied = (node: string): string =>
  `a server denied this agent a certificate; give it a token with node:write on "${node}", with ` +
  "'proconsul acl set-agent-token agent SECRET' or acl.tokens.agent"

const notForHttps =
  'the issued certificate is not valid for HTTPS; upgrade all servers, and remove format_level there'
