/** Who may use the server port of a secured cluster: servers with a trusted cluster key, and hosts whose key is enrolled. */
import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { Listeners } from '../../../base/listeners.ts'
import { clientAuthorityName, fingerprintOf } from '../../../rpc/agent-name.ts'
import type { GuestList } from '../../../rpc/credentials.ts'
import type { Ledger } from './ledger.ts'
import type { ServerKeys } from './server-keys.ts'

const serversMax = 1_000

export class Guests implements GuestList {
  readonly changes = new Listeners()
  readonly #keys: Pick<ServerKeys, 'authorities'>
  /** Both are set when the server has opened its state and its gossip pool. */
  ledger: Pick<Ledger, 'hosts'> | undefined
  entrance = (socket: TLSSocket): void => void socket.destroy()
  /** By a server's public key, which stays the same in a new certificate. */
  readonly #newest = new Map<string, X509Certificate>()

  constructor(keys: Pick<ServerKeys, 'authorities'>) {
    this.#keys = keys
  }

  admitNewcomer(socket: TLSSocket): void {
    const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined
    if (this.#newest.size >= serversMax) this.#newest.clear()
    if (certificate) this.#newest.set(fingerprintOf(certificate.publicKey), certificate)
    this.entrance(socket)
  }

  checkOf(certificate: X509Certificate, isVerified: boolean): () => string | undefined {
    return isVerified ? this.#serverCheck(certificate) : this.#hostCheck(certificate)
  }

  /**
   * After a key is dropped, a connection stays only if its server has shown a certificate from the new one. It may have done so on a
   * later connection. Otherwise Raft would lose its streams, and with them its leader.
   */
  #serverCheck(certificate: X509Certificate): () => string | undefined {
    const [trusted, key] = [this.#keys.authorities, fingerprintOf(certificate.publicKey)]
    return () => {
      const { authorities } = this.#keys
      if (trusted.every((each) => authorities.includes(each))) return undefined
      const shown = [certificate, this.#newest.get(key) ?? certificate]
      const isCurrent = shown.some((one) => authorities.some((each) => each.hasIssued(one)))
      return isCurrent ? undefined : 'its cluster key has been replaced'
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
