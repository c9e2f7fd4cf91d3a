/** Which services a peering exports. Pure. */
import { compareText } from '../../../base/order.ts'
import type { StateReader, Topic } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { entryQuery } from '../../mesh/entries/table.ts'
import { peeringTable } from '../state/peerings.ts'

export interface Exports {
  /** Sorted, with one spelling of each. */
  readonly names: readonly string[]
  /** What they depend on. */
  readonly topics: readonly Topic[]
}

/** See `isEntryInEffect` for `usesEntry`. */
export function exportsOf(state: StateReader, peer: string, usesEntry: boolean): Exports {
  const own = state.table(peeringTable).get(peer)
  const entry = usesEntry ? entryQuery(state, 'exported-services', 'default') : undefined
  const ofEntry = (entry?.run().value?.services ?? [])
    .filter(({ consumers }) => consumers.some((consumer) => foldCase(consumer.peer) === peer))
    .map(({ name }) => name)
  const listed = [...ofEntry, ...(own.run().value?.exports ?? [])]
  const catalog = listed.includes('*') ? state.serviceNames() : undefined
  const { plain = [], inMesh = [] } = catalog?.run().value ?? {}
  const spellings = new Map([...listed, ...inMesh, ...plain].map((name) => [foldCase(name), name]))
  spellings.delete('*')
  spellings.delete('consul')
  return {
    names: [...spellings.values()].toSorted(compareText),
    topics: [own, entry, catalog].flatMap((query) => query?.topics ?? []),
  }
}
