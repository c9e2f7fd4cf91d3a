/** What this agent presents to other agents, and what it requires from them. */
import { X509Certificate } from 'node:crypto'
import {
  checkServerIdentity,
  type PeerCertificate,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls'
import type { ChannelCredentials, ChannelOptions } from '@grpc/grpc-js'
import type { TlsSettings, TlsSource } from '../ports/tls.ts'
import { Listeners } from '../base/listeners.ts'
import { silentLogger, type Logger } from '../base/logger.ts'
import { plainChannel, secureChannel, type IdentityCheck } from '../net/tls/grpc.ts'
import { createTlsContext } from '../net/tls/sockets.ts'
import { agentName, checkServer, serverName, type PoolName } from './agent-name.ts'
import { acceptedModes, chooseSecurityMode, type SecurityMode } from './security-mode.ts'
import { FailedHandshakes } from './failed-handshakes.ts'
import { KeyedCalls } from './keyed-calls.ts'
import type { RingIdentity } from './ring-identity.ts'
import { contextOptions } from './tls-options.ts'

export interface CallTarget {
  /** `host:port` */
  readonly address: string
  readonly datacenter: string
  /** The node ID of the server, if the caller knows it. Otherwise gossip determines the server with this address. */
  readonly id?: string
}

export interface ChannelSecurity {
  readonly channel: ChannelCredentials
  readonly options: ChannelOptions
  /** Call this when the connection is open. The returned function must be called when it has ended. */
  readonly follow?: (opened: OpenedCall) => () => void
  /** Call this with the reason if the connection does not open. */
  readonly onFailure?: (reason: string) => void
}

export interface OpenedCall {
  /** The server's certificate in DER. */
  readonly certificate: Buffer
  readonly end: (reason: string) => void
}

/** For outgoing connections. */
export interface OutgoingCredentials {
  to(target: CallTarget): ChannelSecurity
}

/** For connections between servers. */
export interface PeerCredentials extends OutgoingCredentials {
  /** Whether a caller may send and receive the Raft log. Its certificate is undefined if none is required. */
  mayReplicate(certificate: PeerCertificate | undefined): boolean
}

const unprotected: ChannelSecurity = { channel: plainChannel(), options: {} }

/** Neither encrypts nor authenticates. */
export const plainText: PeerCredentials = { to: () => unprotected, mayReplicate: () => true }

/** What gossip knows about the other agents. */
export interface KnownAgents {
  serverAt(target: CallTarget): { readonly id: string; readonly accepts: readonly SecurityMode[] } | undefined
}

/** In a cluster that a key secures, this decides who may use the server port. */
export interface GuestList {
  readonly changes: Listeners
  /**
   * The returned function tells why a connection must be closed, also after each change. `isVerified`: the certificate's
   * chain leads to a trusted CA.
   */
  checkOf(certificate: X509Certificate, isVerified: boolean): () => string | undefined
  admitNewcomer(socket: TLSSocket): void
}

export interface CredentialParts {
  readonly datacenter: string
  /** The domain in the certificates of servers: `server.DATACENTER.DOMAIN`. */
  readonly domain: string
  readonly tls: TlsSource
  /** The identity for each gossip pool that has keys. */
  readonly identities: Readonly<Record<PoolName, RingIdentity | undefined>>
  /** Whether gossip is encrypted in each direction. Both can differ while a cluster enables encryption. */
  readonly encrypts: { readonly incoming: boolean; readonly outgoing: boolean }
  /** Whether a server issues this agent's certificate (`auto_encrypt.tls`). */
  readonly isIssued?: boolean
  readonly guests?: GuestList | undefined
  /** Logs failed handshakes with servers. */
  readonly log?: Logger
}

export class Credentials implements PeerCredentials {
  readonly #parts: CredentialParts
  #known: KnownAgents | undefined
  #configured: SecureContext | undefined
  #incoming: SecureContext | undefined
  #clientAuthority: string | undefined
  readonly #listeners = new Listeners()
  readonly #certificateListeners = new Listeners()
  readonly #refusals = new Listeners()
  readonly #failures: FailedHandshakes
  readonly #calls: Readonly<Record<PoolName, KeyedCalls | undefined>>

  constructor(parts: CredentialParts) {
    this.#parts = parts
    const { tls, identities, log = silentLogger } = parts
    this.#failures = new FailedHandshakes(log)
    this.#readCertificates()
    tls.onChange(() => {
      this.#readCertificates()
      this.#listeners.notify()
    })
    for (const identity of Object.values(identities)) identity?.onChange(() => this.#listeners.notify())
    const { lan, wan } = identities
    this.#calls = { lan: lan && new KeyedCalls(lan), wan: wan && new KeyedCalls(wan) }
  }

  /** Before this call no agents are known. */
  follow(known: KnownAgents): void {
    this.#known = known
  }

  /** `run` is called when keys or certificates have changed. */
  onChange(run: () => void): () => void {
    return this.#listeners.add(run)
  }

  /** `run` is called when `incomingOptions` have changed, on which gossip keys have no effect. */
  onNewCertificates(run: () => void): () => void {
    return this.#certificateListeners.add(run)
  }

  /**
   * `run` is called when a trusted server has closed a connection before it could be used, as it does when it rejects a
   * certificate.
   */
  onRefused(run: () => void): () => void {
    return this.#refusals.add(run)
  }

  /** The configured certificates and rules. */
  get settings(): TlsSettings | undefined {
    return this.#parts.tls.current
  }

  get guests(): GuestList | undefined {
    return this.#parts.guests
  }

  /** What this agent announces that it accepts. If empty, only plain text. */
  get accepts(): readonly SecurityMode[] {
    return acceptedModes({ hasKey: this.#callsWithKey('lan'), certificates: this.settings })
  }

  to(target: CallTarget): ChannelSecurity {
    const { datacenter, domain, identities } = this.#parts
    const pool = target.datacenter === datacenter ? 'lan' : 'wan'
    const known = this.#known?.serverAt(target)
    const own = { hasKey: this.#callsWithKey(pool), certificates: this.settings }
    const mode = chooseSecurityMode(own, known?.accepts)
    if (mode === 'plain text') return unprotected
    if (mode === 'key') {
      const { context } = identities[pool] as RingIdentity
      const name = agentName(target.id ?? known?.id ?? 'unknown', pool)
      const { address } = target
      return {
        ...this.#secured(target, { context, name, check: checkServerIdentity }),
        follow: (opened) => (this.#calls[pool] as KeyedCalls).follow({ ...opened, address, name }),
      }
    }
    const name = serverName(target.datacenter, domain)
    const check: IdentityCheck = (_, certificate) => this.#checkServer(target.datacenter, certificate)
    const context = this.#configured as SecureContext
    const { guests } = this
    return {
      ...this.#secured(target, { context, name, check }),
      ...(guests && { follow: (opened) => this.#whileTrusted(guests, opened, context) }),
    }
  }

  /** A leader would otherwise send the secrets of a new cluster key to whoever has answered it with the old one. */
  #whileTrusted(guests: GuestList, { certificate, end }: OpenedCall, context: SecureContext): () => void {
    const check = guests.checkOf(new X509Certificate(certificate), true)
    if (context !== this.#configured) end('the cluster key changed during the handshake')
    return this.onChange(() => {
      const reason = check()
      if (reason) end(reason)
    })
  }

  /** For a client without a certificate, which can only request one. */
  readonly asNewcomer: OutgoingCredentials = {
    to: (target) => {
      const { datacenter } = target
      const check: IdentityCheck = (_, certificate) => this.#checkServer(datacenter, certificate)
      // Never without TLS: what such a client sends is secret.
      const context = this.#configured ?? createTlsContext({ ca: [] })
      return this.#secured(target, { context, name: `${newcomer}${datacenter}`, check })
    },
  }

  /** Also accepts clients with certificates of this CA. It issues none to servers. */
  trustClients(authority: string): void {
    this.#clientAuthority = authority
    this.#readCertificates()
    this.#listeners.notify()
  }

  identityOf(pool: PoolName): RingIdentity | undefined {
    return this.#parts.identities[pool]
  }

  /** The configured certificates, for incoming connections. */
  get incoming(): SecureContext | undefined {
    return this.#incoming
  }

  /** Like `incoming`, for callers that do not request a server name. */
  get incomingOptions(): SecureContextOptions | undefined {
    const { settings } = this
    if (!settings) return undefined
    const more = this.#clientAuthority === undefined ? [] : [this.#clientAuthority]
    // Always set: the system CAs would admit anyone with a public certificate.
    return { ...contextOptions(settings), ca: [...settings.authorities, ...more] }
  }

  /** Whether callers need one of our gossip keys or a certificate. Gossip members cannot influence this. */
  isClosed(): boolean {
    const { identities, encrypts } = this.#parts
    return this.settings?.verifyIncoming === true || (identities.lan !== undefined && encrypts.incoming)
  }

  mayReplicate(certificate: PeerCertificate | undefined): boolean {
    const { datacenter, identities } = this.#parts
    if (!certificate) return this.guests === undefined
    if (certificate.ext_key_usage?.includes(forServers) === false) return false
    const issuer = `CN=${String(certificate.issuer?.CN)}`
    if (identities.wan?.trusts(issuer)) return false
    if (identities.lan?.trusts(issuer)) return true
    return this.#checkServer(datacenter, certificate) === undefined
  }

  #checkServer(datacenter: string, certificate: PeerCertificate): Error | undefined {
    const name = this.settings?.verifyServerHostname ? serverName(datacenter, this.#parts.domain) : undefined
    return checkServer(name, certificate)
  }

  #secured({ address }: CallTarget, { context, name, check }: Handshake): ChannelSecurity {
    let wasAccepted = false
    // Servers are expected to reject an agent without its certificate, and the request for one logs its own failures.
    const awaitsCertificate = this.#parts.isIssued && this.settings?.certificate === undefined
    const checkIdentity: IdentityCheck = (host, certificate) => {
      const error = check(host, certificate)
      wasAccepted = error === undefined
      return error
    }
    return {
      channel: secureChannel(context, checkIdentity),
      options: { 'grpc.ssl_target_name_override': name },
      onFailure: (reason) => {
        if (!(wasAccepted && awaitsCertificate)) this.#failures.add(address, reason, { wasAccepted })
        if (wasAccepted) this.#refusals.notify()
      },
    }
  }

  #callsWithKey(pool: PoolName): boolean {
    return this.#parts.identities[pool] !== undefined && this.#parts.encrypts.outgoing
  }

  #readCertificates(): void {
    const { settings, incomingOptions } = this
    this.#configured = settings && createTlsContext(contextOptions(settings))
    this.#incoming = incomingOptions && createTlsContext(incomingOptions)
    this.#certificateListeners.notify()
  }
}

/** Clients that request a certificate use a server name with this prefix. */
export const newcomer = 'newcomer.'

/** The purpose in certificates of servers. */
const forServers = '1.3.6.1.5.5.7.3.1'

interface Handshake {
  readonly context: SecureContext
  /** The server name to request, because agents connect by address. */
  readonly name: string
  readonly check: IdentityCheck
}
