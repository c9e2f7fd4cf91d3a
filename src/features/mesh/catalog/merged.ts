/** `?merge-central-config`: returns proxies with their defaults merged in, for proxies that have no agent to do that. */
import type { Call } from '../../../api/call.ts'
import type { NodeWithServices, Query, StateReader } from '../../../state/reader.ts'
import type { ServiceInstance, ServiceRecord } from '../../../state/records.ts'
import { defaultsRequestOf, mergeDefaults } from '../chain/defaults.ts'
import { resolveDefaults } from '../chain/resolve-defaults.ts'
import { entriesOf } from '../entries/table.ts'
import { derivedQuery } from './derived-query.ts'
import { useDefaults } from './queries.ts'

type Merge = (service: ServiceRecord) => ServiceRecord

export const wantsMerged = ({ query }: Call): boolean => query.has('merge-central-config')

function merged<T>(state: StateReader, query: Query<T>, apply: (value: T, merge: Merge) => T): Query<T> {
  const merge: Merge = (service) => {
    const request = defaultsRequestOf(service)
    return request ? mergeDefaults(service, resolveDefaults(entriesOf(state), request)) : service
  }
  const derived = derivedQuery(`merged ${query.key}`, (use) => {
    const value = use(query)
    useDefaults(state, use)
    return () => apply(value(), merge)
  })
  return Object.assign(derived, { prepare: () => query.prepare?.(), peering: () => query.peering?.() })
}

export function mergedInstances(
  state: StateReader,
  query: Query<readonly ServiceInstance[]>,
): Query<readonly ServiceInstance[]> {
  return merged(state, query, (all, merge) => all.map((each) => ({ ...each, service: merge(each.service) })))
}

export function mergedNode(
  state: StateReader,
  query: Query<NodeWithServices | undefined>,
): Query<NodeWithServices | undefined> {
  return merged(state, query, (found, merge) => found && { ...found, services: found.services.map(merge) })
}
