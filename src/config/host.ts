import { hostname, networkInterfaces } from 'node:os'
import { system, type System } from '../base/system/system.ts'

/** The properties of the host that the configuration depends on. */
export interface Host {
  readonly name: string
  readonly addresses: readonly HostAddress[]
  /** The interface with the default route; undefined if unknown. */
  readonly defaultRoute?: string | undefined
  readonly unsupported?: System['unsupported']
}

export interface HostAddress {
  /** Name of the interface, e.g. `eth0`. */
  readonly on: string
  readonly ip: string
  /** Length of the network prefix; undefined: all bits. */
  readonly bits?: number
  /** `up`, `broadcast`, `loopback`, `point-to-point`, `multicast`; undefined: only `up`. */
  readonly flags?: readonly string[]
  readonly mtu?: number | undefined
}

export function thisHost({ network, unsupported }: System = system): Host {
  const interfaces = networkInterfaces()
  const addresses = Object.entries(interfaces).flatMap(([on, entries]) =>
    (entries ?? []).map((entry) => ({
      on,
      ip: entry.address,
      flags: network.flagsOf(on, entry),
      mtu: network.mtuOf?.(on),
      ...(entry.cidr !== null && { bits: Number(entry.cidr.split('/')[1]) }),
    })),
  )
  let route: { readonly on: string | undefined } | undefined
  return {
    name: hostname(),
    addresses,
    unsupported,
    // Only templates need it, and Windows runs a program to find it.
    get defaultRoute() {
      route ??= { on: network.defaultRoute(interfaces) }
      return route.on
    },
  }
}
