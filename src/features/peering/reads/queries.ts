/** The queries on the imports of one namespace. Names of peers, services and nodes ignore case. Pure. */
import { compareText } from '../../../base/order.ts'
import type { NodeWithServices, PeeringStatus, Query, StateReader } from '../../../state/reader.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import { atPeer, importTable, type ImportedInstance } from '../state/imports.ts'
import { hasImports, isAwaited, peeringTable } from '../state/peerings.ts'
import { asImported, type InstanceLists } from './instances.ts'

type State = Pick<StateReader, 'table'>
type Rows = readonly ImportedInstance[]
type Instances = readonly ServiceInstance[]

const noRows: readonly ImportedInstance[] = []

/** Sorted by node, then by service ID. */
export function importedInstances(
  state: State,
  peer: string,
  service: string,
  lists = asImported,
): Query<Instances> {
  const rows = state.table(importTable).where('service', atPeer(peer, service))
  return instancesOf(shownRows(state, peer, rows, service), lists)
}

/** Sorted by service. It is awaited while any service is. */
export function allImports(state: State, peer: string): Query<Instances> {
  const rows = state.table(importTable).where('peer', foldCase(peer))
  return instancesOf(shownRows(state, peer, rows), asImported)
}

/** A node exists while it has an imported instance. Any awaited service may be on it. */
export function importedNode(state: State, peer: string, name: string): Query<NodeWithServices | undefined> {
  const rows = shownRows(state, peer, state.table(importTable).where('node', atPeer(peer, name)))
  return {
    ...rows,
    run() {
      const { index, value } = rows.run()
      return { index, value: nodeOf(asImported.all(value)) }
    },
  }
}

/** Each service brings its own copy of the node, and the one that was written last is the most recent. */
function nodeOf(instances: Instances): NodeWithServices | undefined {
  const [newest] = instances.toSorted((a, b) => b.node.modifyIndex - a.node.modifyIndex)
  if (!newest?.peer) return undefined
  const services = instances.map(({ service }) => service).toSorted((a, b) => compareText(a.id, b.id))
  return { node: newest.node, services, peer: newest.peer }
}

/**
 * The rows of a deleted peering stay in the table until the leader has swept them, and must not be read meanwhile. So
 * each query depends on the peering's record too, which also wakes its readers when the state of the link changes.
 */
function shownRows(state: State, peer: string, rows: Query<Rows>, service?: string): Query<Rows> {
  const owner = state.table(peeringTable).get(foldCase(peer))
  return {
    key: rows.key,
    topics: [...owner.topics, ...rows.topics],
    run() {
      const [peering, found] = [owner.run(), rows.run()]
      const value = hasImports(peering.value) ? found.value : noRows
      return { index: Math.max(peering.index, found.index), value }
    },
    peering(): PeeringStatus | undefined {
      const peering = owner.run().value
      return peering && { name: peering.name, state: peering.state, isAwaited: isAwaited(peering, service) }
    },
  }
}

function instancesOf(rows: Query<Rows>, lists: InstanceLists): Query<Instances> {
  return {
    ...rows,
    run() {
      const { index, value } = rows.run()
      return { index, value: lists.all(value) }
    },
    prepare: () => lists.prepare(() => rows.run().value),
  }
}
