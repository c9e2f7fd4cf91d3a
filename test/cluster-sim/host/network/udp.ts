/** `node:dgram`. */
import { EventEmitter } from 'node:events'
import type { AddressInfo } from 'node:net'
import { current, kernel } from '../kernel/kernel.ts'
import type { Handle } from '../kernel/process.ts'
import type { SimulatedMachine } from '../machine.ts'
import { isLoopback, isWildcard, loopback, socketError, wildcard, type Address } from './address.ts'
import { machineFor } from './port-table.ts'

/** Stands for the receive buffer of a paused process. */
const unreadMax = 256

export const createSocket = (): UdpSocket => new UdpSocket(current().machine)

export class UdpSocket extends EventEmitter implements Handle {
  readonly #owner = current()
  #machine: SimulatedMachine
  #local: Address | undefined
  #peer: Address | undefined
  #isClosed = false
  #unread = 0

  constructor(machine: SimulatedMachine) {
    super()
    this.#machine = machine
  }

  bind(first: { address?: string; port?: number } | number, ...rest: (string | (() => void))[]): this {
    const { address, port } = typeof first === 'number' ? { address: rest.find(isText), port: first } : first
    const onListening = rest.find((each) => typeof each === 'function')
    if (onListening) this.once('listening', onListening)
    const error = this.#bind(address ?? wildcard, port ?? 0)
    process.nextTick(() => (error ? this.emit('error', error) : this.emit('listening')))
    return this
  }

  connect(port: number, host: string, onConnect?: () => void): void {
    this.#peer = { host, port }
    if (onConnect) this.once('connect', onConnect)
    process.nextTick(() => this.#isClosed || this.emit('connect'))
  }

  send(bytes: Uint8Array, port?: number, host = loopback, onSent?: (error: null) => void): void {
    this.#requireOpen()
    if (!this.#local) this.#bind(wildcard, 0)
    const machine = this.#machine
    const to = this.#peer ?? { host, port: port ?? 0 }
    const local = this.#local as Address
    const usualSource = isLoopback(to.host) ? loopback : machine.address
    const from = isWildcard(local.host) ? { host: usualSource, port: local.port } : local
    const packet = Buffer.from(bytes)
    if (onSent) process.nextTick(onSent, null)
    kernel().schedule(undefined, machine.network.delayMs(machine, to.host), () => {
      const target = machine.network.route(machine, to.host, packet.length)
      if (!target || machine.network.losesDatagram(machine, target)) return
      const socket = target.udpPorts.find(to)
      if (socket) socket.#receive(packet, from)
      else if (this.#peer && machine.network.carries(target, machine, 0)) this.#takeRefusal()
    })
  }

  address(): AddressInfo {
    return { address: this.#local?.host ?? wildcard, port: this.#local?.port ?? 0, family: 'IPv4' }
  }

  close(onClosed?: () => void): this {
    this.#requireOpen()
    if (onClosed) this.once('close', onClosed)
    this.release()
    process.nextTick(() => this.emit('close'))
    return this
  }

  release(): void {
    this.#isClosed = true
    this.#owner.handles.delete(this)
    if (this.#local) this.#machine.udpPorts.unbind(this.#local.port, this)
  }

  setRecvBufferSize(): void {}

  getSendQueueSize(): number {
    return 0
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  #bind(host: string, port: number): Error | undefined {
    const machine = isWildcard(host) ? this.#machine : machineFor(this.#owner, host)
    if (!machine) return socketError('bind', 'EADDRNOTAVAIL', { host, port })
    const local = { host, port: port || machine.udpPorts.ephemeralPort() }
    if (!machine.udpPorts.bind(local, this)) return socketError('bind', 'EADDRINUSE', local)
    this.#machine = machine
    this.#local = local
    this.#owner.hold(this)
    return undefined
  }

  #requireOpen(): void {
    if (this.#isClosed)
      throw Object.assign(new Error('Not running'), { code: 'ERR_SOCKET_DGRAM_NOT_RUNNING' })
  }

  /** Linux tells only a connected socket that a port is unreachable. */
  #takeRefusal(): void {
    kernel().enter(
      this.#owner,
      () => this.#isClosed || this.emit('error', socketError('recvmsg', 'ECONNREFUSED')),
    )
  }

  #receive(packet: Buffer, from: Address): void {
    if (this.#unread === unreadMax) return
    this.#unread++
    kernel().enter(this.#owner, () => {
      this.#unread--
      if (this.#isClosed) return
      kernel().trace('udp', packet)
      this.emit('message', packet, {
        address: from.host,
        port: from.port,
        family: 'IPv4',
        size: packet.length,
      })
    })
  }
}

const isText = (value: unknown): value is string => typeof value === 'string'
