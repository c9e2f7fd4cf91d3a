/** Servers that auth methods ask, on addresses of this host. */
import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { SignJWT } from 'jose'
import { createCertificate, type CertificateRequest } from '../../../src/rpc/certificate.ts'

const host = '127.0.17.1'

type Reply = readonly [status: number, body: unknown, headers?: Record<string, string>]

type Answer = (request: IncomingMessage, body: unknown) => Reply

abstract class MockServer {
  readonly asked: string[] = []
  /** Answers in place of the server, unless it returns nothing. */
  intercept: (request: IncomingMessage) => Reply | void | Promise<Reply | void> = () => {}
  protected abstract readonly server: Server
  protected abstract readonly scheme: string

  get url(): string {
    return `${this.scheme}://${host}:${(this.server.address() as AddressInfo).port}`
  }

  start(): Promise<void> {
    return new Promise((resolve) => this.server.listen(0, host, resolve))
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections()
    await new Promise((resolve) => this.server.close(resolve))
  }

  protected handler(answer: Answer): Parameters<typeof createServer>[1] {
    return async (request, response) => {
      const body = request.method === 'POST' ? await json(request) : undefined
      this.asked.push(`${request.method} ${request.url}`)
      const [status, reply, headers] = (await this.intercept(request)) ?? answer(request, body)
      response
        .writeHead(status, { 'Content-Type': 'application/json', ...headers })
        .end(JSON.stringify(reply))
    }
  }
}

/** Issues JWTs, and says with which keys. */
export class Issuer extends MockServer {
  protected readonly scheme: string
  protected readonly server: Server
  #keys = [newKey('k1')]
  #rotations = 0
  /** The algorithms in its discovery document. */
  announced: readonly string[] | undefined = ['ES256']

  constructor(tls?: ServerIdentity) {
    super()
    const answer = this.handler(({ url }) => {
      if (url === '/keys') return [200, this.keySet]
      if (url !== '/.well-known/openid-configuration') return [404, {}]
      const algorithms = { id_token_signing_alg_values_supported: this.announced }
      return [200, { issuer: this.url, jwks_uri: `${this.url}/keys`, ...algorithms }]
    })
    this.scheme = tls ? 'https' : 'http'
    this.server = tls ? createSecureServer(tls, answer) : createServer(answer)
  }

  get keySet(): { readonly keys: readonly object[] } {
    return { keys: this.#keys.map(({ jwk }) => jwk) }
  }

  /** PEM. */
  get publicKey(): string {
    return this.#current.publicKey.export({ type: 'spki', format: 'pem' }).toString()
  }

  get #current() {
    return this.#keys.at(-1) ?? newKey('')
  }

  /** From now on, another key signs. */
  rotate(kid = `k${++this.#rotations + 1}`): void {
    this.#keys = [newKey(kid)]
  }

  /** `times`: seconds from now. */
  issue(
    claims: Record<string, unknown>,
    times: { exp?: number; nbf?: number; iat?: number } = { exp: 60 },
  ): Promise<string> {
    const now = Math.floor(Date.now() / 1_000)
    const at = Object.fromEntries(Object.entries(times).map(([name, seconds]) => [name, now + seconds]))
    const { kid, privateKey } = this.#current
    return new SignJWT({ ...claims, ...at }).setProtectedHeader({ alg: 'ES256', kid }).sign(privateKey)
  }
}

function newKey(kid: string): { kid: string; publicKey: KeyObject; privateKey: KeyObject; jwk: object } {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  return { kid, publicKey, privateKey, jwk: { ...publicKey.export({ format: 'jwk' }), kid, alg: 'ES256' } }
}

interface ServerIdentity {
  readonly key: string
  /** With the certificates of all authorities above it. */
  readonly cert: string
}

export class Authority {
  /** PEM. */
  readonly certificate: string
  readonly #chain: string
  readonly #issuer: CertificateRequest['issuer']

  constructor(name: string, parent?: Authority) {
    const { publicKey, privateKey } = newKey(name)
    const subject = { CN: name }
    this.#issuer = { name: subject, key: privateKey }
    const issuer = (parent ?? this).#issuer
    this.certificate = createCertificate({ ...validity(), issuer, subject, publicKey, isAuthority: true })
    this.#chain = this.certificate + (parent ? parent.#chain : '')
  }

  issue(address = host): ServerIdentity {
    const { publicKey, privateKey } = newKey('server')
    const cert = createCertificate({
      ...validity(),
      issuer: this.#issuer,
      subject: { CN: 'server' },
      publicKey,
      purposes: ['server'],
      ipAddresses: [address],
    })
    return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(), cert: cert + this.#chain }
  }
}

function validity(): Pick<CertificateRequest, 'notBefore' | 'notAfter'> {
  const dayMs = 86_400_000
  return { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + dayMs) }
}

export const reviewer = 'cmV2aWV3.ZXI.c2ln'

/** An API server of Kubernetes that knows these service accounts by their tokens. */
export class Kubernetes extends MockServer {
  protected readonly scheme = 'https'
  readonly ca: string
  protected readonly server: Server
  /** Token to `namespace:name`. */
  readonly accounts = new Map<string, string>()
  readonly annotations = new Map<string, Record<string, string>>()

  constructor(authority = new Authority('ca'), identity = authority.issue()) {
    super()
    this.ca = authority.certificate
    this.server = createSecureServer(
      identity,
      this.handler((request, body) => this.#answer(request, body)),
    )
  }

  #answer({ url = '', headers }: IncomingMessage, body: unknown): [number, unknown] {
    if (headers.authorization !== `Bearer ${reviewer}`) return [401, {}]
    const [, namespace, name] = /^\/api\/v1\/namespaces\/([^/]+)\/serviceaccounts\/([^/]+)$/.exec(url) ?? []
    if (namespace !== undefined) {
      return [200, { metadata: { name, annotations: this.annotations.get(`${namespace}:${name}`) } }]
    }
    const { token } = (body as { readonly spec: { readonly token: string } }).spec
    const account = this.accounts.get(token)
    if (account === undefined) return [201, { status: { error: 'invalid bearer token' } }]
    const user = { username: `system:serviceaccount:${account}`, uid: 'u-1' }
    return [201, { status: { authenticated: true, user } }]
  }
}
