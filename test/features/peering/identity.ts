import { newKeyPair } from '../../../src/net/tls/keys.ts'
import type { Identity } from '../../../src/features/peering/state/peerings.ts'
import { createCertificate } from '../../../src/rpc/certificate.ts'

/** Self-signed, as that of an acceptor. */
export function identityFor(name: string): Identity {
  const { publicKey, privateKey: key } = newKeyPair()
  const validity = { notBefore: new Date(0), notAfter: new Date('2999-01-01') }
  const subject = { CN: name }
  const fields = { subject, publicKey, issuer: { name: subject, key }, ...validity, dnsNames: [name] }
  const certificate = createCertificate({ ...fields, purposes: ['server'] })
  return { certificate, privateKey: key.export({ type: 'pkcs8', format: 'pem' }) }
}
