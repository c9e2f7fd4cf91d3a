import { setImmediate as nextTurn } from 'node:timers/promises'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import { type ApiReply, type ApiRequest } from '../../ports/request.ts'
import type { OutgoingCredentials } from '../../rpc/credentials.ts'
import { Backoff } from './backoff.ts'
import { LinkConnection, type OwnCluster, type Target } from './connection.ts'
import { linkLimits, type LinkLimits } from './limits.ts'
import { LinkLost } from './link-lost.ts'

interface AgentLinkParts {
  readonly log: Logger
  /** The datacenter of this agent. */
  readonly datacenter: string
  readonly credentials: OutgoingCredentials
  /** On a client agent, whose links lead only to its own cluster. */
  readonly own?: OwnCluster | undefined
  /** Servers record it with the requests that they deny. */
  readonly nodeName?: string
}

/** Sends API requests to other agents, over one stream per agent that the first request opens. */
export class AgentLink {
  readonly #log: Logger
  readonly #datacenter: string
  readonly #credentials: OutgoingCredentials
  readonly #own: OwnCluster | undefined
  readonly #nodeName: string | undefined
  readonly #limits: LinkLimits
  /** The connections that accept new requests. */
  readonly #connections = new Map<string, LinkConnection>()
  /** The connections that get no new requests: they finish their pending ones, or are still on trial. */
  readonly #retired = new Set<LinkConnection>()
  readonly #backoff = new Backoff()
  readonly #timer: NodeJS.Timeout
  #onLost = (_address: string): void => {}
  #closed = false
  #lastConnectionId = 0

  constructor(
    { log, datacenter, credentials, own, nodeName }: AgentLinkParts,
    limits: LinkLimits = linkLimits,
  ) {
    this.#log = log
    this.#datacenter = datacenter
    this.#credentials = credentials
    this.#own = own
    this.#nodeName = nodeName
    this.#limits = limits
    this.#timer = setInterval(() => this.#closeUnused(), limits.unusedMs).unref()
  }

  /**
   * Returns the reply of the server at `host:port`, provided that it belongs to `datacenter`. Rejects with
   * `LinkLost` if the stream broke, which indicates whether the request can go to another server, or with
   * `agent.stopping` after `close`.
   */
  request(address: string, request: ApiRequest, datacenter = this.#datacenter): Promise<ApiReply> {
    if (this.#closed) return Promise.reject(failure('agent.stopping'))
    const connection = this.#connectionTo({ address, datacenter })
    if (connection) return connection.request(request)
    // Rejects in a later turn, so that a caller that retries in a loop does not starve timers.
    return nextTurn().then(() => Promise.reject(new LinkLost(address, { unsent: true })))
  }

  /**
   * True if a request can be sent to this address without waiting for a connection. Otherwise one is opened.
   */
  isReady(address: string): boolean {
    if (this.#closed) return false
    return this.#connectionTo({ address, datacenter: this.#datacenter })?.isOpen ?? false
  }

  /** True if the last attempt to connect reached the host, but nothing listened there. */
  wasRefused(address: string): boolean {
    return this.#backoff.wasRefused(keyOf({ address, datacenter: this.#datacenter }))
  }

  /** A counter that changes whenever anything arrives from this server. */
  arrivalsFrom(address: string): number {
    return this.#current(address)?.arrivals ?? 0
  }

  /** Identifies the connection that new requests to this server use. Undefined if there is none. */
  connectionId(address: string): number | undefined {
    return this.#current(address)?.id
  }

  /**
   * Replaces the connection if the server has asked for that. The old one stays until the new one is open, so
   * a wrong certificate on the servers does not cut off the agents that are connected. A failure counts as
   * the loss of that server, so that the agent prefers one that accepts new connections.
   */
  async reconnectIfAsked(address: string): Promise<void> {
    const old = this.#current(address)
    if (!old?.isOutdated) return
    const fresh = this.#open(old.target)
    this.#retired.add(fresh)
    const isOpen = await fresh.opening
    // Either may have ended meanwhile, or this agent may have got a new certificate itself.
    if (!isOpen || !this.#retired.has(fresh) || this.#current(address) !== old) return
    this.#retired.delete(fresh)
    this.#retired.add(old)
    this.#connections.set(keyOf(old.target), fresh)
  }

  #current(address: string): LinkConnection | undefined {
    return this.#connections.get(keyOf({ address, datacenter: this.#datacenter }))
  }

  /** Calls `run` when a stream ended that we did not close, or that failed to open. */
  onLost(run: (address: string) => void): void {
    this.#onLost = run
  }

  /** For new certificates, or a first cluster: new requests use new connections, and pending ones are not interrupted. */
  renew(): void {
    for (const connection of this.#connections.values()) this.#retired.add(connection)
    this.#connections.clear()
    // Servers that rejected the old certificate may accept the new one.
    this.#backoff.clear()
  }

  /** Resets the streams to a server that no longer responds. Its pending requests reject with `LinkLost`. */
  hangUp(address: string, datacenter: string): void {
    const key = keyOf({ address, datacenter })
    for (const connection of this.#all()) {
      if (keyOf(connection.target) !== key) continue
      connection.reset()
      this.#end(connection, 'it no longer responds')
    }
  }

  /** For an agent that has moved to another cluster. Blocking queries would stay with the former servers. */
  hangUpAll(): void {
    for (const { target } of this.#all()) this.hangUp(target.address, target.datacenter)
    this.#backoff.clear()
  }

  /** Pending requests reject with `LinkLost`. */
  close(): void {
    this.#closed = true
    clearInterval(this.#timer)
    for (const connection of this.#all()) connection.close()
    this.#connections.clear()
    this.#retired.clear()
  }

  #all(): LinkConnection[] {
    return [...this.#connections.values(), ...this.#retired]
  }

  /** Undefined during the pause after repeated failures to connect. */
  #connectionTo(target: Target): LinkConnection | undefined {
    const key = keyOf(target)
    return this.#connections.get(key) ?? (this.#backoff.isDue(key) ? this.#connect(target) : undefined)
  }

  #connect(target: Target): LinkConnection {
    const connection = this.#open(target)
    this.#connections.set(keyOf(target), connection)
    return connection
  }

  #open(target: Target): LinkConnection {
    const connection: LinkConnection = new LinkConnection(target, {
      id: ++this.#lastConnectionId,
      credentials: this.#credentials,
      limits: this.#limits,
      own: this.#own,
      nodeName: this.#nodeName,
      onEnd: (reason) => {
        // Only a stream that never opened is a failure to connect. A retired one used the old certificate, so
        // its failure must not delay a connection with the new one.
        if (connection.isOpen) this.#backoff.succeeded(keyOf(target))
        else if (!this.#retired.has(connection))
          this.#backoff.failed(keyOf(target), { isRefused: reason.includes('ECONNREFUSED') })
        this.#forget(connection, reason)
        this.#onLost(target.address)
      },
    })
    return connection
  }

  /** Each connection costs a server about 50 KB. */
  #closeUnused(): void {
    for (const connection of this.#all()) {
      if (connection.endIdlePeriod()) this.#end(connection, 'it was idle')
    }
  }

  #end(connection: LinkConnection, reason: string): void {
    this.#forget(connection, reason)
    connection.close()
  }

  #forget(connection: LinkConnection, reason: string): void {
    const { target } = connection
    // The key of a retired connection may already belong to its successor, which must stay.
    if (!this.#retired.delete(connection)) this.#connections.delete(keyOf(target))
    this.#log.debug('connection to a server ended', { address: target.address, reason })
  }
}

const keyOf = ({ address, datacenter }: Target): string => `${address} ${datacenter}`
