import { hostname, networkInterfaces } from 'node:os'
import { system, type System } from '../system/system.ts'
import type { Variables } from './image-variables.ts'

/** The properties of the host that the configuration depends on. */
export interface Host {
  readonly name: string
  readonly addresses: readonly HostAddress[]
  /** Those of interfaces without a carrier, such as docker0 while no container runs. */
  readonly idleAddresses?: readonly HostAddress[]
  /** The interface with the default route; undefined if unknown. */
  readonly defaultRoute?: string | undefined
  readonly unsupported?: System['unsupported']
  /** Of the `agent` command. An embedded agent has none. */
  readonly variables?: Variables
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
  let idle: readonly HostAddress[] | undefined
  return {
    name: hostname(),
    addresses,
    unsupported,
    get idleAddresses() {
      // An interface may have lost its carrier since the other list was read.
      idle ??= (network.idleAddresses?.() ?? [])
        .filter(({ ip }) => !addresses.some((active) => active.ip === ip))
        .map((address) => ({ ...address, mtu: network.mtuOf?.(address.on) }))
      return idle
    },
    // Only templates need it, and Windows runs a program to find it.
    get defaultRoute() {
      route ??= { on: network.defaultRoute(interfaces) }
      return route.on
    },
  }
}

/**
 * Names of the bridges that container engines and hypervisors create for private networks. Other hosts cannot reach
 * these addresses, and they change with the containers.
 */
const containerBridge =
  /^(docker\d+|br-[0-9a-f]{12}|podman\d+|cni[\w-]*\d|nerdctl\d+|lxcbr\d+|lxdbr\d+|virbr\d+)$/

export const isOnContainerBridge = ({ on }: HostAddress): boolean => containerBridge.test(on)

/** With or without a carrier. */
export const allAddressesOf = (host: Host): readonly HostAddress[] => [
  ...host.addresses,
  ...(host.idleAddresses ?? []),
]
