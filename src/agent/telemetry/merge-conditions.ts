/** Reports and `info` have one entry for each code, which must therefore stand for all namespaces and peers. Pure. */
import { listSome } from '../../base/list-some.ts'
import { partsOf, type Condition, type PeerPart } from '../../domain/condition.ts'
import { defaultNamespace } from '../../domain/namespace.ts'

const namesMax = 8

export const conditionKey = ({ code, namespace = '', peer = '' }: Condition): string =>
  `${code} ${namespace} ${peer}`

const isOfPeer = (condition: Condition): condition is Condition & PeerPart => condition.peer !== undefined

export function mergeConditions(conditions: readonly Condition[]): readonly Condition[] {
  const ofPeers = Map.groupBy(conditions.filter(isOfPeer), ({ code }) => code)
  return [
    ...mergeNamespaces(conditions.filter((each) => !isOfPeer(each))),
    ...Array.from(ofPeers, ([code, same]) => ({ code, ...mergePeers(same) })),
  ]
}

function mergePeers(same: readonly PeerPart[]): Pick<Condition, 'message' | 'peers'> {
  const peers = same.map(({ peer, namespace, message }) => ({
    peer,
    ...(namespace && { namespace }),
    message,
  }))
  const names = peers.map(({ peer, namespace }) => (namespace ? `${namespace}/${peer}` : peer)).sort()
  const start = peers.length > 1 ? `for the peers ${listSome(names, namesMax)}; for example, ` : ''
  return { message: start + peers[0]?.message, peers }
}

function mergeNamespaces(conditions: readonly Condition[]): readonly Condition[] {
  if (conditions.every(({ namespace }) => namespace === undefined)) return conditions
  return [...Map.groupBy(conditions, ({ code }) => code).values()].flatMap((same) => {
    const names = [...new Set(same.map(({ namespace = defaultNamespace }) => namespace))].sort()
    const first = same.find(({ namespace }) => namespace === undefined) ?? same[0]
    if (!first || names.length === 1) return same
    // The names come first, because a report cuts a long message.
    const message = `in the namespaces ${listSome(names, namesMax)}; for example, ${first.message}`
    const { namespace: _, ...rest } = first
    return [{ ...rest, message, namespaceCount: names.length, parts: same.flatMap(partsOf) }]
  })
}
