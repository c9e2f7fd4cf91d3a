/** Keeps a service registered until it is closed. */
import cluster from 'node:cluster'
import type { Client } from '../client.ts'
import type { Metadata, NamedPort, ServiceRegistration } from '../records/catalog.ts'
import { ApiError } from '../transport/errors.ts'
import { chosenNamespace } from '../transport/namespace.ts'
import { backoff, pause } from '../transport/pause.ts'
import { locate, type ResponseOf } from '../transport/request.ts'
import { ownAddress } from './address.ts'
import { checkOf, intervalMs, type CheckOption } from './check.ts'
import { closeServer, listeningAddress, sendClientsAway, watchUnused, type ServerLike } from './drain.ts'
import { onStop } from './signals.ts'
import { Workers } from './workers.ts'

export interface ServiceOptions {
  readonly name: string
  /** Defaults to the client's setting. */
  readonly namespace?: string | undefined
  /** The port that the service listens on. Not needed with `server`. */
  readonly port?: number | undefined
  /** Named ports. `port`, or the port of `server`, is the default port. It is named `default` unless it is listed here. */
  readonly ports?: Readonly<Record<string, number>> | undefined
  /** The server itself: its real port is registered, and it is closed when the registration ends. */
  readonly server?: ServerLike | undefined
  readonly tags?: readonly string[] | undefined
  readonly meta?: Metadata | undefined
  /** Default: connecting to the port, every 10 s. */
  readonly check?: CheckOption | undefined
  /** Default: the address at which other hosts reach this one. */
  readonly address?: string | undefined
  /** Default: the name with the address and the port. */
  readonly id?: string | undefined
  /** The share of requests, compared with other instances. Default: 1. */
  readonly weight?: number | undefined
  /** When the agent removes the service, if this process exited without doing so. Default: `10m` after the check failed. */
  readonly removeAfter?: string | undefined
  /** How long clients have to notice that the service is going away, before it refuses connections. Default: 2 s. */
  readonly drainMs?: number | undefined
  /** Whether closing the registration also closes the server. Default: yes. */
  readonly closesServer?: boolean | undefined
  /** How long requests may take to finish after that. Default: 30 s. */
  readonly finishMs?: number | undefined
  /** Whether SIGTERM and SIGINT end the registration. Default: with `server`. */
  readonly signals?: boolean | undefined
}

/** How long a stopping service waits for its agent, which may be gone. */
const requestTimeoutMs = 5_000
/** How long busy connections get to move to another worker. PM2 kills a worker after 1.6 s. */
const handOverMsMax = 500
/** How long a new worker looks for the drain of the one that it replaces. */
const takeOverMs = 60_000
const leaving = 'the service is shutting down'

export class Registration {
  readonly id: string
  readonly name: string
  readonly address: string
  readonly port: number
  readonly #client: Client
  readonly #options: ServiceOptions
  readonly #service: ServiceRegistration
  readonly #end = new AbortController()
  #kept: Promise<void> | undefined
  #takenOver: Promise<void> | undefined
  #retired: Promise<void> | undefined
  #closed: Promise<void> | undefined
  /** The agent updates the catalog with the token that the service was registered with. */
  #registeredWith: string | undefined
  #forget = (): void => {}
  readonly #endUnused: () => void
  readonly #workers: Workers
  /** Other workers keep serving the instance. */
  #isHandedOver = false

  static async create(client: Client, options: ServiceOptions): Promise<Registration> {
    const { name, server } = options
    if (!name) throw new TypeError('a service needs a name')
    const listens = server && (await listeningAddress(server))
    const port = options.port || listens?.port
    if (port === undefined)
      throw new TypeError(`the service ${name} needs a port, or the server that listens on it`)
    const namespace = chosenNamespace(client.http.namespace)
    // Before any request, because a process manager stops the old worker as soon as the new one listens.
    const workers = new Workers([
      client.http.target.address,
      options.id ?? [name, options.address ?? listens?.address],
      port,
      // Without one, the identity stays that of workers with an earlier version of this package.
      ...(namespace ? [namespace] : []),
    ])
    await workers.join()
    let registration: Registration
    try {
      const address = options.address ?? (await ownAddress(client, listens?.address))
      registration = new Registration(client, { options, address, port }, workers)
      await registration.#register()
    } catch (error) {
      workers.leave()
      throw error
    }
    registration.#kept = registration.#keep()
    if (cluster.isWorker) registration.#takenOver = registration.#takeOver()
    void registration.#keepReporting()
    if (options.signals ?? server !== undefined) registration.#forget = onStop(() => registration.close())
    return registration
  }

