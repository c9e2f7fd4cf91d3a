/** How the tables of peering answer shared names in place of the catalog. Pure. */
import type { RecordChange, StateWriter } from '../../../state/schema/table.ts'
import type { SharedNames } from '../../../state/shared-names.ts'
import { peeringTable, type Peering } from '../state/peerings.ts'
import { asShared } from './instances.ts'
import { importedInstances } from './queries.ts'

/** Neither the state of the peering nor anybody's health plays a part: dev must never fall back to another environment. */
export const sharedNames: SharedNames = {
  peers: (state) =>
    state.table(peeringTable).select('shared names', (rows) => {
      return new Map(rows.all().flatMap((peering) => peering.sharedNames.map((name) => [name, peering.name])))
    }),
  listed: (state) =>
    state
      .table(peeringTable)
      .rows()
      .all()
      .flatMap(({ listedNames }) => listedNames ?? []),
  instances: (state, peer, service) => importedInstances(state, peer, service, asShared),
}

/**
 * Without this, a name that becomes local again would return to the catalog's older index, and clients would keep the
 * peer's instances. A query that waits for a local name would not notice that it has become shared either.
 */
export function reportSharing({ before, after, index }: RecordChange<Peering>, state: StateWriter): void {
  const changedIn = (list: 'sharedNames' | 'listedNames'): ReadonlySet<string> =>
    new Set(before?.[list]).symmetricDifference(new Set(after?.[list]))
  const changed = changedIn('sharedNames').union(changedIn('listedNames'))
  for (const name of changed) state.sharingChanged(name, index)
}
