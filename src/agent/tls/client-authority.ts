/** For `auto_encrypt.allow_tls`: servers issue certificates to clients that have none. */
import { X509Certificate, createHmac, createPrivateKey, createPublicKey, timingSafeEqual } from 'node:crypto'
import { isIP } from 'node:net'
import { failure } from '../../base/failure.ts'
import { jsonExcess } from '../../formats/json-limits.ts'
import { newKeyPair } from '../../net/tls/keys.ts'
import type { KeyRing } from '../../rpc/ring-identity.ts'
import { clientAuthorityName } from '../../rpc/agent-name.ts'
import type { Caller } from '../../ports/access.ts'
import type { Registry } from '../../ports/registry.ts'
import { type ApiHandler, replyOf } from '../../ports/request.ts'
import { whyNotForClients } from '../../config/tls-names.ts'

const name = { CN: clientAuthorityName }
/** The CA is never replaced, so its validity must not depend on the clock of the server that creates it. */
const authorityPeriod = {
  notBefore: new Date('2020-01-01T00:00:00Z'),
  notAfter: new Date('2120-01-01T00:00:00Z'),
}
/** Like Consul's, so that clients keep working during a long outage of the servers. */
const certificateMs = 72 * 3_600_000
/** Tolerated clock difference. */
const toleranceMs = 3_600_000
/** The maximum number of names of each kind. The certificate must fit into a handshake. */
const namesMax = 200

/** A certificate followed by its key, in PEM, for the state of the cluster. */
export async function createClientAuthority(): Promise<string> {
  const { createCertificate } = await import('../../rpc/certificate.ts')
  const { publicKey, privateKey } = newKeyPair()
  const issuer = { name, key: privateKey }
  const certificate = createCertificate({
    subject: name,
    publicKey,
    issuer,
    ...authorityPeriod,
    isAuthority: true,
  })
  return certificate + privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
}

export interface ClientAuthority {
  /** Both are in PEM. */
  readonly certificate: string
  readonly privateKey: string
}

/** Undefined until the leader has stored the result of `createClientAuthority`. */
export function readClientAuthority(state: Pick<Registry['state'], 'metadata'>): ClientAuthority | undefined {
  const stored = state.metadata('client-authority')
  if (stored === undefined) return undefined
  const keyAt = stored.indexOf('-----BEGIN PRIVATE')
  return { certificate: stored.slice(0, keyAt), privateKey: stored.slice(keyAt) }
}

/** A client's request for a certificate. */
export interface CertificateQuestion {
  readonly node: string
  /** The client's public key in PEM format. */
  readonly publicKey: string
  /** See `proofOf`; empty if the client has no gossip key. */
  readonly proof: string
  /** Present if the client serves HTTPS with the certificate. */
  readonly https?: AlternativeNames
}

export interface AlternativeNames {
  readonly dnsNames: readonly string[]
  readonly ipAddresses: readonly string[]
}

/** Proves that the client has a gossip key. */
export function proofOf(ring: KeyRing | undefined, publicKey: string): string {
  const [key] = ring?.keys ?? []
  return key ? createHmac('sha256', key).update(`proconsul client ${publicKey}`).digest('hex') : ''
}

interface Parts {
  readonly registry: Registry
  /** Undefined while ACLs are disabled. */
  readonly callerOf: (secret: string) => Promise<Caller | undefined>
  readonly ring: KeyRing | undefined
  readonly datacenter: string
  readonly domain: string
  /** The issuer key ID that certificates must name, in hexadecimal. Defaults to the CA's own key ID. */
  readonly issuerKeyId?: string | undefined
}

/** Handles requests for certificates, the only ones that are accepted from clients without one. */
export function certificateIssuer(parts: Parts): ApiHandler {
  return async ({ body, headers }) => {
    try {
      const excess = jsonExcess(body)
      if (excess !== undefined) throw failure('api.bad-request', { reason: excess })
      const question = JSON.parse(body.toString()) as CertificateQuestion
      await check(question, headers['x-consul-token'] ?? '', parts)
      return { status: 200, headers: {}, body: Buffer.from(await issue(question, parts)) }
    } catch (error) {
      return replyOf(error)
    }
  }
}

async function check(
  { node, publicKey, proof }: CertificateQuestion,
  secret: string,
  { callerOf, ring }: Parts,
): Promise<void> {
  const given = Buffer.from(proof)
  const isProven = ring?.keys.some((key) => {
    const expected = Buffer.from(proofOf({ ...ring, keys: [key] }, publicKey))
    return expected.length === given.length && timingSafeEqual(expected, given)
  })
  if (ring && !isProven)
    throw failure('access.refused', { reason: 'this agent does not have our gossip key' })
  const caller = await callerOf(secret)
  if (!caller || caller.authorizer.allows('node', 'write', node)) return
  throw failure('access.refused', {
    reason: `this agent's token lacks permission 'node:write' on "${node}"`,
  })
}

async function issue(
  { node, publicKey, https }: CertificateQuestion,
  { registry, datacenter, domain, issuerKeyId }: Parts,
): Promise<string> {
  const { createCertificate } = await import('../../rpc/certificate.ts')
  const authority = readClientAuthority(registry.state)
  if (!authority) throw failure('raft.no-leader')
  const nowMs = registry.nowMs()
  const names = https && permitted(https, domain)
  const key = createPrivateKey(authority.privateKey)
  const period = { notBefore: new Date(nowMs - toleranceMs), notAfter: new Date(nowMs + certificateMs) }
  // OpenSSL finds an issuer only by its key ID, so the CA certifies its own key under the other one.
  const alias = issuerKeyId
    ? createCertificate({
        subject: name,
        publicKey: createPublicKey(key),
        keyId: new Uint8Array(Buffer.from(issuerKeyId, 'hex')).buffer,
        issuer: { name, key },
        ...period,
        isAuthority: true,
      })
    : ''
  const certificate = createCertificate({
    subject: { CN: node },
    publicKey: createPublicKey(publicKey),
    issuer: alias ? { certificate: new X509Certificate(alias), key } : { name, key },
    ...period,
    purposes: names ? ['client', 'server'] : ['client'],
    dnsNames: [...new Set([`client.${datacenter}.${domain}`, ...(names?.dnsNames ?? [])])],
    ipAddresses: names?.ipAddresses ?? [],
  })
  return certificate + alias
}

/** Other names are left out, because a host without a certificate would be cut off from the servers. */
function permitted({ dnsNames, ipAddresses }: AlternativeNames, domain: string): AlternativeNames {
  const hosts = textsIn(dnsNames).filter((each) => whyNotForClients(each, domain) === undefined)
  const ips = textsIn(ipAddresses).filter((each) => isIP(each) !== 0 && !each.includes('%'))
  return {
    dnsNames: ['localhost', ...hosts.slice(0, namesMax)],
    ipAddresses: [...new Set(['127.0.0.1', '::1', ...ips.slice(0, namesMax)])],
  }
}

const textsIn = (list: unknown): string[] =>
  Array.isArray(list) ? list.filter((each) => typeof each === 'string') : []
