/** The certificate authority derived from a gossip key, which is the same on all agents with that key. */
import { createPrivateKey, createPublicKey, hkdfSync, type KeyObject } from 'node:crypto'
import { fingerprintOf, type PoolName } from './agent-name.ts'
import { createCertificate } from './certificate.ts'

export interface DerivedAuthority {
  /**
   * Common name of the issuer in its certificates. It differs for each
   * key, because OpenSSL finds issuers by name.
   */
  readonly name: string
  /** In PEM. */
  readonly certificate: string
  readonly key: KeyObject
}

/**
 * These certificates do not expire. Anyone who can steal one can also steal the gossip key
 * next to it. Removing the key invalidates them.
 */
export const endlessValidity = { notBefore: new Date(0), notAfter: new Date('9999-12-31T23:59:59Z') }

/** The header of a 32-byte Ed25519 key in PKCS #8. */
const pkcs8Head = Buffer.from('302e020100300506032b657004220420', 'hex')

export const keyFromSeed = (seed: Buffer): KeyObject =>
  createPrivateKey({ key: Buffer.concat([pkcs8Head, seed]), format: 'der', type: 'pkcs8' })

/** Names and keys must be the same in all releases. To change them, use another label. */
export function deriveAuthority(gossipKey: KeyObject, pool: PoolName): DerivedAuthority {
  const seed = Buffer.from(hkdfSync('sha256', gossipKey, '', `proconsul ${pool} authority 1`, 32))
  const key = keyFromSeed(seed)
  const publicKey = createPublicKey(key)
  const name = `Proconsul ${pool} ${fingerprintOf(publicKey).slice(0, 16)}`
  const issuer = { name: { CN: name }, key }
  const certificate = createCertificate({
    subject: issuer.name,
    publicKey,
    issuer,
    ...endlessValidity,
    isAuthority: true,
  })
  return { name, certificate, key }
}

/** Creates a certificate for the agent with this name. */
export function issueFrom({ name, key }: DerivedAuthority, dnsName: string, publicKey: KeyObject): string {
  const issuer = { name: { CN: name }, key }
  const purposes = ['server', 'client'] as const
  return createCertificate({
    subject: { CN: 'Proconsul agent' },
    publicKey,
    issuer,
    ...endlessValidity,
    purposes,
    dnsNames: [dnsName],
  })
}
