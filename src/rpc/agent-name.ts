/** The names of agents in certificates, derived from a gossip key or configured, and which of them are servers. */
import { createHash, type KeyObject } from 'node:crypto'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'

/** Each gossip pool has its own keys, and therefore its own certificates. */
export type PoolName = 'lan' | 'wan'

/** Contains the node ID, because all agents know it and it needs no escaping. */
export const agentName = (nodeId: string, pool: PoolName): string => `${nodeId}.${pool}.proconsul`

/** Returns the pool in a name from `agentName`. */
export function poolOf(name: string): PoolName | undefined {
  return /\.(lan|wan)\.proconsul$/.exec(name)?.[1] as PoolName | undefined
}

/** Undefined unless the certificate is derived from a gossip key. */
export function nodeIdOf({ subjectaltname = '' }: PeerCertificate): string | undefined {
  return /^DNS:(.+)\.(?:lan|wan)\.proconsul$/.exec(subjectaltname)?.[1]
}

/** Returns the fingerprint in hexadecimal. */
export function fingerprintOf(publicKey: KeyObject): string {
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex')
}

export const serverName = (datacenter: string, domain: string): string => `server.${datacenter}.${domain}`

/** Common name of the CA of `auto_encrypt`. Its certificates also serve HTTPS, but never identify a server. */
export const clientAuthorityName = 'Proconsul clients'

/** Ignores the common name, to which Node.js falls back: many CAs only control the alternative names. */
export function checkServerName(name: string, certificate: PeerCertificate): Error | undefined {
  const subject = { ...certificate.subject, CN: '' }
  if (checkServerIdentity(name, { ...certificate, subject }) === undefined) return undefined
  const names = certificate.subjectaltname ?? 'none, and a common name does not count'
  return new Error(`its certificate is not for ${name}; its subject alternative names are ${names}`)
}

/** `name` is undefined without `verify_server_hostname`. */
export function checkServer(name: string | undefined, certificate: PeerCertificate): Error | undefined {
  if (certificate.issuer?.CN === clientAuthorityName)
    return new Error('its certificate is not for a server: auto_encrypt issued it to a client')
  return name === undefined ? undefined : checkServerName(name, certificate)
}
