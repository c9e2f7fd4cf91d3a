/**
 * An agent reads its name and addresses from the host once, possibly before the host has finished booting. It never
 * changes them while it runs, so it remembers the doubtful readings, and reports those that no longer hold. Pure.
 */
import { lacksNetwork, readAddress, readAddresses } from './addresses.ts'
import type { Host } from './host.ts'

export type HostReading =
  /** The node name is the host name. */
  | { readonly kind: 'name'; readonly name: string }
  /** The agent listens on all addresses, and advertises a local one because the host has no other. */
  | { readonly kind: 'stand-in'; readonly bindHost: string; readonly ip: string }
  /** A template has selected one address, on a host without a default route. */
  | { readonly kind: 'routeless'; readonly key: string; readonly template: string; readonly ip: string }
  /** A template has selected these listeners. */
  | {
      readonly kind: 'listeners'
      readonly key: string
      readonly template: string
      readonly ips: readonly string[]
    }

/** What a restart would change; undefined if the reading still holds. */
export function changeSince(reading: HostReading, host: Host): string | undefined {
  switch (reading.kind) {
    case 'name':
      return host.name === reading.name
        ? undefined
        : `the host name is now "${host.name}", but this node is still "${reading.name}"`
    case 'stand-in':
      return lacksNetwork(reading.bindHost, host)
        ? undefined
        : `this host now has a network, but this agent still advertises ${reading.ip}, which other hosts cannot reach`
    case 'routeless': {
      const now = readAddress(reading.template, host)
      const isOther = 'ip' in now && now.ip !== reading.ip
      return isOther
        ? `${reading.key} now selects ${now.ip}, but this agent still uses ${reading.ip}`
        : undefined
    }
    case 'listeners': {
      const now = readAddresses(reading.template, host)
      const added = 'ips' in now ? now.ips.filter((ip) => !reading.ips.includes(ip)) : []
      return added.length === 0
        ? undefined
        : `${reading.key} now also selects ${added.join(' ')}, where this agent does not listen`
    }
  }
}
