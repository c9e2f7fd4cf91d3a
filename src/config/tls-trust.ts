/** Checks whether agents with the same CAs would accept this agent's certificate. */
import { X509Certificate } from 'node:crypto'
import { handshakeWithItself, type Role } from '../net/tls/self-check.ts'
import type { TlsSettings } from '../ports/tls.ts'
import { checkServerName } from '../rpc/agent-name.ts'
import { contextOptions } from '../rpc/tls-options.ts'
import type { TlsConfig } from './tls.ts'

/** Only warnings, because other agents may trust different CAs. `settings` come from `config.internalRpc`. */
export async function trustWarnings(config: TlsConfig, settings: TlsSettings | undefined): Promise<string[]> {
  const { internalRpc, serverName, autoEncrypt } = config
  if (!settings?.certificate || settings.authorities.length === 0 || autoEncrypt.tls) return []
  const roles: Role[] = []
  if (serverName !== undefined) roles.push('server')
  if (settings.verifyOutgoing) roles.push('client')
  if (roles.length === 0) return []
  const verdict = await handshakeWithItself(contextOptions(settings))
  const name = settings.verifyServerHostname ? serverName : undefined
  const nameError = name !== undefined && verdict.shown && checkServerName(name, verdict.shown)
  const own = new X509Certificate(settings.certificate)
  const { certFile, caFile, caPath } = internalRpc
  const trusted = caFile ? `ca_file "${caFile}"` : `ca_path "${caPath}"`
  const reasons = roles.flatMap((role) => explain(verdict[role], { role, own, trusted }) ?? [])
  if (nameError) {
    const problem = nameError.message.replace('its certificate', 'it')
    reasons.push(`${problem}. Issue one with this DNS name, which verify_server_hostname requires`)
  }
  return [...new Set(reasons)].map(
    (reason) => `agents with the same settings reject the certificate in cert_file "${certFile}": ${reason}`,
  )
}

interface Subject {
  readonly role: Role
  readonly own: X509Certificate
  /** The setting that lists the CAs, and its value. */
  readonly trusted: string
}

const purposes = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const
const anyPurpose = '2.5.29.37.0'

function explain(code: string | undefined, subject: Subject): string | undefined {
  const { own, trusted } = subject
  // Validity dates have their own warnings.
  if (code === undefined || code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') return undefined
  if (code === 'INVALID_PURPOSE') return wrongPurpose(subject)
  if (code === 'DEPTH_ZERO_SELF_SIGNED_CERT' && !own.verify(own.publicKey)) {
    return (
      'it has the same subject as its CA and no authority key identifier, so OpenSSL treats it as self-signed. ' +
      'Issue one with another subject'
    )
  }
  if (!/^UNABLE_TO_|SELF_SIGNED|SIGNATURE_FAILURE/.test(code))
    return `it cannot be verified with ${trusted} (${code}). 'openssl verify -partial_chain' shows more`
  const issuer = own.issuer?.replaceAll('\n', ', ')
  if (!issuer) return 'its CA has no subject, so OpenSSL cannot find it. Create a CA with a subject'
  return (
    `its chain from the issuer "${issuer}" leads to no certificate in ${trusted}. Add the CA there, or ` +
    'append the missing intermediates to cert_file'
  )
}

function wrongPurpose({ role, own }: Subject): string {
  // Node.js exposes the extended key usage as `keyUsage`.
  const extended = own.keyUsage as readonly string[] | undefined
  if (extended?.includes(purposes[role]) === false) {
    const note = extended.includes(anyPurpose) ? ', and OpenSSL does not accept "any" instead' : ''
    return `its extended key usage lacks ${role}Auth${note}. Issue one with ${role}Auth`
  }
  return (
    `its key usage lacks digitalSignature, or one of its CAs does not permit ${role}Auth. Issue one with ` +
    'digitalSignature from a CA that does'
  )
}
