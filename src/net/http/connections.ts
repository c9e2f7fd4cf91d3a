/** Decides how a request reaches its server: directly or through a proxy, on a new or a reused connection. */
import type { Agent, AgentOptions, OutgoingHttpHeaders, RequestOptions } from 'node:http'
import type { ConnectionOptions } from 'node:tls'
import type { Lookup } from '../dial/lookup.ts'
import { isSocks, type Proxy, proxyOf } from '../proxy.ts'
import type { Trust } from '../trust.ts'
import { processLocal } from '../../base/process-local.ts'
import { createAgent, type DialSettings } from './agents.ts'
import { endpointOf, loginOf, toProxyOptions } from './endpoints.ts'

export type ClientTls = Trust &
  Pick<
    ConnectionOptions,
    'cert' | 'key' | 'servername' | 'rejectUnauthorized' | 'secureContext' | 'checkServerIdentity'
  >

export interface ConnectionSettings {
  /** For `https://…`. A function gets the host of each request and redirect. Default: the system's CAs. */
  readonly tls?: ClientTls | ((host: string) => ClientTls) | undefined
  /** Keeps connections for later requests, until `close`. */
  readonly keepAlive?: boolean
  /** The proxy environment variables. Defaults to the process's environment. With `{}`, every connection is direct. */
  readonly environment?: Readonly<Record<string, string | undefined>>
  /** Overrides the proxy environment variables for every host. */
  readonly proxy?: Proxy | undefined
  /** A Unix socket or named pipe to connect to instead of the URL's host. */
  readonly socketPath?: string | undefined
  /** The interface for link-local IPv6 addresses, which a `URL` cannot hold. */
  readonly zone?: string | undefined
  /** Called before each request and redirect. May throw to refuse the host. */
  readonly lookupFor?: (host: string) => Lookup
}

/** One request on the wire. A redirect leads to another. */
export interface Hop {
  readonly url: URL
  readonly method: string
  /** Includes the query string. */
  readonly path: string
  /** Lower-case names. */
  readonly headers: OutgoingHttpHeaders
}

/** The same keep-alive settings as in Go. */
const keepAliveOptions: AgentOptions = { keepAlive: true, keepAliveMsecs: 15_000, timeout: 90_000 }

/** HTTP agents without keep-alive, which all clients can share. */
const sharedAgents = processLocal(() => new Map<string, Agent>())

export class Connections {
  readonly #settings: ConnectionSettings
  readonly #agents: Map<string, Agent>

  constructor(settings: ConnectionSettings) {
    this.#settings = settings
    this.#agents = settings.keepAlive ? new Map() : sharedAgents
  }

  /** Throws if the variable that names the proxy is invalid. */
  proxyFor(url: URL): Proxy | undefined {
    const { socketPath, proxy, environment = process.env } = this.#settings
    return socketPath === undefined ? (proxy ?? proxyOf(url, environment)) : undefined
  }

  /** Returns the `node:http` request options for this hop. */
  async optionsFor(hop: Hop, proxy: Proxy | undefined): Promise<RequestOptions & DialSettings> {
    const { tls, socketPath, zone, lookupFor } = this.#settings
    const { url, method, path, headers } = hop
    const target = endpointOf(url)
    const common = { method, auth: loginOf(url), dialLookup: lookupFor?.(target.host) }
    const isSecure = url.protocol === 'https:'
    if (isSecure || !proxy || isSocks(proxy)) {
      const agent = await this.#agent(url.protocol, proxy)
      const own = isSecure && (typeof tls === 'function' ? tls(target.host) : tls)
      const host = zone && target.host.includes(':') ? `${target.host}%${zone}` : target.host
      return { ...own, ...common, ...target, host, socketPath, path, headers, agent }
    }
    // A proxy takes the host from the request line, so a `Host` header must be applied there.
    const host = typeof headers.host === 'string' ? headers.host : url.host
    const toProxy = toProxyOptions(proxy, `http://${host}${path}`, { ...headers, host })
    return { ...common, ...toProxy, agent: await this.#agent(new URL(proxy.url).protocol) }
  }

  close(): void {
    if (this.#agents === sharedAgents) return
    for (const agent of this.#agents.values()) agent.destroy()
    this.#agents.clear()
  }

  async #agent(protocol: string, tunnel?: Proxy): Promise<Agent> {
    const key = `${protocol} ${tunnel?.url ?? ''}`
    const known = this.#agents.get(key)
    if (known) return known
    const created = await createAgent(protocol, this.#settings.keepAlive ? keepAliveOptions : {}, tunnel)
    const agent = this.#agents.get(key) ?? created
    this.#agents.set(key, agent)
    return agent
  }
}