  private constructor(
    client: Client,
    {
      options,
      address,
      port,
    }: { readonly options: ServiceOptions; readonly address: string; readonly port: number },
    workers: Workers,
  ) {
    this.#workers = workers
    this.#client = client
    this.#options = options
    this.#endUnused = options.server ? watchUnused(options.server) : () => {}
    this.name = options.name
    this.address = address
    this.port = port
    this.id = options.id ?? [options.name, address, port].filter((part) => part !== '').join('-')
    this.#service = serviceOf(client, options, this)
  }

  /** Drains the service: clients stop connecting to it, the server finishes its requests and closes, and the service is deregistered. */
  close(): Promise<void> {
    return (this.#closed ??= this.#close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    const { server, closesServer = true, finishMs = 30_000 } = this.#options
    if (server) await this.retire()
    const closed = server && closesServer ? closeServer(server, finishMs, this.#endUnused) : undefined
    // Any earlier, gRPC's health service would fail the check that the workers share.
    if (closed && this.#isHandedOver) server?.sendClientsAway?.()
    await closed
    this.#end.abort()
    // The background loop may be re-registering the service.
    await this.#kept
    if (!this.#isHandedOver && !(await this.#workers.othersRemain())) await this.#deregister()
    this.#forget()
  }

  async #deregister(): Promise<void> {
    try {
      await this.#client.agent.deregisterService(this.id, { signal: AbortSignal.timeout(requestTimeoutMs) })
    } catch (error) {
      // Workers that stop together may each be the last.
      if (!(error instanceof ApiError && error.status === 404)) this.#client.problem(error)
    }
  }

  /** The first step of `close`: clients learn that they should use other instances, and get time to do so. */
  retire(): Promise<void> {
    return (this.#retired ??= this.#retire())
  }

  async #retire(): Promise<void> {
    const { server, drainMs = 2_000 } = this.#options
    this.#end.abort()
    // A request that is still under way would end the drain that begins here.
    await this.#takenOver
    this.#isHandedOver = await this.#workers.othersRemain()
    if (this.#isHandedOver) {
      if (server && !server.sendClientsAway) sendClientsAway(server)
      return pause(Math.min(drainMs, handOverMsMax))
    }
    if (server) sendClientsAway(server)
    const { agent } = this.#client
    const options = { reason: leaving, signal: AbortSignal.timeout(requestTimeoutMs) }
    await agent.setServiceMaintenance(this.id, true, options).catch(this.#client.problem)
    // A worker that has started meanwhile may have looked for this mark too early.
    if (await this.#workers.othersRemain())
      await this.#endDrain(AbortSignal.timeout(requestTimeoutMs)).catch(this.#client.problem)
    await pause(drainMs)
  }

  /**
   * An old worker cannot see this one if a reload has changed the agent's address, or the version of Node.js or of this package. It then
   * drains the instance that both serve, and PM2 kills it before it deregisters. Nobody else would end that maintenance.
   */
  async #takeOver(): Promise<void> {
    const { signal } = this.#end
    const { agent, http } = this.#client
    const id = `_service_maintenance:${this.id}`
    const request = {
      ...locate('GET /v1/agent/checks', { query: { filter: `CheckID == ${JSON.stringify(id)}` } }),
      // A second lasting connection per worker would halve the number of workers that the agent's limit admits.
      headers: { Connection: 'close' },
      unref: true,
      signal,
    } as const
    const endMs = performance.now() + takeOverMs
    while (!signal.aborted && performance.now() < endMs) {
      try {
        await pause(1_000, signal, true)
        const checks = JSON.parse(
          (await http.request(request)).body.toString(),
        ) as ResponseOf<'GET /v1/agent/checks'>
        if (checks[id]?.Notes === leaving)
          await agent.setServiceMaintenance(this.id, false, { signal: AbortSignal.timeout(requestTimeoutMs) })
      } catch {
        // `#keep` reports an agent that fails.
      }
    }
  }

  /** Leaves an operator's maintenance alone. */
  async #endDrain(signal: AbortSignal): Promise<void> {
    const { agent } = this.#client
    const mark = (await agent.checks({ signal }))[`_service_maintenance:${this.id}`]
    if (mark?.Notes === leaving) await agent.setServiceMaintenance(this.id, false, { signal })
  }

  async #register(): Promise<void> {
    const { agent } = this.#client
    const token = this.#client.http.token()
    await agent.registerService(this.#service, { replaceChecks: true })
    this.#registeredWith = token
    // An earlier process with the same ID may have exited before it could deregister.
    await this.#endDrain(this.#end.signal)
    await this.#reportHealth({ unref: false })
  }

  /** Registers again when the agent has lost the service, and within a minute after the token was replaced. */
  async #keep(): Promise<void> {
    const { signal } = this.#end
    let hash: string | undefined
    for (let failures = 0; !signal.aborted;) {
      try {
        const reply = await this.#client.http.request({
          ...locate('GET /v1/agent/service/{id}', { path: { id: this.id }, query: { hash, wait: '1m' } }),
          waitMs: 60_000,
          retryMs: 0,
          accept: [404],
          unref: true,
          signal,
        })
        const seen = reply.headers['x-consul-contenthash']
        hash = typeof seen === 'string' ? seen : undefined
        if (reply.status === 404 || this.#client.http.token() !== this.#registeredWith) await this.#register()
        if (hash === undefined) await pause(1_000, signal, true)
        failures = 0
      } catch (error) {
        if (signal.aborted) return
        hash = undefined
        if (failures > 0) this.#client.problem(error)
        await pause(backoff(failures++), signal, true).catch(() => {})
      }
    }
  }

  async #keepReporting(): Promise<void> {
    const { signal } = this.#end
    while (typeof this.#options.check === 'function' && !signal.aborted) {
      await pause(intervalMs, signal, true).catch(() => {})
      await this.#reportHealth({ unref: true })
    }
  }

