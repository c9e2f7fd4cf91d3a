/** Agents for `node:http` and `node:https` that connect to instances of services. */
import { Agent as HttpAgent, type AgentOptions, type ClientRequestArgs } from 'node:http'
import { Agent as HttpsAgent, type AgentOptions as HttpsAgentOptions, type RequestOptions } from 'node:https'
import type { Duplex } from 'node:stream'
import { Client } from '../client.ts'
import type { NamedService } from './named-service.ts'
import { noInstance, ServicePools } from './pools.ts'

type Done = (error: Error | null, stream: Duplex) => void
type Connect = (options: ClientRequestArgs) => Duplex | null | undefined

/** A host that has disappeared never responds, so the request goes to another instance. */
const connectMs = 10_000
/** Busy connections never close by themselves, so without this limit new instances would get no requests. */
const reuseMs = 10_000

interface Place {
  readonly pool: NamedService
  readonly host: string
  readonly untilMs: number
}

/**
 * Node.js fails a request with "socket hang up" if bytes wait on the connection that it gets, because they could be a forged response.
 * After a handshake, they are the session tickets of a fast server. There is no public API to disable the check.
 */
function expectingBytes(socket: Duplex): Duplex {
  const { _handle: handle } = socket as { _handle?: { hasPendingRead?: () => boolean } | null }
  if (!handle) return socket
  handle.hasPendingRead = () => false
  // The check protects later requests on a keep-alive connection.
  setImmediate(() => delete handle.hasPendingRead)
  return socket
}

/** Opens connections for an agent, and knows which instance each one leads to. */
class Connections {
  readonly #pools: ServicePools
  readonly #agent: HttpAgent
  readonly #connected: 'connect' | 'secureConnect'
  readonly #hosts = new WeakMap<Duplex, Place>()

  constructor(agent: HttpAgent, client: Client, connected: 'connect' | 'secureConnect') {
    this.#agent = agent
    this.#connected = connected
    this.#pools = new ServicePools(client, () => this.#closeUnused())
  }

  /** False if the host name is not a service name. */
  open(connect: Connect, options: ClientRequestArgs, done: Done): boolean {
    const pool = this.#pools.find(options.host ?? '')
    if (!pool) return false
    this.#connect(pool, connect, options).then(
      (socket) => done(null, this.#connected === 'secureConnect' ? expectingBytes(socket) : socket),
      (error: Error) => done(error, undefined as never),
    )
    return true
  }

  /** Tries each instance in turn. Nothing has been sent yet, so no request can be executed twice. */
  async #connect(pool: NamedService, connect: Connect, options: ClientRequestArgs): Promise<Duplex> {
    const tried = new Set<string>()
    let reason: unknown
    for (;;) {
      const instance = await pool.next(tried)
      if (!instance) throw noInstance(pool, tried, reason)
      const { address, port, host } = instance
      try {
        const socket = await this.#settled(connect({ ...options, host: address, port }))
        this.#hosts.set(socket, { pool, host, untilMs: performance.now() + reuseMs })
        return socket
      } catch (error) {
        reason = error
        tried.add(host)
        pool.rest(host)
      }
    }
  }

  #settled(socket: Duplex | null | undefined): Promise<Duplex> {
    return new Promise((resolve, reject) => {
      const reason = `no connection within ${connectMs / 1_000} s`
      const limit = setTimeout(() => socket?.destroy(new Error(reason)), connectMs)
      const fail = (error: Error): void => {
        clearTimeout(limit)
        reject(error)
      }
      socket?.once('error', fail)
      socket?.once(this.#connected, () => {
        clearTimeout(limit)
        socket.off('error', fail)
        resolve(socket)
      })
    })
  }

  /** Whether the instance at the other end still takes requests, and the connection is not too old. */
  isUseful(socket: Duplex): boolean {
    const place = this.#hosts.get(socket)
    return !place || (place.pool.has(place.host) && performance.now() < place.untilMs)
  }

  /** An instance that shuts down could close the connection just when the next request is sent. */
  #closeUnused(): void {
    for (const socket of Object.values(this.#agent.freeSockets).flatMap((all) => all ?? []))
      if (!this.isUseful(socket)) socket.destroy()
  }

  close(): void {
    this.#pools.close()
  }
}

/** Extends a Node.js HTTP agent so that it can connect to services. */
function withServices<One extends HttpAgent>(
  agent: One,
  client: Client,
  connected: 'connect' | 'secureConnect',
): One {
  const connect = agent.createConnection.bind(agent)
  const keep = agent.keepSocketAlive.bind(agent) as (socket: Duplex) => boolean
  const destroy = agent.destroy.bind(agent)
  const connections = new Connections(agent, client, connected)
  agent.createConnection = (options, done) =>
    connections.open(connect, options, done as Done) ? undefined : connect(options, done)
  agent.keepSocketAlive = (socket) => connections.isUseful(socket) && keep(socket)
  agent.destroy = () => {
    connections.close()
    destroy()
  }
  return agent
}

export type ServiceAgentOptions = AgentOptions & { readonly client?: Client | undefined }
export type SecureServiceAgentOptions = HttpsAgentOptions & { readonly client?: Client | undefined }

/** For `http://cart.service.consul/…`. Requests to other hosts are sent as usual. */
export function serviceAgent({ client = new Client(), ...options }: ServiceAgentOptions = {}): HttpAgent {
  return withServices(new HttpAgent({ keepAlive: true, ...options }), client, 'connect')
}

/** A caller that specifies a CA expects verification, regardless of `NODE_TLS_REJECT_UNAUTHORIZED`. */
class VerifyingAgent extends HttpsAgent {
  override createConnection(
    options: RequestOptions & Pick<HttpsAgentOptions, 'secureContext'>,
    done?: Done,
  ): Duplex | null | undefined {
    const verifying = (options.ca ?? options.secureContext) && {
      rejectUnauthorized: options.rejectUnauthorized !== false,
    }
    return super.createConnection({ ...options, ...verifying }, done)
  }
}

/** For `https://cart.service.consul/…`. The certificate must be for this name. */
export function secureServiceAgent({
  client = new Client(),
  ...options
}: SecureServiceAgentOptions = {}): HttpsAgent {
  return withServices(new VerifyingAgent({ keepAlive: true, ...options }), client, 'secureConnect')
}
