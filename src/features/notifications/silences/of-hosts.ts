/** A silence of an agent's node in `default` covers every namespace, so each lists it beside its own. */
import type { ReadContext } from '../../../api/reading/registry-context.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { stopAll } from '../../../base/stop.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import { isAgent } from './covering.ts'
import { silenceTable, type Silence } from './table.ts'

export type ListedSilence = Silence & { readonly isOfHost?: true }

export function hostSilences(state: StateReader, root: StateReader): ListedSilence[] {
  const isHere = (node: string): boolean =>
    state.catalog.nodeRecord(node) !== undefined && isAgent(node, state, root)
  const all = root.table(silenceTable).rows().all()
  return all.filter(({ node }) => node !== '' && isHere(node)).map((row) => ({ ...row, isOfHost: true }))
}

export function withHostSilences(state: StateReader, root: StateReader): Query<readonly ListedSilence[]> {
  const own = state.table(silenceTable).all()
  const nodes = state.nodes()
  return {
    key: 'silences-with-hosts',
    topics: [...own.topics, ...nodes.topics],
    run() {
      const { index, value } = own.run()
      const inRoot = root.table(silenceTable).all().run()
      const nodesIndex = inRoot.value.some(({ node }) => node !== '') ? nodes.run().index : 0
      return {
        index: Math.max(index, inRoot.index, nodesIndex),
        value: [...value, ...hostSilences(state, root)],
      }
    },
  }
}

/** A blocking query watches only its own namespace. This one also ends when the silences of `default` change. */
export function wokenByRoot(
  blocking: ReadContext['blocking'],
  root: Registry['state'],
): ReadContext['blocking'] {
  return {
    untilNewer(query, options) {
      const cancellation = new Cancellation()
      const end = (): void => cancellation.cancel()
      const stops = [
        options.cancellation.onCancel(end),
        root.watch(root.table(silenceTable).all().topics, end),
      ]
      return blocking.untilNewer(query, { ...options, cancellation }).finally(stopAll(stops))
    },
  }
}
