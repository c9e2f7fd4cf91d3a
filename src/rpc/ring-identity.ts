/** The identity of this agent for agents with the same gossip keys. */
import type { KeyObject } from 'node:crypto'
import type { SecureContext } from 'node:tls'
import { Listeners } from '../base/listeners.ts'
import { newKeyPair } from '../net/tls/keys.ts'
import { createTlsContext } from '../net/tls/sockets.ts'
import { agentName, type PoolName } from './agent-name.ts'
import { deriveAuthority, issueFrom, type DerivedAuthority } from './derived-authority.ts'

/** The keys of a gossip pool. */
export interface KeyRing {
  /** The primary key comes first. */
  readonly keys: readonly KeyObject[]
  /** The returned function removes the listener. */
  onChange(run: () => void): () => void
}

const issuerOf = ({ name }: DerivedAuthority): string => `CN=${name}`

export class RingIdentity {
  readonly pool: PoolName
  readonly #ring: KeyRing
  readonly #nodeId: string
  /**
   * The key pair stays the same when the gossip key changes. A new connection can therefore prove the
   * identity of the agent on older ones, which can then stay open.
   */
  readonly #own = newKeyPair('ed25519')
  readonly #listeners = new Listeners()
  #authorities = new Map<KeyObject, DerivedAuthority>()
  #context: SecureContext | undefined

  constructor(ring: KeyRing, pool: PoolName, nodeId: string) {
    this.pool = pool
    this.#ring = ring
    this.#nodeId = nodeId
    this.#read()
    ring.onChange(() => {
      this.#read()
      this.#listeners.notify()
    })
  }

  /** Issuer of our certificate, as Node.js formats it. */
  get issuer(): string {
    const [first] = this.#authorities.values()
    return issuerOf(first as DerivedAuthority)
  }

  /** Uses our certificate for the primary key, and trusts those for all keys. */
  get context(): SecureContext {
    return this.#context as SecureContext
  }

  /** `issuer` has the format of Node.js. */
  trusts(issuer: string): boolean {
    return [...this.#authorities.values()].some((authority) => issuerOf(authority) === issuer)
  }

  /** `run` is called when this identity has changed. */
  onChange(run: () => void): () => void {
    return this.#listeners.add(run)
  }

  #read(): void {
    const { keys } = this.#ring
    const known = this.#authorities
    this.#authorities = new Map(keys.map((key) => [key, known.get(key) ?? deriveAuthority(key, this.pool)]))
    const all = [...this.#authorities.values()]
    const name = agentName(this.#nodeId, this.pool)
    this.#context = createTlsContext({
      minVersion: 'TLSv1.3',
      ca: all.map(({ certificate }) => certificate),
      cert: issueFrom(all[0] as DerivedAuthority, name, this.#own.publicKey),
      key: this.#own.privateKey.export({ type: 'pkcs8', format: 'pem' }),
    })
  }
}
