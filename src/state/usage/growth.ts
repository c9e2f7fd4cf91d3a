/** Predicts how a command would change the size of the records. Conditions, such as a check-and-set, are assumed to hold. */
import type { Catalog } from '../catalog/catalog.ts'
import { storedCheckBytes } from '../catalog/host.ts'
import type { Command, KvLockCommand, KvWrite, RegisterCommand } from '../commands/command.ts'
import type { Operation } from '../commands/operations.ts'
import { branchFor, runOperations } from '../commands/transaction.ts'
import type { ServiceData } from '../records.ts'
import type { KvTable } from '../tables/kv-table.ts'
import type { Tables } from '../tables/tables.ts'
import {
  checkBytes,
  inheritedBytes,
  keyBytes,
  nodeBytes,
  serviceBytes,
  serviceNameBytes,
  sessionBytes,
} from './footprint.ts'

/** The most that one write may add. Only the node and service fields that checks duplicate can make a write this large. */
export const writeBytesMax = 64 * 1_048_576

/** Limits the sweep of deleted keys for one write to a few milliseconds. */
export const sweepStepsMax = 16

/**
 * The net growth in bytes; 0 or less if there is none. A result up to `roomBytes` may be an upper bound, which is cheaper to
 * find.
 */
export function growthOf(tables: Tables, command: Command, roomBytes: number): number {
  switch (command.type) {
    case 'kv-set':
    case 'kv-set-expiring':
    case 'kv-lock':
    case 'kv-unlock':
      return keyGrowth(tables.kv, command)
    case 'register':
    case 'register-as-sent':
      return registrationGrowth(tables.catalog, command)
    case 'create-session':
      return sessionBytes(command.session)
    case 'transaction':
      return transactionGrowth(tables, command.operations, roomBytes)
    case 'kv-delete':
    case 'kv-purge':
    case 'expire-keys':
    case 'claim-entries':
    case 'deregister':
    case 'deregister-with-cause':
    case 'end-sessions':
    case 'end-lock-delays':
    case 'reap-tombstones':
    case 'set-coordinates':
    case 'set-metadata':
    case 'set-autopilot':
    case 'raise-format-level':
    case 'limit-key-versions':
      return 0
    default:
      return tables.schema.command(command.type).growth(command, tables)
  }
}

function keyGrowth(kv: KvTable, command: KvWrite | KvLockCommand): number {
  const { key, value } = command
  const old = kv.get(key).value
  const kept = command.type === 'kv-set' ? old?.session : undefined
  const session = command.type === 'kv-lock' ? command.session : kept
  const expiry = command.type === 'kv-set-expiring' && { expireMs: command.expireMs }
  return keyBytes({ key, value, session, ...expiry }) - (old ? keyBytes(old) : 0)
}

export function registrationGrowth(
  catalog: Pick<Catalog, 'host' | 'hasService'>,
  command: RegisterCommand,
): number {
  const { node, skipNodeUpdate, service, checks } = command
  const host = catalog.host(node.name)
  let bytes = host && skipNodeUpdate ? 0 : nodeBytes(node) - (host ? nodeBytes(host.record) : 0)
  const inheritedFrom = (owner: ServiceData | undefined): number =>
    inheritedBytes(node.name, owner?.name ?? '', owner?.tags ?? [])
  const inherited = service ? inheritedFrom(service) : 0
  const old = service && host?.instance(service.id)?.service
  if (service) {
    bytes += serviceBytes(service, node.name) - (old ? serviceBytes(old, old.node) : 0)
    if (!catalog.hasService(service.name)) bytes += serviceNameBytes(service.name)
  }
  // All checks of the service get its new name and tags.
  const shift = old ? inherited - inheritedFrom(old) : 0
  if (old && shift !== 0) bytes += shift * (host?.checksOf(old.id).length ?? 0)
  // The last of several checks with the same ID wins.
  const distinct = checks.length > 1 ? new Map(checks.map((check) => [check.id, check])).values() : checks
  for (const check of distinct) {
    const { id, serviceId } = check
    const isOwn = serviceId === service?.id
    bytes += checkBytes(check) + (isOwn ? inherited : inheritedFrom(host?.instance(serviceId)?.service))
    const known = host?.check(id)
    if (known) bytes -= storedCheckBytes(known) + (known.serviceId === old?.id ? shift : 0)
    // Adding up the tags for all further checks would take long.
    if (bytes > writeBytesMax) break
  }
  return bytes
}

const storingVerbs: ReadonlySet<string> = new Set(['set', 'cas', 'lock', 'unlock'])

/** Whether the operation may add data. */
export function isStoring({ verb }: Operation): boolean {
  return storingVerbs.has(verb)
}

function transactionGrowth(tables: Tables, operations: readonly Operation[], roomBytes: number): number {
  const storing = operations.filter(isStoring)
  const gross = storing.reduce((sum, operation) => sum + grossBytes(operation), 0)
  if (storing.every(({ on }) => on === 'key') && gross <= Math.max(0, roomBytes)) return gross
  const newChecks = storing.filter(({ on }) => on === 'check').length
  const repeated = storing.reduce((sum, each) => sum + repeatedBytes(tables.catalog, each, newChecks), 0)
  if (repeated > writeBytesMax) return repeated
  const writes = operations
    .filter((operation) => isStoring(operation) || operation.verb.startsWith('delete'))
    .map((operation) => (isStoring(operation) ? { ...operation, verb: 'set' } : operation))
  const branch = branchFor(tables, writes)
  const before = branch.usage().recordBytes
  const outcome = runOperations(branch, writes, tables.applied + 1)
  // A pending write may still add the node or service that is missing now.
  const failed = 'errors' in outcome ? outcome.errors.map(({ at }) => writes[at] as Operation) : []
  const unknown = failed.filter(isStoring).reduce((sum, operation) => sum + grossBytes(operation), 0)
  const growth = (): number => branch.usage().recordBytes - before + unknown
  // Keys that earlier entries have deleted are not freed by this one.
  const steps = tables.kv.ranges.unswept.length > 0 ? 0 : sweepStepsMax
  for (let step = 0; step < steps && growth() > Math.max(0, roomBytes); step++) branch.kv.sweep()
  return growth()
}

/** An upper bound of what the operation copies into checks, which shows whether a trial would take too long. */
function repeatedBytes(catalog: Catalog, operation: Operation, newChecks: number): number {
  if (operation.on !== 'service' && operation.on !== 'check') return 0
  const { node } = operation
  if (operation.on === 'check') {
    const owner = catalog.service(node, operation.check.serviceId)
    return owner ? inheritedBytes(node, owner.name, owner.tags) : 0
  }
  const { id, name, tags } = operation.service
  return inheritedBytes(node, name, tags) * ((catalog.host(node)?.checksOf(id).length ?? 0) + newChecks)
}

/** As if the record were new. */
function grossBytes(operation: Operation): number {
  switch (operation.on) {
    case 'key':
      return keyBytes(operation)
    case 'node':
      return nodeBytes(operation.node)
    case 'service':
      return serviceBytes(operation.service, operation.node)
    case 'check':
      return checkBytes(operation.check)
    case 'session':
      return 0
  }
}
