/** Answers agents of Consul with `auto_encrypt.tls`, which get their certificate from a server. */
import { createHash, X509Certificate } from 'node:crypto'
import type { Cancellation } from '../../base/cancellation.ts'
import { RegistryError } from '../../base/failure.ts'
import { millisecondsOf, numberOf, textOf, type Fields } from '../../base/msgpack/value.ts'
import type { Answer } from '../calls.ts'
import { encodeTime } from '../methods/times.ts'

export interface IssuedCertificate {
  readonly node: string
  /** How Consul names the agent in its certificate. */
  readonly uri: string
  /** In PEM. */
  readonly certificate: string
}

export interface CertificateIssuer {
  readonly datacenter: string
  /** The certificate that all issued ones refer to, in PEM. Throws while there is none. */
  authority(): string
  trustDomain(): string
  /** Authorities of the servers' own certificates. */
  serverAuthorities(): readonly string[]
  verifiesServerHostname(): boolean
  /** `request` is a signing request in PEM. Rejects with the reason if the agent may not have a certificate. */
  issue(request: string, token: string): Promise<IssuedCertificate>
}

/**
 * Agents only use a new certificate if its index is higher than that of their last one, which a server of Consul may have issued.
 * Seconds are higher than the index of any log.
 */
const indexOf = (time: string): number => Date.parse(time) / 1_000

export const signMethod = 'AutoEncrypt.Sign'

type Run = (issuer: CertificateIssuer, args: Fields, cancellation: Cancellation) => Promise<object>

const methods: Readonly<Record<string, Run>> = {
  async [signMethod](issuer, args) {
    const datacenter = textOf(args['Datacenter'])
    if (datacenter !== issuer.datacenter)
      throw new Error(`this server is in datacenter ${issuer.datacenter}, and the agent in ${datacenter}`)
    return {
      IssuedCert: await issued(issuer, args),
      ConnectCARoots: roots(issuer),
      ManualCARoots: issuer.serverAuthorities(),
      GossipKey: '',
      VerifyServerHostname: issuer.verifiesServerHostname(),
    }
  },
  'ConnectCA.Sign': issued,
  async 'ConnectCA.Roots'(issuer, args, cancellation) {
    const known = roots(issuer)
    // The authority never changes.
    if (numberOf(args['MinQueryIndex']) >= known.Index)
      await pause(millisecondsOf(args['MaxQueryTime']) || usualWaitMs, cancellation)
    return known
  },
}

const usualWaitMs = 300_000
const waitMsMax = 600_000

function pause(ms: number, cancellation: Cancellation): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      // All calls of a stream share the cancellation.
      forget()
      resolve()
    }
    const timer = setTimeout(end, Math.min(ms, waitMsMax)).unref()
    const forget = cancellation.onCancel(() => {
      clearTimeout(timer)
      resolve()
    })
  })
}

async function issued(issuer: CertificateIssuer, args: Fields): Promise<object> {
  const { node, uri, certificate } = await issuer.issue(textOf(args['CSR']), textOf(args['Token']))
  const { serialNumber, validFrom, validTo } = new X509Certificate(certificate)
  const index = indexOf(validTo)
  return {
    SerialNumber: withColons(serialNumber.toLowerCase()),
    CertPEM: certificate,
    Agent: node,
    AgentURI: uri,
    ValidAfter: encodeTime(validFrom),
    ValidBefore: encodeTime(validTo),
    CreateIndex: index,
    ModifyIndex: index,
  }
}

interface Roots extends Readonly<Record<string, unknown>> {
  readonly Index: number
}

function roots(issuer: CertificateIssuer): Roots {
  const pem = issuer.authority()
  const certificate = new X509Certificate(pem)
  const id = certificate.fingerprint.toLowerCase()
  const index = indexOf(certificate.validFrom)
  const root = {
    ID: id,
    Name: 'Proconsul clients',
    SigningKeyID: withColons(keyIdOf(certificate)),
    NotBefore: encodeTime(certificate.validFrom),
    NotAfter: encodeTime(certificate.validTo),
    RootCert: pem,
    IntermediateCerts: null,
    Active: true,
    PrivateKeyType: 'ec',
    PrivateKeyBits: 256,
    CreateIndex: index,
    ModifyIndex: index,
  }
  return {
    ActiveRootID: id,
    TrustDomain: issuer.trustDomain(),
    Roots: [root],
    Index: index,
    KnownLeader: true,
  }
}

/** Agents compare it with the key ID in their certificate, and ask for a new one if it differs. */
function keyIdOf({ publicKey }: X509Certificate): string {
  const key = publicKey.export({ type: 'spki', format: 'der' })
  return createHash('sha256').update(key).digest('hex').slice(0, 40)
}

const withColons = (hex: string): string => hex.replace(/..(?!$)/g, '$&:')

/** Answers these methods, and leaves all others to `others`. */
export function withCertificates(issuer: CertificateIssuer, others: Answer): Answer {
  return async (call, cancellation) => {
    const run = Object.hasOwn(methods, call.method) ? methods[call.method] : undefined
    if (!run) return others(call, cancellation)
    try {
      return { result: await run(issuer, call.args, cancellation) }
    } catch (error) {
      // Errors of the libraries about a malformed request are for its sender too.
      const reason = error instanceof Error ? error.message : String(error)
      return { error: error instanceof RegistryError ? reason : `no certificate: ${reason}` }
    }
  }
}
