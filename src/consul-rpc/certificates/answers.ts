/** Serves Consul agents with `auto_encrypt.tls`, which get their certificate from a server. */
import { createHash, X509Certificate } from 'node:crypto'
import { RegistryError } from '../../base/failure.ts'
import { numberOf, textOf, type Fields } from '../../formats/msgpack/value.ts'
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
  /** CAs of the servers' own certificates. */
  serverAuthorities(): readonly string[]
  verifiesServerHostname(): boolean
  /** `request` is a signing request in PEM. False if it is for a service. */
  isForAgent(request: string): Promise<boolean>
  /** Rejects with the reason if the agent may not have a certificate. `issuerKeyId` has hexadecimal digits. */
  issue(request: string, token: string, issuerKeyId?: string): Promise<IssuedCertificate>
}

/**
 * Agents only use a new certificate if its index is higher than that of their last one, which a Consul server may have issued.
 * Seconds are higher than the index of any log.
 */
const indexOf = (time: string): number => Date.parse(time) / 1_000

export const signMethod = 'AutoEncrypt.Sign'

interface CertificateCall {
  readonly issuer: CertificateIssuer
  readonly args: Fields
  /** Returns the result of a method as a server without `auto_encrypt` has it. Throws a `VerbatimError`. */
  callDefault(method: string, args: Fields): Promise<unknown>
}

/** Agents compare these errors with known texts, so they pass unchanged. */
class VerbatimError extends Error {}

const methods: Readonly<Record<string, (asked: CertificateCall) => Promise<unknown>>> = {
  async [signMethod](asked) {
    const { issuer, args } = asked
    const datacenter = textOf(args['Datacenter'])
    if (datacenter !== issuer.datacenter)
      throw new Error(`this server is in datacenter ${issuer.datacenter}, and the agent in ${datacenter}`)
    const known = await roots(asked, { AllowStale: true })
    return {
      IssuedCert: await issued(asked, known),
      ConnectCARoots: known,
      ManualCARoots: issuer.serverAuthorities(),
      GossipKey: '',
      VerifyServerHostname: issuer.verifiesServerHostname(),
    }
  },
  async 'ConnectCA.Sign'(asked) {
    if (!(await asked.issuer.isForAgent(textOf(asked.args['CSR']))))
      return asked.callDefault('ConnectCA.Sign', asked.args)
    return issued(asked, await roots(asked, { AllowStale: true }))
  },
  'ConnectCA.Roots': (asked) => roots(asked, asked.args),
}

/**
 * An agent renews every certificate that does not name the key of the active root as that of its issuer. The active root is that
 * of the service mesh, so the agent's own certificate must name its key too, or the agent would renew it every few seconds.
 */
async function issued({ issuer, args }: CertificateCall, { Roots, ActiveRootID }: Roots): Promise<object> {
  const active = Roots.find(({ ID }) => ID === ActiveRootID)
  const keyId = active?.SigningKeyID.replaceAll(':', '')
  const isOwn = keyId === keyIdOf(new X509Certificate(issuer.authority()))
  const { node, uri, certificate } = await issuer.issue(
    textOf(args['CSR']),
    textOf(args['Token']),
    isOwn ? undefined : keyId,
  )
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

interface Roots {
  readonly ActiveRootID: string
  readonly Roots: readonly { readonly ID: string; readonly SigningKeyID: string }[]
  readonly Index: number
}

/**
 * The roots of the service mesh and the CA of agents. Consul's agents ignore an index below one that they have
 * seen, so it counts from the creation of that CA.
 */
async function roots({ issuer, callDefault }: CertificateCall, args: Fields): Promise<Roots> {
  const authority = new X509Certificate(issuer.authority())
  const offset = indexOf(authority.validFrom)
  const MinQueryIndex = Math.max(0, numberOf(args['MinQueryIndex']) - offset)
  const found = (await callDefault('ConnectCA.Roots', { ...args, MinQueryIndex })) as Roots
  const own = { ID: authority.fingerprint.toLowerCase(), SigningKeyID: withColons(keyIdOf(authority)) }
  const Roots = found.Roots.map((root) => (root.ID === own.ID ? { ...root, ...own } : root))
  return { ...found, Roots, Index: found.Index + offset }
}

/** Agents compare it with the key ID in their certificate, and request a new one if it differs. */
function keyIdOf({ publicKey }: X509Certificate): string {
  const key = publicKey.export({ type: 'spki', format: 'der' })
  return createHash('sha256').update(key).digest('hex').slice(0, 40)
}

const withColons = (hex: string): string => hex.replace(/..(?!$)/g, '$&:')

/** Handles these methods, and leaves all others to `others`. */
export function withCertificates(issuer: CertificateIssuer, others: Answer): Answer {
  return async (call, cancellation) => {
    const run = Object.hasOwn(methods, call.method) ? methods[call.method] : undefined
    if (!run) return others(call, cancellation)
    const callDefault: CertificateCall['callDefault'] = async (method, args) => {
      const outcome = await others({ ...call, method, args }, cancellation)
      if ('error' in outcome) throw new VerbatimError(outcome.error)
      return outcome.result
    }
    try {
      return { result: await run({ issuer, args: call.args, callDefault }) }
    } catch (error) {
      // Library errors about a malformed request are returned to its sender too.
      const reason = error instanceof Error ? error.message : String(error)
      return {
        error:
          error instanceof RegistryError || error instanceof VerbatimError
            ? reason
            : `no certificate: ${reason}`,
      }
    }
  }
}
