/** Joins the readers of changed keys with the health of the instances that they belong to. */
import { isHealthy, type InstanceJson } from './verdict.ts'

/** A row of `GET /v1/catalog/key-consumers`. */
export interface Reader {
  readonly Node: string
  readonly Address: string
  readonly AccessorID: string
  readonly UpToDate?: boolean
}

export interface Delivery {
  /** How many readers have received a key, apart from those whose instances all fail. */
  readonly receivers: number
  /** How many readers still have an earlier value of some key. */
  readonly outdated: number
  /** The keys that no reader has received. */
  readonly unread: readonly string[]
  /** The keys that a watched service reads, but that none of its healthy readers has received. */
  readonly unproven: readonly string[]
}

/**
 * Health and delivery prove nothing apart. In a stalled deployment, the one instance that has read a bad value
 * fails, while the healthy ones still have the old value. And a flag that arrives at once says nothing about
 * another key of the same change, which is only read at the next start.
 */
export function deliveryOf(
  readersByKey: ReadonlyMap<string, readonly Reader[]>,
  instances: readonly InstanceJson[],
): Delivery {
  const healthOf = readerHealth(instances)
  const [receivers, outdated] = [new Set<string>(), new Set<string>()]
  const [unread, unproven]: [string[], string[]] = [[], []]
  for (const [key, readers] of readersByKey) {
    const current = readers.filter(({ UpToDate }) => UpToDate)
    const currentIds = new Set(current.map(idOf))
    for (const id of readers.map(idOf)) if (!currentIds.has(id)) outdated.add(id)
    for (const reader of current) if (healthOf(reader) !== 'failing') receivers.add(idOf(reader))
    if (current.length === 0) unread.push(key)
    const isReadByService = readers.some((reader) => healthOf(reader) !== 'unwatched')
    if (isReadByService && !current.some((reader) => healthOf(reader) === 'healthy')) unproven.push(key)
  }
  return { receivers: receivers.size, outdated: outdated.size, unread, unproven }
}

const idOf = ({ Node, Address, AccessorID }: Reader): string => `${Node} ${Address} ${AccessorID}`

function readerHealth(
  instances: readonly InstanceJson[],
): (reader: Reader) => 'healthy' | 'failing' | 'unwatched' {
  const byAddress = Map.groupBy(instances, ({ Service, Node }) => Service?.Address || Node?.Address)
  const byNode = Map.groupBy(instances, ({ Node }) => Node?.Node)
  return ({ Node: node, Address: address }) => {
    // Every host has the same loopback addresses, and often the same ones for containers. A healthy instance
    // on another host must not vouch for this reader.
    const atAddress = (address && byAddress.get(address)) || []
    const atAddressOnNode = atAddress.filter(({ Node }) => Node?.Node === node)
    const isLoopback = /^127\.|^::1$/.test(address)
    const own = [atAddressOnNode, isLoopback ? [] : atAddress, byNode.get(node) ?? []].find(
      ({ length }) => length > 0,
    )
    return !own ? 'unwatched' : own.some(isHealthy) ? 'healthy' : 'failing'
  }
}
