/** Which failures a silence covers. Pure. */
import { isExternalNode } from '../../../state/catalog/agent-nodes.ts'
import type { StateReader } from '../../../state/index.ts'
import type { Evidence } from '../evidence.ts'
import { conditionOf, isOfPeer, serviceOf, type Failure } from '../records.ts'
import { isSilenced } from './table.ts'

interface Moment {
  readonly state: StateReader
  /** The state of `default`. */
  readonly root: StateReader
  readonly nowMs: number
}

export function isUnderSilence({ state, root, nowMs }: Moment, failure: Failure | Evidence): boolean {
  const peer = 'checkId' in failure && isOfPeer(failure) && conditionOf(failure).peer
  if (peer) return isSilenced(state, { node: '', service: '', peer }, nowMs)
  const names = [failure.serviceName, 'service' in failure ? failure.service : serviceOf(failure)]
  const node = { node: failure.node, service: '' }
  return (
    isSilenced(state, node, nowMs) ||
    (isSilenced(root, node, nowMs) && isAgent(failure.node, state, root)) ||
    names.some((service) => service !== '' && isSilenced(state, { node: '', service }, nowMs))
  )
}

/** External nodes of the same name are unrelated. A host that has left is in neither catalog, and its losses stay silent. */
export function isAgent(node: string, state: StateReader, root: StateReader): boolean {
  const { catalog } = state.catalog.nodeRecord(node) ? state : root
  return !isExternalNode(catalog, node, root.catalog)
}
