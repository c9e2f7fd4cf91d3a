/** For `auto_encrypt.allow_tls`: servers issue certificates to clients that have none. */
import {
  createHmac,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  timingSafeEqual,
} from 'node:crypto'
import { failure } from '../../base/failure.ts'
import { jsonExcess } from '../../base/syntax/json-limits.ts'
import type { KeyRing } from '../../rpc/ring-identity.ts'
import type { Caller } from '../../ports/access.ts'
import type { Registry } from '../../ports/registry.ts'
import { type ApiHandler, replyOf } from '../../ports/request.ts'

const name = { CN: 'Proconsul clients' }
const authorityYears = 10
/** Like Consul's, so that clients keep working during a long outage of the servers. */
const certificateMs = 72 * 3_600_000
/** Tolerated clock difference. */
const toleranceMs = 3_600_000

/** A certificate followed by its key, in PEM, for the state of the cluster. */
export async function createClientAuthority(nowMs: number): Promise<string> {
  const { createCertificate } = await import('../../rpc/certificate.ts')
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const notAfter = new Date(nowMs)
  notAfter.setUTCFullYear(notAfter.getUTCFullYear() + authorityYears)
  const period = { notBefore: new Date(nowMs - toleranceMs), notAfter }
  const issuer = { name, key: privateKey }
  const certificate = createCertificate({ subject: name, publicKey, issuer, ...period, isAuthority: true })
  return certificate + privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
}

/** A client's request for a certificate. */
export interface CertificateQuestion {
  readonly node: string
  /** In PEM. */
  readonly publicKey: string
  /** See `proofOf`; empty if the client has no gossip key. */
  readonly proof: string
}

/** Proves that the client has a gossip key. */
export function proofOf(ring: KeyRing | undefined, publicKey: string): string {
  const [key] = ring?.keys ?? []
  return key ? createHmac('sha256', key).update(`proconsul client ${publicKey}`).digest('hex') : ''
}

interface Parts {
  readonly registry: Registry
  /** Undefined while access control is disabled. */
  readonly callerOf: (secret: string) => Promise<Caller | undefined>
  readonly ring: KeyRing | undefined
  readonly datacenter: string
  readonly domain: string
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
    reason: `the token of this agent lacks permission 'node:write' on "${node}"`,
  })
}

async function issue(
  { node, publicKey }: CertificateQuestion,
  { registry, datacenter, domain }: Parts,
): Promise<string> {
  const { createCertificate } = await import('../../rpc/certificate.ts')
  const key = registry.state.metadata('client-authority')
  if (key === undefined) throw failure('raft.no-leader')
  const nowMs = registry.nowMs()
  return createCertificate({
    subject: { CN: node },
    publicKey: createPublicKey(publicKey),
    issuer: { name, key: createPrivateKey(key.slice(key.indexOf('-----BEGIN PRIVATE'))) },
    notBefore: new Date(nowMs - toleranceMs),
    notAfter: new Date(nowMs + certificateMs),
    // Only for clients: with the name of a server, any client could pose as a server.
    purposes: ['client'],
    dnsNames: [`client.${datacenter}.${domain}`],
  })
}
