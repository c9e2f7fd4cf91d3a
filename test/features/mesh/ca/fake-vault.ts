/** The part of Vault's API that the authority uses, on the simulated clock. `test/interop/mesh/vault.test.ts` has the real one. */
import { generateKeyPairSync, X509Certificate, type KeyObject } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished } from 'vitest'
import { proofOf } from '../../../../src/features/mesh/ca/proof.ts'
import { createCertificate, ownIdOf } from '../../../../src/rpc/certificate.ts'
import { readSigningRequest } from '../../../../src/rpc/signing-request.ts'
import { hourMs, type CaWorld } from './world.ts'

interface Issuer {
  readonly certificate: X509Certificate
  readonly key: KeyObject
}

interface Engine {
  /** The first is the default. */
  readonly issuers: Map<string, Issuer>
  readonly keys: Map<string, KeyObject>
}

interface Token {
  readonly lifetimeMs: number
  /** No renewal leads beyond it. */
  readonly lastMs: number
  endMs: number
}

type Body = Readonly<Record<string, string>>
type Answer = readonly [status: number, body?: object | string]

const denied: Answer = [403, { errors: ['permission denied'] }]
const missing: Answer = [404, { errors: [] }]
const issued = (certificate: string): Answer => [200, { data: { certificate } }]
const newKey = (): { privateKey: KeyObject; publicKey: KeyObject } =>
  generateKeyPairSync('ec', { namedCurve: 'P-256' })

export async function useVault(world: CaWorld, config: object, more: object = {}): Promise<void> {
  const { status, text: reason } = await world.configure(config, { Provider: 'vault', ...more })
  expect(status, reason).toBe(200)
}

export class FakeVault {
  readonly engines = new Map<string, Engine>()
  readonly tokens = new Map<string, Token>()
  readonly seen: { readonly line: string; readonly body: Body; readonly headers: IncomingHttpHeaders }[] = []
  /** The IDs of issuers. */
  readonly revoked = new Set<string>()
  address = ''
  isSealed = false
  isRateLimited = false
  /** What the policy lacks. */
  forbidden: RegExp | undefined
  /** It is added to every leaf, as if somebody had changed the role. */
  foreignUris: readonly string[] = []
  /** Makes it a standby. */
  activeAddress: string | undefined
  readonly #nowMs: () => number
  #ids = 0

  private constructor(nowMs: () => number) {
    this.#nowMs = nowMs
    this.addToken('s.secret', Infinity)
  }

