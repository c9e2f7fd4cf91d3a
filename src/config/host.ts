import { readFileSync } from 'node:fs'
import { hostname, networkInterfaces } from 'node:os'

/** The properties of the host that the configuration depends on. */
export interface Host {
  readonly name: string
  readonly addresses: readonly HostAddress[]
  /** The interface with the default route; undefined if unknown. */
  readonly defaultRoute?: string | undefined
}

export interface HostAddress {
  /** Name of the interface, e.g. `eth0`. */
  readonly on: string
  readonly ip: string
  /** Length of the network prefix; undefined: all bits. */
  readonly bits?: number
  /** `up`, `broadcast`, `loopback`, `point-to-point`, `multicast`; undefined: only `up`. */
  readonly flags?: readonly string[]
}

export function thisHost(): Host {
  const addresses = Object.entries(networkInterfaces()).flatMap(([on, entries]) =>
    (entries ?? []).map(({ address: ip, cidr }) => ({
      on,
      ip,
      flags: flagsOf(on),
      ...(cidr !== null && { bits: Number(cidr.split('/')[1]) }),
    })),
  )
  return { name: hostname(), addresses, defaultRoute: defaultRoute(readSystem('/proc/net/route')) }
}

/** Flag values on Linux. Other systems do not provide them, but Node.js only lists interfaces that are up. */
const flagBits = { up: 0x1, broadcast: 0x2, loopback: 0x8, 'point-to-point': 0x10, multicast: 0x1000 }

function flagsOf(name: string): string[] {
  const bits = Number(readSystem(`/sys/class/net/${name}/flags`) || flagBits.up)
  return Object.entries(flagBits).flatMap(([flag, bit]) => ((bits & bit) === 0 ? [] : [flag]))
}

/**
 * Finds the default route among lines of the form `INTERFACE DESTINATION GATEWAY FLAGS REFCNT USE METRIC MASK …`. VPN
 * clients add a route for each half of the internet, and the first half has the same destination.
 */
export function defaultRoute(table: string): string | undefined {
  return /^(\S+)\s+00000000(?:\s+\S+){5}\s+00000000\s/m.exec(table)?.[1]
}

/** Empty if the file does not exist on this system. */
function readSystem(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return '' // The caller has a default.
  }
}
