/** Imported rows in the form of the catalog's instances. Pure. */
import { overallCheck } from '../../../state/overall-check.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import type { ImportedInstance } from '../state/imports.ts'

type Rows = readonly ImportedInstance[]
type Instances = readonly ServiceInstance[]

/** The number of rows that can be converted in under a millisecond. */
const rowsAtOnce = 250

/**
 * Converts each row and each list once. The feeds of caches, DNS and streams recognize what has not changed by its
 * identity, so new objects would make them encode and send a whole service for one changed instance.
 */
export class InstanceLists {
  readonly #convert: (row: ImportedInstance) => ServiceInstance
  readonly #instances = new WeakMap<ImportedInstance, ServiceInstance>()
  readonly #lists = new WeakMap<Rows, Instances>()

  constructor(convert: (row: ImportedInstance) => ServiceInstance) {
    this.#convert = convert
  }

  readonly one = (row: ImportedInstance): ServiceInstance => {
    let instance = this.#instances.get(row)
    if (!instance) this.#instances.set(row, (instance = this.#convert(row)))
    return instance
  }

  all(rows: Rows): Instances {
    let list = this.#lists.get(rows)
    if (!list) this.#lists.set(rows, (list = rows.map(this.one)))
    return list
  }

  /** See `Query.prepare`. */
  prepare(current: () => Rows): Iterable<unknown> | undefined {
    const rows = current()
    if (rows.length <= rowsAtOnce || this.#lists.has(rows)) return undefined
    const fresh = rows.filter((row) => !this.#instances.has(row))
    if (fresh.length > rowsAtOnce) return this.#steps(fresh, current)
    this.all(rows)
    return undefined
  }

  *#steps(fresh: Rows, current: () => Rows): Generator<unknown> {
    for (let at = 0; at < fresh.length; at += rowsAtOnce) {
      yield
      for (const row of fresh.slice(at, at + rowsAtOnce)) this.one(row)
    }
    // The rows that changed meanwhile are converted at once, or a busy service would never be ready.
    this.all(current())
  }
}

/** As `?peer` shows them. */
export const asImported = new InstanceLists((row) => {
  const { createIndex, modifyIndex, status } = row
  const service = { ...row.service, node: row.node.name, createIndex, modifyIndex }
  return {
    node: { ...row.node, createIndex, modifyIndex },
    service,
    checks: status === 'none' ? [] : [overallCheck(service, status)],
    peer: { name: row.peer, datacenter: row.datacenter },
  }
})

/**
 * As a shared name shows them. For an instance without an address of its own, the SRV target would be the name of
 * its node in our datacenter, which is unknown there or belongs to another host.
 */
export const asShared = new InstanceLists((row) => {
  const instance = asImported.one(row)
  const { node, service } = instance
  if (service.address !== '') return instance
  // DNS would have answered with the node's address of the other family too.
  const others = ['lan_ipv4', 'lan_ipv6'].flatMap((tag) => {
    const address = node.taggedAddresses?.[tag]
    return address && address !== node.address ? [[tag, { address, port: service.port }] as const] : []
  })
  const taggedAddresses =
    others.length === 0
      ? service.taggedAddresses
      : { ...service.taggedAddresses, ...Object.fromEntries(others) }
  return { ...instance, service: { ...service, address: node.address, taggedAddresses } }
})
