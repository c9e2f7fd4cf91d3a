/** Further ports, each for one namespace. Many clients cannot name a namespace, but all can be given a port. */
import { isIP } from 'node:net'
import { formatAddress, parseAddress, type Address } from '../base/address.ts'
import { namespaceFault, namespacesMax } from '../domain/namespace.ts'
import { setting } from './setting.ts'

const protocols = ['http', 'https', 'dns'] as const

export interface NamespaceListener extends Address {
  readonly namespace: string
  readonly protocol: (typeof protocols)[number]
}

const entriesMax = 4 * namespacesMax

export const namespaceListenersSetting = setting('namespace_listeners', {
  kind: 'blocks',
  help: 'Further addresses that each serve one `namespace`: `http`, `https` and `dns`, as IP:PORT',
  example: '[{ namespace = "dev", http = "127.0.0.1:8510", dns = "127.0.0.1:8610" }]',
  convert(entries, { problems }): readonly NamespaceListener[] {
    if (entries.length > entriesMax)
      problems.push(`namespace_listeners has ${entries.length} entries; use at most ${entriesMax}`)
    return entries.flatMap((entry, at) =>
      listenersOf(entry, (problem) => problems.push(`namespace_listeners[${at}]: ${problem}`)),
    )
  },
  debug: (all) => (all.length === 0 ? {} : { NamespaceListeners: all.map(debugJson) }),
})

export const listenersFor = (
  all: readonly NamespaceListener[],
  protocol: NamespaceListener['protocol'],
): readonly NamespaceListener[] => all.filter((each) => each.protocol === protocol)

function listenersOf(
  { namespace, ...addresses }: Readonly<Record<string, unknown>>,
  report: (problem: string) => void,
): readonly NamespaceListener[] {
  const refuse = (problem: string): readonly never[] => {
    report(problem)
    return []
  }
  if (typeof namespace !== 'string') return refuse('it needs a name in quotes, such as namespace = "dev"')
  const fault = namespaceFault(namespace)
  if (fault !== undefined) return refuse(fault)
  if (Object.keys(addresses).length === 0)
    return refuse(`"${namespace}" has no address; add http, https or dns`)
  return Object.entries(addresses).flatMap(([field, value]): readonly NamespaceListener[] => {
    const protocol = protocols.find((each) => each === field)
    if (!protocol) return refuse(`unknown field ${JSON.stringify(field)}; use namespace, http, https or dns`)
    const address = typeof value === 'string' ? parseAddress(value, 0) : undefined
    if (address?.port && isIP(address.host) !== 0)
      return [{ namespace, protocol, host: address.host, port: address.port }]
    return refuse(`${field} cannot be ${JSON.stringify(value)}; use one IP:PORT, such as "127.0.0.1:8510"`)
  })
}

function debugJson(listener: NamespaceListener): object {
  return { Namespace: listener.namespace, Protocol: listener.protocol, Addr: formatAddress(listener) }
}
