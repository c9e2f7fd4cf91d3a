/**
 * Tracks the connections that this agent opened with certificates derived from a gossip key. Agents never
 * change their key pair. When the gossip key changes, both ends therefore open a new connection to prove that
 * they have the new key, and keep the older ones.
 */
import { X509Certificate } from 'node:crypto'
import { parseAddress, type Address } from '../base/address.ts'
import { dial } from '../net/dial/connect.ts'
import { connectTls } from '../net/tls/sockets.ts'
import { fingerprintOf } from './agent-name.ts'
import type { OpenedCall } from './credentials.ts'
import type { RingIdentity } from './ring-identity.ts'

const proofTimeoutMs = 5_000

interface KeyedCall {
  /** `host:port` */
  readonly address: string
  /** The name in the server's certificate. */
  readonly name: string
  /** Fingerprint of the server's public key. */
  readonly server: string
  /** All CAs that have issued a certificate for this public key. */
  readonly issuers: Set<string>
  readonly end: (reason: string) => void
}

type Opened = Pick<KeyedCall, 'address' | 'name'> & OpenedCall

export class KeyedCalls {
  readonly #identity: RingIdentity
  readonly #open = new Set<KeyedCall>()
  #issuer: string

  constructor(identity: RingIdentity) {
    this.#identity = identity
    this.#issuer = identity.issuer
    identity.onChange(() => void this.#review())
  }

  /** The returned function must be called when the connection has ended. */
  follow({ certificate, ...call }: Opened): () => void {
    const keyed = { ...call, ...identify(new X509Certificate(certificate)) }
    this.#open.add(keyed)
    return () => this.#open.delete(keyed)
  }

  async #review(): Promise<void> {
    const { issuer } = this.#identity
    if (issuer === this.#issuer && !this.#distrusted().length) return
    this.#issuer = issuer
    const servers = new Map([...this.#open].map((call) => [`${call.address} ${call.name}`, call]))
    await Promise.all([...servers.values()].map((call) => this.#renewProof(call)))
    for (const call of this.#distrusted()) call.end('its gossip key was removed')
  }

  #distrusted(): KeyedCall[] {
    return [...this.#open].filter(
      ({ issuers }) => ![...issuers].some((issuer) => this.#identity.trusts(issuer)),
    )
  }

  async #renewProof({ address, name }: KeyedCall): Promise<void> {
    const shown = await exchangeCertificates(parseAddress(address, 0) as Address, name, this.#identity)
    if (!shown) return
    const { server, issuers } = identify(shown)
    for (const call of this.#open) {
      if (call.server === server) for (const issuer of issuers) call.issuers.add(issuer)
    }
  }
}

/** Resolves with the server's certificate, or undefined if we do not trust it. */
async function exchangeCertificates(
  { host, port }: Address,
  servername: string,
  { context }: RingIdentity,
): Promise<X509Certificate | undefined> {
  const transport = await dial({ host, port }, { signal: AbortSignal.timeout(proofTimeoutMs) }).catch(
    () => {},
  )
  if (!transport) return undefined
  return new Promise((resolve) => {
    const socket = connectTls({ socket: transport, servername, secureContext: context }).setTimeout(
      proofTimeoutMs,
    )
    socket.on('secureConnect', () => {
      resolve(socket.getPeerX509Certificate())
      socket.end()
    })
    socket.on('timeout', () => socket.destroy())
    socket.on('error', () => {})
    socket.on('close', () => resolve(undefined))
  })
}

function identify({ issuer, publicKey }: X509Certificate): Pick<KeyedCall, 'server' | 'issuers'> {
  return { server: fingerprintOf(publicKey), issuers: new Set([issuer]) }
}
