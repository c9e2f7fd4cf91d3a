/** The records of the history. Times are the leader's, in seconds since 1970. */
import { field, internal, record, stamps } from '../../records/record.ts'
import { choice, count, flag, list, text, type TypeOf } from '../../records/types.ts'

/** From best to worst. The empty status means that the check, instance, node or service does not exist. */
export const statuses = ['', 'passing', 'warning', 'critical', 'maintenance'] as const
export type Status = (typeof statuses)[number]
const status = choice(...statuses)

export const entry = record({
  /** Grows by one with each entry. */
  id: field('ID', count),
  time: field('Time', count),
  kind: field('Kind', choice('check', 'node', 'maintenance', 'registration', 'deregistration')),
  node: field('Node', text),
  /** Empty for an entry about the node itself. */
  serviceId: field('ServiceID', text),
  serviceName: field('ServiceName', text),
  checkId: field('CheckID', text),
  checkName: field('CheckName', text),
  /** The status of the check. Without a check, the status of the instance or node. */
  from: field('From', status),
  to: field('To', status),
  output: field('Output', text),
  /** The status of the whole instance or node. */
  statusBefore: field('StatusBefore', status),
  status: field('Status', status),
  /** The check belongs to the node, and has changed the status of this instance. */
  isInherited: field('Inherited', flag),
  /** With these two, an eviction rarely has to read the strings, which no cache of the processor holds. */
  bytes: internal(count),
  checkHash: internal(count),
  ...stamps,
})
export type Entry = TypeOf<typeof entry>

const checkState = record({
  id: field('CheckID', text),
  name: field('CheckName', text),
  status: field('Status', status),
  since: field('Since', count),
})
export type CheckState = TypeOf<typeof checkState>

/** The current status and the last day of an instance, a node (without `serviceId`) or a service (without `node`). */
export const timeline = record({
  node: field('Node', text),
  serviceId: field('ServiceID', text),
  serviceName: field('ServiceName', text),
  status: field('Status', status),
  since: field('Since', count),
  /** The strip up to `since`. See strip.ts. */
  past: field('Past', text),
  /** Its own checks, sorted by ID. */
  checks: field('Checks', list(checkState)),
  ...stamps,
})
export type Timeline = TypeOf<typeof timeline>

export const limit = record({
  /** 0 while the cluster keeps no history. */
  bytesMax: field('BytesMax', count),
  beganAt: field('BeganAt', count),
  /** The ID of the newest entry when the history was last turned off, so that no ID is used twice. */
  lastId: field('LastID', count),
  ...stamps,
})
export type Limit = TypeOf<typeof limit>

export const worse = (a: Status, b: Status): Status => (statuses.indexOf(b) > statuses.indexOf(a) ? b : a)
