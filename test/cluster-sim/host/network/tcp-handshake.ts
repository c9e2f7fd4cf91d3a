/** Opens a TCP connection. */
import { isIP, isIPv4, type LookupFunction } from 'node:net'
import { current, kernel, notSimulated } from '../kernel/kernel.ts'
import { isLoopback, isWildcard, loopback, socketError, wildcard } from './address.ts'
import { machineFor } from './port-table.ts'
import { lookup } from './resolver.ts'
import { Endpoint, type Receiver } from './tcp-endpoint.ts'

export interface Listener {
  accept(caller: Endpoint): void
}

export interface Destination {
  readonly host?: string | null | undefined
  readonly port?: number | string | null | undefined
  readonly path?: string | null | undefined
  readonly localAddress?: string | undefined
  readonly lookup?: LookupFunction | undefined
}

/** Linux repeats a SYN six times, and gives up after 127 s. */
const synPauseMsMax = 64_000

/** The endpoint takes data at once, and sends it when the connection is open. */
export function dial(destination: Destination, receiver: Receiver): Endpoint {
  if (destination.path) notSimulated('a Unix socket')
  const owner = current()
  const source = destination.localAddress ?? wildcard
  const machine = machineFor(owner, source)
  const endpoint = new Endpoint(owner, machine ?? owner.machine, receiver)
  const fail = (error: Error): void => void kernel().schedule(undefined, 0.01, () => endpoint.fail(error))
  const begin = (host: string): void => {
    endpoint.remote = { host, port: Number(destination.port) }
    if (!machine) return fail(socketError('bind', 'EADDRNOTAVAIL', { host: source, port: 0 }))
    if (!machine.isOn) return fail(socketError('connect', 'ENETUNREACH', endpoint.remote))
    const usualSource = isLoopback(host) ? loopback : machine.address
    endpoint.local = {
      host: isWildcard(source) ? usualSource : source,
      port: machine.tcpPorts.ephemeralPort(),
    }
    kernel().schedule(undefined, machine.network.delayMs(machine, host), () => sendSyn(endpoint, 1_000))
  }
  const name = destination.host || 'localhost'
  if (isIP(name)) begin(name)
  else resolve(name, destination.lookup ?? lookup, begin, fail)
  return endpoint
}

function resolve(
  name: string,
  ask: LookupFunction,
  use: (host: string) => void,
  fail: (error: Error) => void,
): void {
  ask(name, { all: true }, (error, found) => {
    if (error) return fail(error)
    const addresses = typeof found === 'string' ? [found] : found.map(({ address }) => address)
    use(addresses.find((address) => isIPv4(address)) ?? (addresses[0] as string))
  })
}

function sendSyn(caller: Endpoint, pauseMs: number): void {
  if (!caller.isKnown) return
  const { machine, remote } = caller
  if (pauseMs > synPauseMsMax) return caller.fail(socketError('connect', 'ETIMEDOUT', remote))
  const target = machine.network.route(machine, remote.host, 0)
  if (
    !target ||
    !machine.network.carries(target, machine, 0) ||
    machine.network.isBlocked(machine, remote.port)
  ) {
    return void kernel().schedule(undefined, pauseMs, () => sendSyn(caller, 2 * pauseMs))
  }
  const listener = target.tcpPorts.find(remote)
  if (listener) listener.accept(caller)
  else caller.fail(socketError('connect', 'ECONNREFUSED', remote))
}
