/** Whether the stored entry `exported-services` exports anything here. Pure. */
import { defaultNamespace } from '../../../domain/namespace.ts'
import type { StateReader, Topic } from '../../../state/reader.ts'
import { metadataTopic } from '../../../state/topics.ts'
import { hasOwnEntries } from '../../mesh/entries/origin.ts'
import { claimedExports, claimTable, exportsClaim, exportsId } from '../../mesh/entries/exports-claim.ts'
import { entryQuery } from '../../mesh/entries/table.ts'
import { hasSecrets, peeringTable } from '../state/peerings.ts'

/** The entry covers only the namespace `default`. */
export type Place = 'primary' | 'secondary' | 'other-namespace'

export function placeOf(namespace: string, isPrimary: boolean): Place {
  if (namespace !== defaultNamespace) return 'other-namespace'
  return isPrimary ? 'primary' : 'secondary'
}

/** Until the leader has stored a claim, as in the data of release 0.10.0, the role decides. */
export function isEntryInEffect(state: StateReader, place: Place): boolean {
  if (place === 'other-namespace') return false
  if (exportsClaim(state)) return claimedExports(state) !== undefined
  return place === 'primary' && !wasPeeredSecondary(state)
}

/**
 * Every primary records that its entries are its own. A restored backup lacks that record too, but its peerings have no
 * secrets. With one that has, the entries are replicas, and the promotion is more recent than the last leader.
 */
function wasPeeredSecondary(state: StateReader): boolean {
  return !hasOwnEntries(state) && state.table(peeringTable).rows().all().some(hasSecrets)
}

/** What `isEntryInEffect` depends on, besides the peerings. */
export function effectTopics(state: StateReader): readonly Topic[] {
  const entry = entryQuery(state, exportsId.kind, exportsId.name)
  return [metadataTopic, ...entry.topics, ...state.table(claimTable).all().topics]
}
