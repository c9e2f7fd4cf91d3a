/** Which packets get from one machine to another, and when. */
import { Fault } from '../kernel/fault.ts'
import { kernel } from '../kernel/kernel.ts'
import type { SimulatedMachine } from '../machine.ts'
import type { Machine, Network, Undo } from '../world.ts'
import { isLoopback, isWildcard } from './address.ts'

const smallPacketBytesMax = 1_400
const loopbackLatencyMs = 0.05

/** One direction of a slow link. */
export class Bottleneck {
  readonly #bytesPerMs: number
  #freeAtMs = 0

  constructor(bitsPerSecond: number) {
    this.#bytesPerMs = bitsPerSecond / 8_000
  }

  /** Queues a packet, and returns the time until it has passed. */
  enqueue(bytes: number): number {
    const { nowMs } = kernel()
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + bytes / this.#bytesPerMs
    return this.#freeAtMs - nowMs
  }
}

export class SimulatedNetwork implements Network {
  latencyMs = 0.2
  readonly addressByName = new Map<string, string>()
  /** Only machines that are on. */
  readonly #byAddress = new Map<string, SimulatedMachine>()
  readonly #cuts = new Map<Machine, Map<Machine, Fault>>()
  readonly #blockedPorts = new Map<number, Map<Machine, Fault>>()
  readonly #largePacketLoss = new Map<Machine, Fault>()
  readonly #datagramLoss = new Fault()
  readonly #slowLinks = new Map<Machine, { readonly up: Bottleneck; readonly down: Bottleneck }>()

  cut(from: Machine, to: Machine): Undo {
    const targets = this.#cuts.get(from) ?? new Map<Machine, Fault>()
    this.#cuts.set(from, targets)
    return faultOf(targets, to).begin()
  }

  blockPort(from: Machine, port: number): Undo {
    const machines = this.#blockedPorts.get(port) ?? new Map<Machine, Fault>()
    this.#blockedPorts.set(port, machines)
    return faultOf(machines, from).begin()
  }

  isBlocked(from: Machine, port: number): boolean {
    return this.#blockedPorts.get(port)?.get(from)?.isActive === true
  }

  dropLargePackets(to: Machine): Undo {
    return faultOf(this.#largePacketLoss, to).begin()
  }

  dropDatagrams(share: number): Undo {
    return this.#datagramLoss.add(share)
  }

  limitBandwidth(machines: readonly Machine[], bitsPerSecond: number): Undo {
    const link = { up: new Bottleneck(bitsPerSecond), down: new Bottleneck(bitsPerSecond) }
    for (const machine of machines) this.#slowLinks.set(machine, link)
    return () => machines.forEach((machine) => this.#slowLinks.delete(machine))
  }

  bottleneck(from: SimulatedMachine, host: string): Bottleneck | undefined {
    if (this.#slowLinks.size === 0 || isLocal(from, host)) return undefined
    const to = this.#byAddress.get(host)
    const [own, other] = [this.#slowLinks.get(from), to && this.#slowLinks.get(to)]
    return own === other ? undefined : (own?.up ?? other?.down)
  }

  attach(machine: SimulatedMachine): void {
    const { address } = machine
    if (this.#byAddress.has(address))
      throw new Error(`a machine at ${address} is on already; power it off first`)
    this.#byAddress.set(address, machine)
  }

  detach(machine: SimulatedMachine): void {
    this.#byAddress.delete(machine.address)
  }

  machineAt(address: string): SimulatedMachine | undefined {
    return this.#byAddress.get(address)
  }

  delayMs(from: SimulatedMachine, host: string): number {
    return (isLocal(from, host) ? loopbackLatencyMs : this.latencyMs) * (1 + kernel().random.next())
  }

  /** The machine at which a packet arrives, or undefined if it is lost. */
  route(from: SimulatedMachine, host: string, bytes: number): SimulatedMachine | undefined {
    const to = isLocal(from, host) ? from : this.#byAddress.get(host)
    return to && this.carries(from, to, bytes) ? to : undefined
  }

  carries(from: SimulatedMachine, to: SimulatedMachine, bytes: number): boolean {
    if (!from.isOn || !to.isOn) return false
    if (from === to) return true
    if (bytes > smallPacketBytesMax && this.#largePacketLoss.get(to)?.isActive) return false
    return !this.#cuts.get(from)?.get(to)?.isActive
  }

  losesDatagram(from: SimulatedMachine, to: SimulatedMachine): boolean {
    return from !== to && this.#datagramLoss.isActive && kernel().random.next() < this.#datagramLoss.total
  }
}

const isLocal = (from: SimulatedMachine, host: string): boolean =>
  host === from.address || isLoopback(host) || isWildcard(host)

function faultOf(faults: Map<Machine, Fault>, machine: Machine): Fault {
  const fault = faults.get(machine) ?? new Fault()
  faults.set(machine, fault)
  return fault
}
