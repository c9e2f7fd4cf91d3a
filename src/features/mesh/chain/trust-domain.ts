import type { Query, StateReader } from '../../../state/reader.ts'
import { metadataTopic } from '../../../state/topics.ts'
import { authorityIn, trustDomainOf } from '../ca/authority.ts'
import { configurationTable } from '../ca/tables.ts'

/** The CA's trust domain, or the one that it will get once created. Undefined until the cluster has had a leader. */
export function trustDomainQuery(state: StateReader): Query<string | undefined> {
  const configurations = state.table(configurationTable).all()
  return {
    key: 'trust-domain',
    topics: [metadataTopic, ...configurations.topics],
    run() {
      const authority = authorityIn(state)
      const clusterId = state.metadata('cluster-id')
      const value = authority ? trustDomainOf(authority) : clusterId && `${clusterId}.consul`
      return { index: configurations.run().index, value }
    },
  }
}
