/** The cluster key, and the secrets that are derived from it. To change a derivation, use another label. */
import { hkdfSync, randomBytes } from 'node:crypto'
import { fromCheckedText, toCheckedText } from './checked-text.ts'

export const keyPrefix = 'pck1_'
const keyBytes = 32

export const newClusterKey = (): string => toCheckedText(keyPrefix, randomBytes(keyBytes))

export const isClusterKey = (text: string): boolean => fromCheckedText(keyPrefix, text)?.length === keyBytes

export const fingerprintOfKey = (text: string): string => new ClusterKey(text).fingerprint

export class ClusterKey {
  /** Names the key in logs and in the state. */
  readonly fingerprint: string
  readonly #bytes: Buffer

  /** `text` must have passed `isClusterKey`. */
  constructor(text: string) {
    this.#bytes = fromCheckedText(keyPrefix, text) as Buffer
    this.fingerprint = this.#derive('fingerprint').toString('hex', 0, 4)
  }

  get authoritySeed(): Buffer {
    return this.#derive('server authority')
  }

  /** In base64. Hosts only get salted keys. Without a salt, it lets a new server find the others. */
  lanKey(datacenter: string, salt = ''): string {
    return this.#derive(`lan gossip ${datacenter}`, salt).toString('base64')
  }

  get wanKey(): string {
    return this.#derive('wan gossip').toString('base64')
  }

  /** The secret of a token, in the form of a UUID. */
  token(purpose: 'operator' | 'replication'): string {
    const hex = this.#derive(`${purpose} token`).toString('hex', 0, 16)
    return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  }

  /** Proves that a host key was enrolled under this name, after its row has been forgotten. */
  voucher(invitation: string, name: string, hostKey: string): string {
    return this.#derive('voucher', JSON.stringify([invitation, name, hostKey])).toString('base64url')
  }

  /** Shows in gossip that a server has this key. */
  serverProof(name: string, nodeId: string): string {
    return this.#derive('server proof', JSON.stringify([name, nodeId])).toString('base64url', 0, 9)
  }

  #derive(label: string, salt = ''): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#bytes, salt, `proconsul cluster key 1: ${label}`, keyBytes))
  }
}
