/** The mesh information in the web UI's service list. */
import type { MeshSummary } from '../../../api/v1/internal-ui.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { entriesOf, entryListQuery } from '../entries/table.ts'
import { derivedQuery } from './derived-query.ts'
import { allLinks, type Gateway } from './links.ts'
import { useDefaults } from './queries.ts'

/** Keyed by case-folded name. Blocks only on config entries, because the service list already blocks on the whole catalog. */
export function meshSummaries(state: StateReader): Query<ReadonlyMap<string, MeshSummary>> {
  return derivedQuery('mesh summaries', (use) => {
    const kinds = ['ingress-gateway', 'terminating-gateway'] as const
    const gateways = kinds.flatMap((kind): readonly Gateway[] => use(entryListQuery(state, kind))())
    if (gateways.length > 0) useDefaults(state, use)
    return () => summariesOf(state, gateways)
  })
}

function summariesOf(state: StateReader, gateways: readonly Gateway[]): ReadonlyMap<string, MeshSummary> {
  const names = state.serviceNames().run().value
  const summaries = new Map<string, MeshSummary>()
  const add = (name: string, more: MeshSummary): void => {
    summaries.set(foldCase(name), { ...summaries.get(foldCase(name)), ...more })
  }
  for (const name of names.inMesh) {
    const instances = state.connectInstances(name).run().value
    const proxies = instances.filter(({ service }) => service.kind === 'connect-proxy')
    add(name, {
      ConnectNative: proxies.length < instances.length,
      ConnectedWithProxy: proxies.length > 0,
      TransparentProxy:
        proxies.length > 0 && proxies.every(({ service }) => service.proxy?.mode === 'transparent'),
    })
  }
  for (const entry of gateways) {
    const links = allLinks(entry, names, entriesOf(state))
    if (links.length > 0) add(entry.name, { GatewayConfig: { AssociatedServiceCount: links.length } })
    if (state.instances(entry.name).run().value.length === 0) continue
    for (const { service } of links) add(service, { ConnectedWithGateway: true })
  }
  return summaries
}
