/** Who may use the server port of a secured cluster: servers with a trusted cluster key, and hosts whose key is enrolled. */
import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { Listeners } from '../../../base/listeners.ts'
import { clientAuthorityName, fingerprintOf } from '../../../rpc/agent-name.ts'
import type { GuestList } from '../../../rpc/credentials.ts'
import type { Ledger } from './ledger.ts'
import type { ServerKeys } from './server-keys.ts'

export class Guests implements GuestList {
  readonly changes = new Listeners()
  readonly #keys: Pick<ServerKeys, 'authorities'>
  /** Both are set when the server has opened its state and its gossip pool. */
  ledger: Pick<Ledger, 'hosts'> | undefined
  admitNewcomer = (socket: TLSSocket): void => void socket.destroy()

  constructor(keys: Pick<ServerKeys, 'authorities'>) {
    this.#keys = keys
  }

  checkOf(certificate: X509Certificate, isVerified: boolean): () => string | undefined {
    return isVerified ? this.#serverCheck(certificate) : this.#hostCheck(certificate)
  }

  /** After a key is dropped, a connection stays only if it does not owe its acceptance to that key. */
  #serverCheck(certificate: X509Certificate): () => string | undefined {
    const trusted = this.#keys.authorities
    return () => {
      const { authorities } = this.#keys
      const isTrusted =
        trusted.every((each) => authorities.includes(each)) ||
        authorities.some((each) => each.hasIssued(certificate))
      return isTrusted ? undefined : 'its cluster key has been replaced'
    }
  }

  /** A host signs its own certificate. Other rules read its names, and never take this issuer for a server. */
  #hostCheck(certificate: X509Certificate): () => string | undefined {
    const key = fingerprintOf(certificate.publicKey)
    const { subject, issuer } = certificate.toLegacyObject()
    const name = issuer?.CN === clientAuthorityName ? subject?.CN : undefined
    return () => {
      const host = this.ledger?.hosts.get(key)
      if (!host || host.name !== name)
        return 'it is neither an enrolled host, nor a server with our cluster key'
      return host.removedAt ? `it is the removed host ${host.name}` : undefined
    }
  }
}
