/** Assigns and frees virtual IPs in the log entry that causes the change, so that all servers decide identically. Pure. */
import { meshNameOf } from '../../../state/catalog/mesh-index.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { ruleLevels } from '../../../state/rule-levels.ts'
import {
  table,
  type RecordChange,
  type StateView,
  type StateWriter,
  type Table,
} from '../../../state/schema/table.ts'
import { sortable } from '../../../state/tables/ordered-map.ts'
import { foldCase } from '../../../state/topics.ts'
import { behindGateway } from '../entries/references.ts'
import type { ConfigEntry, EntryKind } from '../entries/entry.ts'
import { entriesOf, entryTable } from '../entries/table.ts'
import { wildcard } from './links.ts'
import {
  addressOf,
  freeIpRecord,
  freeIps,
  hashedOffset,
  ownersOf,
  virtualIpKey,
  virtualIpRecord,
  virtualIps,
  type VirtualIp,
} from '../virtual-ips.ts'

const kindsOfServices: readonly EntryKind[] = [
  'service-defaults',
  'service-resolver',
  'service-splitter',
  'service-router',
  'service-intentions',
]

/** Sorts after every free address. */
const counterKey = '~counter'

function isNamedInEntries(service: string, state: StateView): boolean {
  if (state.rows(entryTable).size === 0) return false
  const entries = entriesOf(state)
  return (
    kindsOfServices.some((kind) => entries.get(kind, service)) ||
    entries.referring(behindGateway('terminating-gateway', service)).length > 0
  )
}

/** An instance outside the mesh is not assigned an address, but holds an existing one, which thus survives a sidecar restart. */
function settle(service: string, state: StateWriter, index: number): void {
  if (service === wildcard) return
  const isWanted = state.catalog.mesh.has(service) || isNamedInEntries(service, state)
  const known = state.rows(virtualIps).get(virtualIpKey(service))
  if (isWanted && !known) assign(service, state, index)
  if (isWanted || !known || state.catalog.hasService(service)) return
  if (isHashing(state) && mustKeep(known, state)) return
  state.rows(virtualIps).delete(virtualIpKey(service), index)
  if (!isHashing(state)) state.rows(freeIps).put({ offset: known.offset, isCounter: false }, index)
}

/**
 * Programs such as nginx resolve a name once. With counted addresses, the address of a stopped service went
 * to the next new name, and such a program would call the wrong service. A hash returns with its name, even
 * after a restore.
 */
const isHashing = (state: StateWriter): boolean => state.formatLevel >= ruleLevels.transparentProxies

/**
 * A name would not get a counted address back, nor one that it took after a collision, so those are never freed.
 * An address that two names share leads nowhere, and deleting one of them is the remedy.
 */
function mustKeep({ service, offset }: VirtualIp, state: StateWriter): boolean {
  return offset !== hashedOffset(service.name, 0) && ownersOf(state.rows(virtualIps), offset).length === 1
}

function assign(name: string, state: StateWriter, index: number): void {
  const isTaken = (each: number): boolean => ownersOf(state.rows(virtualIps), each).length > 0
  const offset = isHashing(state) ? firstFreeHash(name, isTaken) : takeCounted(state, index)
  state.rows(virtualIps).put({ service: { name, peer: '' }, offset }, index)
  for (const { service } of state.catalog.mesh.instances(name)) state.catalog.refreshInstance(service, index)
}

/** The quota allows far fewer services than the 8 million addresses. */
function firstFreeHash(name: string, isTaken: (offset: number) => boolean): number {
  for (let attempt = 0; ; attempt++) {
    const offset = hashedOffset(name, attempt)
    if (!isTaken(offset)) return offset
  }
}

/** The lowest free address goes first. */
function takeCounted(state: StateWriter, index: number): number {
  const free = state.rows(freeIps)
  const first = free.first()
  const isReused = first !== undefined && !first.isCounter
  const offset = isReused ? first.offset : (first?.offset ?? 0) + 1
  if (isReused) free.delete(free.keyOf(first), index)
  else free.put({ offset, isCounter: true }, index)
  return offset
}

/**
 * In a backup from below format level 10, or from another cluster, an address may have another owner than it has
 * now. A program that remembers the address would call the wrong service. Programs may remember either owner, so
 * neither gets the address, and the saved name gets a hash instead.
 */
function withoutNewOwners(saved: readonly VirtualIp[], present: readonly VirtualIp[]): VirtualIp[] {
  const presentOwners = Map.groupBy(present, ({ offset }) => offset)
  const isOfAnother = (name: string, offset: number): boolean =>
    presentOwners.get(offset)?.every(({ service }) => foldCase(service.name) !== foldCase(name)) ?? false
  const used = new Set(saved.map(({ offset }) => offset))
  return saved.map((row) => {
    const { name } = row.service
    if (!isOfAnother(name, row.offset)) return row
    const offset = firstFreeHash(name, (each) => used.has(each) || isOfAnother(name, each))
    used.add(offset)
    return { ...row, offset }
  })
}

function onEntryChange({ before, after, index }: RecordChange<ConfigEntry>, state: StateWriter): void {
  for (const entry of [before, after]) {
    if (entry?.kind === 'terminating-gateway') {
      for (const { name } of entry.services) settle(name, state, index)
    } else if (entry && kindsOfServices.includes(entry.kind)) settle(entry.name, state, index)
  }
}

/** The address is added on reads and not stored, so that anti-entropy on agents finds no difference. */
function showInstance(instance: ServiceInstance, state: StateView): ServiceInstance {
  const { service } = instance
  const name = meshNameOf(service)
  const assigned = name === undefined ? undefined : state.rows(virtualIps).get(virtualIpKey(name))
  if (!assigned) return instance
  const virtual = { address: addressOf(assigned), port: service.port }
  const taggedAddresses = { ...service.taggedAddresses, 'consul-virtual': virtual }
  return { ...instance, service: { ...service, taggedAddresses } }
}

/** Consul 1.11 and 1.12 store virtual IPs in a different format. */
const since = (): { minor: number; what: string } => ({ minor: 13, what: 'virtual IPs' })

const shared = { command: [], isDerived: true, lostAs: 'virtual IPs' } as const

export const tables: readonly Table[] = [
  table({
    ...shared,
    name: virtualIps.name,
    record: virtualIpRecord,
    key: ({ service }) => virtualIpKey(service.name, service.peer),
    keysIgnoreCase: true,
    groups: { offset: ({ offset }) => String(offset) },
    // Snapshots list topics, so an old log must give none for this group.
    released: { topic: `table:${virtualIps.name}`, topicOf: (key) => `table:${virtualIps.name}/${key}` },
    snapshotKind: 120,
    consul: { type: 32, since },
    decodedAs: 'ServiceVirtualIP',
    afterRestore: ({ saved, present }) => withoutNewOwners(saved, present),
    showInstance,
    onNameChange: settle,
    onRecordChange: { [entryTable.name]: onEntryChange },
  }),
  table({
    ...shared,
    name: freeIps.name,
    record: freeIpRecord,
    key: ({ offset, isCounter }) => (isCounter ? counterKey : sortable(offset)),
    snapshotKind: 121,
    consul: { type: 33, since },
    decodedAs: 'FreeVirtualIP',
  }),
]