  /** Runs the caller's check, if it is a function. */
  async #reportHealth({ unref }: { readonly unref: boolean }): Promise<void> {
    const { check } = this.#options
    if (typeof check !== 'function' || this.#end.signal.aborted) return
    const { agent } = this.#client
    const id = `service:${this.id}`
    const options = { signal: this.#end.signal, unref }
    const failure = await reasonOf(check)
    try {
      if (failure === undefined) await agent.passCheck(id, options)
      else await agent.updateCheck(id, { Status: 'critical', Output: failure }, options)
    } catch (error) {
      // An agent that restarted without its data will get the check, and this report, shortly.
      const isGone = error instanceof ApiError && error.status === 404
      if (!this.#end.signal.aborted && !isGone) this.#client.problem(error)
    }
  }
}

async function reasonOf(check: () => unknown): Promise<string | undefined> {
  const limit = new AbortController()
  const tooLate = pause(intervalMs, limit.signal, true).then(() => {
    throw new Error(`no result after ${intervalMs / 1_000} s`)
  })
  try {
    await Promise.race([check(), tooLate])
    return undefined
  } catch (error) {
    return String((error as Error | undefined)?.message ?? error)
  } finally {
    limit.abort()
    tooLate.catch(() => {})
  }
}

function serviceOf(
  client: Client,
  { name, server, ports, tags = [], meta = {}, weight, check = 'tcp', removeAfter = '10m' }: ServiceOptions,
  { id, address, port }: Pick<Registration, 'id' | 'address' | 'port'>,
): ServiceRegistration {
  const host = address === '' ? '127.0.0.1' : address.includes(':') ? `[${address}]` : address
  const isSecure = server !== undefined && 'setSecureContext' in server
  const checked = { host: `${host}:${port}`, removeAfter, isListening: server !== undefined, isSecure }
  const definition = checkOf(check, checked)
  const { zone } = client.http.settings
  return {
    Name: name,
    ID: id,
    Tags: tags,
    Address: address,
    ...(ports ? { Ports: namedPorts(ports, port) } : { Port: port }),
    Meta: { ...(zone !== undefined && { zone }), ...meta },
    ...(weight !== undefined && { Weights: { Passing: weight, Warning: 1 } }),
    ...(definition && { Check: definition }),
  }
}

function namedPorts(ports: Readonly<Record<string, number>>, defaultPort: number): readonly NamedPort[] {
  const given = Object.entries(ports)
  const all = given.some(([, port]) => port === defaultPort)
    ? given
    : [['default', defaultPort] as const, ...given]
  const defaultAt = all.findIndex(([, port]) => port === defaultPort)
  return all.map(([Name, Port], at) => ({ Name, Port, Default: at === defaultAt }))
}
