import type { Process } from '../kernel/process.ts'
import type { SimulatedMachine } from '../machine.ts'
import { isLoopback, isWildcard, wildcard, type Address } from './address.ts'

const firstEphemeralPort = 32_768
const ephemeralPorts = 28_232

/** The machine on which a process can use this address. The scenario can use those of all machines. */
export function machineFor(owner: Process, host: string): SimulatedMachine | undefined {
  const { machine } = owner
  if (isWildcard(host) || isLoopback(host) || host === machine.address) return machine
  return owner === machine.host.scenario ? machine.host.machineAt(host) : undefined
}

/** The bound sockets of one protocol on a machine. */
export class PortTable<Socket> {
  readonly #byPort = new Map<number, Map<string, Socket>>()
  #ephemeralCount = 0

  ephemeralPort(): number {
    for (;;) {
      const port = firstEphemeralPort + (this.#ephemeralCount++ % ephemeralPorts)
      if (!this.#byPort.has(port)) return port
    }
  }

  /** Returns false if the address is in use. */
  bind({ host, port }: Address, socket: Socket): boolean {
    const byHost = this.#byPort.get(port) ?? new Map<string, Socket>()
    const key = isWildcard(host) ? wildcard : host
    if (byHost.has(key)) return false
    this.#byPort.set(port, byHost.set(key, socket))
    return true
  }

  unbind(port: number, socket: Socket): void {
    const byHost = this.#byPort.get(port)
    for (const [host, bound] of byHost ?? []) if (bound === socket) byHost?.delete(host)
    if (byHost?.size === 0) this.#byPort.delete(port)
  }

  find({ host, port }: Address): Socket | undefined {
    const byHost = this.#byPort.get(port)
    return byHost?.get(host) ?? byHost?.get(wildcard)
  }

  /** Lets the sockets of an address that the machine gives up serve its next one. */
  widen(host: string): void {
    for (const byHost of this.#byPort.values()) {
      const socket = byHost.get(host)
      if (socket && byHost.delete(host)) byHost.set(wildcard, socket)
    }
  }
}