  static async start(nowMs: () => number): Promise<FakeVault> {
    const vault = new FakeVault(nowMs)
    const server = createServer(async (request, response) => {
      const { method, url = '', headers } = request
      const body = JSON.parse((await text(request).catch(() => '')) || '{}') as Body
      if (vault.activeAddress)
        return void response.writeHead(307, { location: vault.activeAddress + url }).end()
      const line = `${method} ${url.slice('/v1/'.length)}`
      vault.seen.push({ line, body, headers })
      const [status, answer = ''] = vault.#answer(line, body, String(headers['x-vault-token']))
      response.writeHead(status).end(typeof answer === 'string' ? answer : JSON.stringify(answer))
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    vault.address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    return vault
  }

  get config(): Readonly<Record<string, string>> {
    return { Address: this.address, Token: 's.secret', RootPKIPath: 'root', IntermediatePKIPath: 'dc1' }
  }

  count(part: string): number {
    return this.seen.filter(({ line }) => line.includes(part)).length
  }

  addToken(secret: string, lifetimeMs: number, maxMs = Infinity): void {
    const nowMs = this.#nowMs()
    this.tokens.set(secret, { lifetimeMs, lastMs: nowMs + maxMs, endMs: nowMs + lifetimeMs })
  }

  /** It becomes the default of its engine. */
  addRoot(mount: string): string {
    const { issuers } = this.engines.get(mount) as Engine
    const [{ privateKey: key, publicKey }, name] = [newKey(), { CN: `Vault root ${++this.#ids}` }]
    const own = { subject: name, publicKey, issuer: { name, key }, isAuthority: true }
    const pem = createCertificate({ ...own, ...this.#period({ ttl: '315360000s' }) })
    const earlier = [...issuers]
    issuers.clear()
    issuers.set(`id-${this.#ids}`, { certificate: new X509Certificate(pem), key })
    for (const [id, issuer] of earlier) issuers.set(id, issuer)
    return pem
  }

  #answer(line: string, body: Body, secret: string): Answer {
    if (this.isRateLimited) return [429, { errors: ['rate limit quota exceeded'] }]
    if (this.isSealed) return [503, { errors: ['Vault is sealed'] }]
    if (line.endsWith('/login')) {
      if (this.forbidden?.test(line)) return [400, { errors: [`invalid secret_id "${body['secret_id']}"`] }]
      const token = `login-${++this.#ids}`
      this.addToken(token, hourMs, 3 * hourMs)
      return [200, { auth: { client_token: token, lease_duration: 3_600, renewable: true } }]
    }
    const token = this.tokens.get(secret)
    if (!token || token.endMs <= this.#nowMs() || this.forbidden?.test(line)) return denied
    if (line.includes(' auth/token/')) return this.#aboutToken(line, token)
    const [, mounted] = /^POST sys\/mounts\/(.+)/.exec(line) ?? []
    if (mounted === undefined) return this.#inEngine(line, body)
    this.engines.set(mounted, { issuers: new Map(), keys: new Map() })
    return [204]
  }

  #aboutToken(line: string, token: Token): Answer {
    const seconds = (ms: number): number => (ms === Infinity ? 0 : Math.floor(ms / 1_000))
    if (line.endsWith('renew-self')) token.endMs = Math.min(this.#nowMs() + token.lifetimeMs, token.lastMs)
    const [ttl, renewable] = [seconds(token.endMs - this.#nowMs()), token.lifetimeMs < Infinity]
    const data = {
      ttl,
      renewable,
      creation_ttl: seconds(token.lifetimeMs),
      expire_time: renewable ? 'soon' : null,
    }
    return [200, { data, auth: { lease_duration: ttl, renewable } }]
  }

  #inEngine(line: string, body: Body): Answer {
    const [, method, mount = '', target = ''] = /^(\w+) ([^/]+)\/(.*)/.exec(line) ?? []
    const engine = this.engines.get(mount)
    if (!engine) return missing
    const { issuers, keys } = engine
    const [first] = issuers.values()
    if (target === 'ca/pem') return first ? [200, first.certificate.toString()] : [204]
    if (target === 'issuers?list=true')
      return first ? [200, { data: { keys: [...issuers.keys()] } }] : missing
    if (target === 'root/generate/internal') return issued(this.addRoot(mount))
    if (target.startsWith('roles/')) return [204]
    if (target === 'intermediate/generate/internal') {
      const [id, { privateKey }] = [`key-${++this.#ids}`, newKey()]
      keys.set(id, privateKey)
      return [200, { data: { csr: proofOf(privateKey), key_id: id } }]
    }
    if (target === 'intermediate/set-signed') {
      const certificate = new X509Certificate(body['certificate'] ?? '')
      const key = [...keys.values()].find((each) => certificate.checkPrivateKey(each)) as KeyObject
      issuers.set(`id-${++this.#ids}`, { certificate, key })
      return [204]
    }
    const [, id = '', action = ''] = /^(?:root|(?:issuer|key)\/([^/]+))\/?(.*)/.exec(target) ?? []
    if (method === 'DELETE') return issuers.delete(id) || keys.delete(id) ? [204] : missing
    const issuer = id === '' ? first : issuers.get(id)
    if (!issuer) return [500, { errors: ['unable to find the issuer'] }]
    const revoked = this.revoked.has(id)
    if (method === 'GET') return [200, { data: { certificate: issuer.certificate.toString(), revoked } }]
    return revoked
      ? [500, { errors: ['the issuer may not issue'] }]
      : issued(this.#signed(issuer, action, body))
  }

  #signed(issuer: Issuer, action: string, body: Body): string {
    if (action === 'sign-self-issued') {
      const subject = new X509Certificate(body['certificate'] ?? '')
      const { publicKey, validFromDate: notBefore, validToDate: notAfter } = subject
      const keyId = ownIdOf(subject)
      return createCertificate({ subject, publicKey, keyId, issuer, notBefore, notAfter, isAuthority: true })
    }
    const { publicKey } = readSigningRequest(body['csr'] ?? '')
    const common = { publicKey, issuer, uris: [body['uri_sans'] ?? []].flat(), ...this.#period(body) }
    if (action === 'sign-intermediate')
      return createCertificate({ ...common, subject: { CN: body['common_name'] ?? '' }, isAuthority: true })
    const dnsNames = (body['alt_names'] ?? '').split(',').filter(Boolean)
    const uris = [...common.uris, ...this.foreignUris]
    return createCertificate({ ...common, uris, subject: {}, dnsNames, purposes: ['client', 'server'] })
  }

  #period({ ttl = '', not_after: end }: Body): { notBefore: Date; notAfter: Date } {
    const nowMs = this.#nowMs()
    return { notBefore: new Date(nowMs - 30_000), notAfter: new Date(end ?? nowMs + 1_000 * parseInt(ttl)) }
  }
}
