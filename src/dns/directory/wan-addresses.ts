/**
 * Selects the addresses of records in another datacenter that are reachable from here: those tagged `wan`.
 */
import type { Instance, Node } from './directory.ts'

export function instancesWithWanAddresses(instances: readonly Instance[]): readonly Instance[] {
  return instances.map((instance) => ({
    ...instance,
    node: withWanAddress(instance.node),
    service: serviceWithWanAddress(instance.service),
  }))
}

export function nodeWithWanAddress(
  found: { readonly node: Node } | undefined,
): { readonly node: Node } | undefined {
  return found && { node: withWanAddress(found.node) }
}

function withWanAddress(node: Node): Node {
  const taggedAddresses = wanAsLan(node.taggedAddresses)
  return taggedAddresses
    ? { ...node, taggedAddresses, address: taggedAddresses['lan'] ?? node.address }
    : node
}

/** All addresses must have the same port, because address records cannot contain one. */
function serviceWithWanAddress(service: Instance['service']): Instance['service'] {
  const wide = wanAsLan(service.taggedAddresses)
  const main = wide?.['lan'] ?? wide?.['lan_ipv4'] ?? wide?.['lan_ipv6']
  if (!main) return service
  // Most tagged addresses have no port, and use that of the service.
  const port = main.port || service.port
  const others = Object.entries(wide ?? {}).filter(([, each]) => {
    // Servers fill in missing tagged addresses with the local one.
    const isFilledIn = wide?.['lan'] !== undefined && each.address === service.address
    return !isFilledIn && (each.port || service.port) === port
  })
  const taggedAddresses = Object.fromEntries(others)
  return { ...service, taggedAddresses, address: main.address || service.address, port }
}

/**
 * Renames `wan` to `lan` and `wan_ipv4` to `lan_ipv4`, and drops local
 * addresses. Returns undefined if there are none.
 */
function wanAsLan<T>(tagged: Readonly<Record<string, T>> | undefined): Record<string, T> | undefined {
  const wide = Object.entries(tagged ?? {}).filter(([name]) => name.startsWith('wan'))
  if (wide.length === 0) return undefined
  return Object.fromEntries(wide.map(([name, place]) => [name.replace('wan', 'lan'), place]))
}
