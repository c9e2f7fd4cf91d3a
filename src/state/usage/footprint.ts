/**
 * Estimates the memory that each record takes, including its entries in trees, indexes and scopes. The estimates depend on
 * the content alone, so all servers count the same. `test/state/usage/calibration.test.ts` compares them with real memory.
 */
import type { CheckData, KvRecord, NodeData, ServiceData, SessionData } from '../records.ts'

/** Bytes of each kind of record, besides its strings and values. */
const overhead = {
  key: 170,
  /** A `Buffer` with its `ArrayBuffer`, and what the system needs to allocate it. */
  value: 330,
  /** The entries in the list of keys that expire, and in the leader's deadlines. */
  expiry: 320,
  lock: 150,
  /** Includes a coordinate, so that agents can report theirs at any time. */
  node: 1_100,
  service: 560,
  serviceName: 900,
  check: 380,
  session: 600,
  sessionCheck: 150,
  tombstone: 230,
  lockDelay: 100,
  other: 400,
  string: 24,
  container: 48,
  element: 8,
  member: 40,
} as const

/** A running total that several objects update. */
export interface ByteCount {
  bytes: number
}

const beyondLatin1 = /[\u0100-\uffff]/

export function stringBytes(text: string): number {
  if (text === '') return 0
  return overhead.string + (beyondLatin1.test(text) ? 2 * text.length : text.length)
}

/** Of plain data. A loop, because stored data may be nested too deeply for the stack. */
function dataBytes(data: unknown): number {
  if (data === undefined) return 0
  let bytes = 0
  const pending: unknown[] = [data]
  while (pending.length > 0) {
    const value = pending.pop()
    if (typeof value === 'string') bytes += stringBytes(value)
    else if (Array.isArray(value)) {
      bytes += overhead.container + value.length * overhead.element
      for (const element of value) pending.push(element)
    } else if (typeof value === 'object' && value !== null) {
      bytes += overhead.container
      for (const name in value) {
        bytes += overhead.member + name.length
        pending.push(value[name as keyof typeof value])
      }
    }
  }
  return bytes
}

export function keyBytes({
  key,
  value,
  session,
  expireMs,
}: Pick<KvRecord, 'key' | 'value' | 'session' | 'expireMs'>): number {
  const name = stringBytes(key)
  const lock = session === undefined ? 0 : overhead.lock + name
  const expiry = expireMs === undefined ? 0 : overhead.expiry
  return overhead.key + name + lock + expiry + (value?.length ? overhead.value + value.length : 0)
}

export function nodeBytes({ id, name, address, taggedAddresses, meta, asSent = '' }: NodeData): number {
  // The name is also part of two topics.
  const strings = stringBytes(id) + 3 * stringBytes(name) + stringBytes(address) + stringBytes(asSent)
  return overhead.node + strings + dataBytes(taggedAddresses) + dataBytes(meta)
}

export function serviceBytes(service: ServiceData, node: string): number {
  const { id, name, kind, address, socketPath = '', asSent = '' } = service
  // The node and the ID also form the key in the group of the service.
  const names = 2 * (stringBytes(node) + stringBytes(id)) + stringBytes(name)
  const strings = stringBytes(kind) + stringBytes(address) + stringBytes(socketPath) + stringBytes(asSent)
  const maps = dataBytes(service.taggedAddresses) + dataBytes(service.meta) + dataBytes(service.locality)
  const optional = dataBytes(service.ports) + dataBytes(service.proxy) + dataBytes(service.connect)
  return overhead.service + names + strings + tagsBytes(service.tags) + maps + optional
}

/** Counted once for all instances with this name. */
export function serviceNameBytes(name: string): number {
  return overhead.serviceName + 3 * stringBytes(name)
}

/** Without `inheritedBytes`. The status does not count, so that a check can always change it. */
export function checkBytes(check: CheckData): number {
  const { id, name, notes, output, serviceId, type, interval, timeout, asSent = '' } = check
  const names = stringBytes(id) + stringBytes(name) + stringBytes(serviceId) + stringBytes(type)
  const texts = stringBytes(notes) + stringBytes(output) + stringBytes(asSent)
  const timing = stringBytes(interval) + stringBytes(timeout)
  return overhead.check + names + texts + timing + dataBytes(check.definition)
}

/** What each check repeats of its node and service. It may have its own copy after a restore. */
export function inheritedBytes(node: string, serviceName: string, serviceTags: readonly string[]): number {
  return stringBytes(node) + stringBytes(serviceName) + tagsBytes(serviceTags)
}

function tagsBytes(tags: readonly string[]): number {
  let bytes = 0
  for (const tag of tags) bytes += overhead.element + stringBytes(tag)
  return bytes
}

export function sessionBytes(session: SessionData): number {
  const { name, node, checks, nodeChecks, serviceChecks } = session
  const count = checks.length + (nodeChecks?.length ?? 0) + (serviceChecks?.length ?? 0)
  // The index of sessions by check repeats the names of the node and of each check.
  const lists = 2 * (dataBytes(checks) + dataBytes(nodeChecks) + dataBytes(serviceChecks))
  const index = count * (overhead.sessionCheck + stringBytes(node))
  return overhead.session + stringBytes(name) + 2 * stringBytes(node) + lists + index
}

export function tombstoneBytes(name: string): number {
  return overhead.tombstone + stringBytes(name)
}

export function lockDelayBytes(key: string): number {
  return overhead.lockDelay + stringBytes(key)
}

/** For the records of declared tables. Data counts the same with and without its ID and indexes. */
export function recordBytes(record: object): number {
  let bytes = overhead.other
  for (const [name, value] of Object.entries(record)) if (name !== 'id') bytes += dataBytes(value)
  return bytes
}
