/** The methods of `net.Server` that reach the operating system. HTTP servers inherit them. */
import { Server as HttpServer, type ServerResponse } from 'node:http'
import type { AddressInfo, ListenOptions, Server } from 'node:net'
import { current, kernel, notSimulated } from '../kernel/kernel.ts'
import type { Handle } from '../kernel/process.ts'
import type { SimulatedMachine } from '../machine.ts'
import { loopback, socketError, wildcard, type Address } from './address.ts'
import { machineFor } from './port-table.ts'
import { Socket } from './socket.ts'
import { Endpoint } from './tcp-endpoint.ts'
import type { Listener } from './tcp-handshake.ts'

/** Where Node.js keeps the options of a server. */
interface ServerWithOptions extends Server {
  readonly allowHalfOpen?: boolean
  readonly pauseOnConnect?: boolean
  readonly keepAlive?: boolean
  /** In seconds. */
  readonly keepAliveInitialDelay?: number
}

const realClearInterval = clearInterval
const listeners = new WeakMap<Server, ServerListener>()

class ServerListener implements Listener, Handle {
  readonly address: Address
  isOpen = true
  readonly #owner = current()
  readonly #machine: SimulatedMachine
  readonly #server: ServerWithOptions
  #connections = 0

  constructor(server: Server, machine: SimulatedMachine, address: Address) {
    this.#server = server
    this.#machine = machine
    this.address = address
  }

  accept(caller: Endpoint): void {
    const server = this.#server
    const socket = new Socket(server, (receiver) => new Endpoint(this.#owner, this.#machine, receiver))
    socket.endpoint.accept(caller)
    if (server.keepAlive) socket.setKeepAlive(true, 1_000 * (server.keepAliveInitialDelay ?? 0))
    this.#connections++
    socket.on('close', () => {
      this.#connections--
      this.reportIfDrained()
    })
    kernel().enter(this.#owner, () => {
      if (!this.isOpen) return void socket.resetAndDestroy()
      if (server.pauseOnConnect) socket.pause()
      server.emit('connection', Object.assign(socket, { server }))
    })
  }

  release(): void {
    this.isOpen = false
    this.#owner.handles.delete(this)
    this.#machine.tcpPorts.unbind(this.address.port, this)
  }

  reportIfDrained(): void {
    if (!this.isOpen && this.#connections === 0) process.nextTick(() => this.#server.emit('close'))
  }
}

export const serverMethods = {
  listen(this: Server, ...given: unknown[]): Server {
    const onListening = given.at(-1)
    if (typeof onListening === 'function') this.once('listening', onListening as () => void)
    const error = bind(this, requestedAddress(given))
    process.nextTick(() => (error ? this.emit('error', error) : announce(this)))
    return this
  },

  close(this: Server, onClosed?: (error?: Error) => void): Server {
    const listener = listeners.get(this)
    if (!listener?.isOpen) {
      const error = Object.assign(new Error('Server is not running.'), { code: 'ERR_SERVER_NOT_RUNNING' })
      if (onClosed) process.nextTick(onClosed, error)
      return this
    }
    if (onClosed) this.once('close', onClosed)
    listener.release()
    listener.reportIfDrained()
    return this
  },

  address(this: Server): AddressInfo | null {
    const listener = listeners.get(this)
    return listener?.isOpen
      ? { address: listener.address.host, port: listener.address.port, family: 'IPv4' }
      : null
  },

  get listening(): boolean {
    return listeners.get(this as unknown as Server)?.isOpen ?? false
  },
}

function requestedAddress([first, second]: unknown[]): Address {
  const options = typeof first === 'object' ? (first as ListenOptions) : undefined
  if (typeof first === 'string' || options?.path) notSimulated('a Unix socket')
  const host = options?.host ?? (typeof second === 'string' ? second : wildcard)
  const port = typeof first === 'number' ? first : (options?.port ?? 0)
  return { host: host === 'localhost' ? loopback : host, port }
}

function bind(server: Server, { host, port }: Address): Error | undefined {
  const machine = machineFor(current(), host)
  if (!machine) return socketError('listen', 'EADDRNOTAVAIL', { host, port })
  const listener = new ServerListener(server, machine, {
    host,
    port: port || machine.tcpPorts.ephemeralPort(),
  })
  if (!machine.tcpPorts.bind(listener.address, listener))
    return socketError('listen', 'EADDRINUSE', { host, port })
  if (server instanceof HttpServer && !listeners.has(server)) server.prependListener('request', omitDate)
  listeners.set(server, listener)
  current().hold(listener)
  return undefined
}

/** Node.js takes the header `Date` from the real clock. */
function omitDate(_request: unknown, response: ServerResponse): void {
  response.sendDate = false
}

/** An HTTP server starts a real timer for `requestTimeout`, which would keep its process in memory for good. */
function announce(server: Server): void {
  if (!server.listening) return
  server.emit('listening')
  for (const symbol of Object.getOwnPropertySymbols(server)) {
    if (symbol.description?.includes('connectionsCheckingInterval'))
      realClearInterval(Reflect.get(server, symbol))
  }
}
