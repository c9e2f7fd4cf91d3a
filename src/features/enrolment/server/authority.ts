/** The servers' certificate authority, which follows from a cluster key. Nothing that it signs expires. */
import { createPublicKey, type KeyObject, type X509Certificate } from 'node:crypto'
import { createCertificate } from '../../../rpc/certificate.ts'
import { endlessValidity, keyFromSeed } from '../../../rpc/derived-authority.ts'
import type { ClusterKey } from '../cluster-key.ts'

export class Authority {
  readonly clusterKey: ClusterKey
  /** In PEM, and the same on all servers. */
  readonly certificate: string
  readonly #issuer: { readonly name: { readonly CN: string }; readonly key: KeyObject }

  constructor(clusterKey: ClusterKey) {
    this.clusterKey = clusterKey
    const name = { CN: `Proconsul cluster key ${clusterKey.fingerprint}` }
    this.#issuer = { name, key: keyFromSeed(clusterKey.authoritySeed) }
    this.certificate = this.certify(this)
  }

  /** Whoever trusts this authority then trusts the other one too. */
  certify(other: Authority): string {
    const { name: subject, key } = other.#issuer
    const identity = { subject, publicKey: createPublicKey(key), serialNumber: Buffer.of(1) }
    return createCertificate({ ...identity, ...endlessValidity, issuer: this.#issuer, isAuthority: true })
  }

  issue(dnsName: string, publicKey: KeyObject): string {
    const identity = { subject: { CN: 'Proconsul server' }, publicKey, dnsNames: [dnsName] }
    return createCertificate({
      ...identity,
      ...endlessValidity,
      issuer: this.#issuer,
      purposes: ['server', 'client'],
    })
  }

  hasIssued(certificate: X509Certificate): boolean {
    return certificate.verify(createPublicKey(this.#issuer.key))
  }
}
