/** Two peered namespaces of one datacenter. Each sees the other's record, so they need no stream to learn of its end. */
import { defaultNamespace } from '../../../domain/namespace.ts'
import { statesOf, type Namespaces } from '../../../ports/namespaces.ts'
import { isAgentsNode, isExternalNode } from '../../../state/catalog/agent-nodes.ts'
import { hasOwnStore, namespaceTable } from '../../../state/namespaces/table.ts'
import type { StateReader } from '../../../state/reader.ts'
import { isOrphan } from '../core/status.ts'
import { isDialer, peeringTable, type Peering } from '../state/peerings.ts'

/** Undefined if the namespace does not exist. */
export function peeringsIn(namespaces: Namespaces, name = defaultNamespace): readonly Peering[] | undefined {
  const registry = name === defaultNamespace ? namespaces.root : namespaces.others().get(name)
  return registry?.state.table(peeringTable).rows().all()
}

export function countPeerings(namespaces: Pick<Namespaces, 'root' | 'others'>): number {
  const states = statesOf(namespaces.root.state, namespaces).values()
  return states.reduce((sum, state) => sum + state.table(peeringTable).rows().size, 0)
}

/** Empty for a peer elsewhere. A restored copy of that peer has the same IDs, so only the secret proves a pair. */
export function pairedNamespaceOf(namespaces: Namespaces, own: Peering): string {
  const sharesSecret = (dialer: Peering, acceptor: Peering): boolean =>
    dialer.peerId === acceptor.id && namespaces.root.hashOf(dialer.streamSecret) === acceptor.activeHash
  const isOtherHalf = (other: Peering): boolean =>
    isDialer(own) ? sharesSecret(own, other) : sharesSecret(other, own)
  for (const [name, state] of statesOf(namespaces.root.state, namespaces))
    if (state.table(peeringTable).rows().all().some(isOtherHalf)) return name
  return ''
}

/**
 * Tells whether the name of a node leads to the same agent in both namespaces of a pair. An external node of that name
 * in either would take its place in DNS. Undefined for a peer elsewhere.
 */
export function commonAgentsOf(
  namespaces: Namespaces,
  own: StateReader,
  peering: Peering,
): ((node: string) => boolean) | undefined {
  const paired = pairedNamespaceOf(namespaces, peering)
  if (paired === '') return undefined
  return (node) => {
    const root = namespaces.root.state
    const other = paired === defaultNamespace ? root : namespaces.others().get(paired)?.state
    const isTaken = [own, other].some((state) => state && isExternalNode(state.catalog, node, root.catalog))
    return isAgentsNode(root.catalog, node, undefined) && !isTaken
  }
}

/** `terminate`: only the other half is gone. `orphan` and `delete`: its whole namespace is. */
type Fate = 'keep' | 'terminate' | 'orphan' | 'delete'

/**
 * Deleting a review environment must page nobody, so its other halves go with it. A half with shared names stays,
 * because those would silently become local names again. Such an orphan loses its exports, or the next namespace of
 * that name would get them with its first `services share`.
 */
export function fateOfPair(namespaces: Namespaces, own: Peering): Fate {
  if (own.pairedNamespace === '' || isOrphan(own)) return 'keep'
  const others = peeringsIn(namespaces, own.pairedNamespace)
  if (others?.some(({ id, peerId }) => id === own.peerId || peerId === own.id)) return 'keep'
  if (others && !isCreatedAgain(namespaces, own)) return 'terminate'
  return own.sharedNames.length === 0 ? 'delete' : 'orphan'
}

/**
 * A script may delete the other namespace and create it again before the leader looks. It is then newer than the last
 * change of this half, which the namespace that it was paired with cannot be.
 */
function isCreatedAgain({ root }: Namespaces, { pairedNamespace, modifyIndex }: Peering): boolean {
  const record = root.state.table(namespaceTable).rows().get(pairedNamespace)
  return record !== undefined && hasOwnStore(record) && record.createIndex > modifyIndex
}
