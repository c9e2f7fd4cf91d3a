/** The calls that transparent proxies make under Consul, and that would fail after a migration. Pure. */
import { about, type Findings } from '../../../archive/finding.ts'
import { emptyProxy, type ServiceProxy } from '../../../records/proxy.ts'
import { entryLabel, type EntryOf } from '../entries/entry.ts'
import { entryTable } from '../entries/table.ts'
import { addressOf, virtualIps, type VirtualIp } from '../virtual-ips.ts'

type Defaults = EntryOf<'service-defaults' | 'proxy-defaults'>

/** Without a transparent proxy, none of these settings has an effect under Consul either. */
export const transparencyFindings: Findings = (recordsOf, proxies) => {
  if (!proxies.some(({ proxy }) => proxy?.mode === 'transparent')) return []
  const defaults = recordsOf(entryTable).filter(
    (entry) => entry.kind === 'service-defaults' || entry.kind === 'proxy-defaults',
  )
  const entriesWith = (has: (entry: Defaults) => boolean): string[] => defaults.filter(has).map(entryLabel)
  const proxiesWith = (has: (proxy: ServiceProxy) => boolean): string[] =>
    proxies.filter(({ proxy = emptyProxy }) => has(proxy)).map(({ id, node }) => `${id} on ${node}`)
  const isDialedDirectly = (each: Defaults | ServiceProxy): boolean => each.transparentProxy.dialedDirectly
  return [
    ...about(
      entriesWith(({ mode }) => mode === 'transparent'),
      'solve',
      "Proconsul's agents ignore a central transparent mode. Set Mode in the registration of each sidecar, and remove it from",
    ),
    ...about(
      entriesWith((entry) => entry.kind === 'service-defaults' && entry.destination !== undefined),
      'solve',
      'Transparent proxies cannot call a Destination. Register these services in the catalog, behind a terminating gateway',
    ),
    ...about(
      [...entriesWith(isDialedDirectly), ...proxiesWith(isDialedDirectly)],
      'solve',
      'Transparent proxies cannot call an instance at its own address. Give each instance a name with a service-resolver, and remove DialedDirectly from',
    ),
    ...about(
      proxiesWith(({ mode, mutualTlsMode }) => mode === 'transparent' && mutualTlsMode === 'permissive'),
      'solve',
      'Transparent proxies accept no calls without mutual TLS. Give such callers a static or excluded port, and end the permissive mode of',
    ),
    // No upstream names such a peer, so only the virtual IP of an import shows that it may be called.
    ...about(
      recordsOf(virtualIps)
        .filter(({ service }) => service.peer !== '')
        .map(nameOf),
      'solve',
      'Transparent proxies cannot call peers. Call these services outside the mesh, or stop importing them',
    ),
    // Consul would give the freed address to the same name again.
    ...about(
      namesSharingAddresses(recordsOf(virtualIps)),
      'solve',
      'Transparent proxies cannot call names that share a virtual IP. Remove the instances and entries of one name, and add them again only after the migration',
    ),
  ]
}

function namesSharingAddresses(all: readonly VirtualIp[]): string[] {
  const shared = [...Map.groupBy(all, addressOf)].filter(([, owners]) => owners.length > 1)
  return shared.map(([address, owners]) => `${owners.map(nameOf).join(' and ')} at ${address}`)
}

const nameOf = ({ service: { name, peer } }: VirtualIp): string => (peer ? `${name} of ${peer}` : name)
