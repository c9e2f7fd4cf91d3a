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
  /** The keys that no watched service is known to read. */
  readonly unread: readonly string[]
  /** By service, the keys that it reads, but that none of its healthy instances is known to have received. */
  readonly unproven: ReadonlyMap<string, readonly string[]>
  /** The watched services that read one of the keys. */
  readonly reading: ReadonlySet<string>
}

interface Instance extends InstanceJson {
  readonly service: string
}

type InstancesOf = (reader: Reader) => readonly Instance[]

/**
 * Health and delivery prove nothing apart. In a stalled deployment, the one instance that has read a bad value
 * fails, while the healthy ones still have the old value. A flag that arrives at once says nothing about
 * another key of the same change, which is only read at the next start. Nor does one service speak for another.
 */
export function deliveryOf(
  readersByKey: ReadonlyMap<string, readonly Reader[]>,
  instancesByService: ReadonlyMap<string, readonly InstanceJson[]>,
): Delivery {
  const instancesOf = matcherFor(
    [...instancesByService].flatMap(([service, rows]) => rows.map((row) => ({ ...row, service }))),
  )
  const isFailing = (own: readonly Instance[]): boolean => own.length > 0 && !own.some(isHealthy)
  const [receivers, outdated, reading] = [new Set<string>(), new Set<string>(), new Set<string>()]
  const [unread, unproven] = [[] as string[], new Map<string, string[]>()]
  for (const [key, readers] of readersByKey) {
    const current = readers.filter(({ UpToDate }) => UpToDate)
    const currentIds = new Set(current.map(idOf))
    for (const id of readers.map(idOf)) if (!currentIds.has(id)) outdated.add(id)
    for (const reader of current) if (!isFailing(instancesOf(reader))) receivers.add(idOf(reader))
    const services = servicesOf(readers.flatMap(instancesOf))
    if (services.size === 0) unread.push(key)
    for (const service of services) reading.add(service)
    for (const service of services.difference(provenBy(readers, instancesOf)))
      unproven.getOrInsert(service, []).push(key)
  }
  return { receivers: receivers.size, outdated: outdated.size, unread, unproven, reading }
}

const idOf = ({ Node, Address, AccessorID }: Reader): string => `${Node} ${Address} ${AccessorID}`

const servicesOf = (instances: readonly Instance[]): Set<string> =>
  new Set(instances.map(({ service }) => service))

/** If services share an address, and one reader there is outdated, it could be any of them. */
function provenBy(readers: readonly Reader[], instancesOf: InstancesOf): Set<string> {
  const inDoubt = new Set(readers.filter(({ UpToDate }) => !UpToDate).flatMap(instancesOf))
  const received = readers
    .filter(({ UpToDate }) => UpToDate)
    .map(instancesOf)
    .flatMap((own) => (servicesOf(own).size > 1 ? own.filter((each) => !inDoubt.has(each)) : own))
  return servicesOf(received.filter(isHealthy))
}

function matcherFor(instances: readonly Instance[]): InstancesOf {
  const byAddress = Map.groupBy(instances, ({ Service, Node }) => Service?.Address || Node?.Address)
  const byNode = Map.groupBy(instances, ({ Node }) => Node?.Node)
  return ({ Node: node, Address: address }) => {
    // Every host has the same loopback addresses, and often the same ones for containers. A healthy instance
    // on another host must not vouch for this reader.
    const atAddress = (address && byAddress.get(address)) || []
    const atAddressOnNode = atAddress.filter(({ Node }) => Node?.Node === node)
    const isLoopback = /^127\.|^::1$/.test(address)
    const candidates = [atAddressOnNode, isLoopback ? [] : atAddress, byNode.get(node) ?? []]
    return candidates.find(({ length }) => length > 0) ?? []
  }
}
