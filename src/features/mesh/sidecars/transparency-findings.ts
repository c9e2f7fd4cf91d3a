/** The calls that transparent proxies make under Consul, and that would fail after a migration. Pure. */
import { about, type Findings } from '../../../archive/finding.ts'
import { emptyProxy, type ServiceProxy } from '../../../records/proxy.ts'
import { entryLabel, type EntryOf } from '../entries/entry.ts'
import { entryTable } from '../entries/table.ts'
import { virtualIps } from '../virtual-ips.ts'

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
      recordsOf(virtualIps).flatMap(({ service: { name, peer } }) => (peer ? `${name} of ${peer}` : [])),
      'solve',
      'Transparent proxies cannot call peers. Call these services outside the mesh, or stop importing them',
    ),
  ]
}
