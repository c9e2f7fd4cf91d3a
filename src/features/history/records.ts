/** The records of the history. Times are the leader's, in seconds since 1970. */
import { field, internal, optional, record, stamps } from '../../records/record.ts'
import {
  choice,
  count,
  dictionary,
  flag,
  list,
  orNil,
  text,
  texts,
  type TypeOf,
} from '../../records/types.ts'

/** From best to worst. The empty status means that the check, instance, node or service does not exist. */
export const statuses = ['', 'passing', 'warning', 'starting', 'critical', 'maintenance'] as const
export type Status = (typeof statuses)[number]
const status = choice(...statuses)

const cause = choice('crashed', 'failing', 'node-failed', 'stopped')

/** Entries of these kinds are derived from the other entries, and are only returned on request. */
export const stateKinds = ['gone', 'dismissal', 'flapping', 'steady'] as const

/** Notifications select and route by these. */
const labelFields = {
  tags: field('ServiceTags', texts),
  meta: field('ServiceMeta', dictionary(text)),
  nodeMeta: field('NodeMeta', dictionary(text)),
}

export const entry = record({
  /** Grows by one with each entry. */
  id: field('ID', count),
  time: field('Time', count),
  kind: field(
    'Kind',
    choice('check', 'node', 'maintenance', 'registration', 'deregistration', ...stateKinds),
  ),
  /** Empty for an entry about a whole service. */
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
  /** The check is a node check that changed this instance's status. */
  isInherited: field('Inherited', flag),
  /** These two cached values let an eviction avoid reading the strings, which would miss the CPU cache. */
  bytes: internal(count),
  checkHash: internal(count),
  ...stamps,
  /** Why an instance has left. */
  cause: optional(field('Cause', orNil(cause))),
  exitCode: optional(field('ExitCode', count)),
  /** Those of a lost instance, from `ruleLevels.departures`. */
  labels: optional(field('Labels', orNil(record(labelFields)))),
})
export type Entry = TypeOf<typeof entry>

const checkState = record({
  id: field('CheckID', text),
  name: field('CheckName', text),
  status: field('Status', status),
  since: field('Since', count),
  /** When a starting check becomes critical. */
  until: optional(field('Until', count)),
  /** The check passed with empty output, although its type normally produces output. */
  isSilent: optional(internal(flag)),
})
export type CheckState = TypeOf<typeof checkState>

/** An instance that crashed, or was removed while it was failing. */
const loss = record({
  time: field('Time', count),
  index: field('Index', count),
  node: field('Node', text),
  serviceId: field('ServiceID', text),
  cause: field('Cause', cause),
  output: field('Output', text),
  exitCode: optional(field('ExitCode', count)),
  /** The check that failed, if one did. */
  checkId: field('CheckID', text),
  checkName: field('CheckName', text),
  notes: field('Notes', text),
  ...labelFields,
  /** The destination service, if the instance was a sidecar. */
  sidecarOf: field('SidecarOf', text),
})
export type Loss = TypeOf<typeof loss>
export type Reason = Pick<Loss, 'cause' | 'output' | 'exitCode'>

/** `until` is 0 while the failure is ongoing. */
const failure = record({ from: field('From', count), until: field('Until', count) })

const flappingInstance = record({ since: field('Since', count), changedAt: field('ChangedAt', count) })

/** The current status and the last day of an instance, a node (without `serviceId`) or a service (without `node`). */
export const timeline = record({
  node: field('Node', text),
  serviceId: field('ServiceID', text),
  serviceName: field('ServiceName', text),
  status: field('Status', status),
  since: field('Since', count),
  /** The strip up to `since`. See strip.ts. */
  past: field('Past', text),
  /** The checks of this instance or node itself, sorted by ID. */
  checks: field('Checks', list(checkState)),
  ...stamps,
  /** The most recent failures, oldest first. See flapping.ts. */
  failures: optional(field('Failures', list(failure))),
  flappingSince: optional(field('FlappingSince', count)),
  /** Only services have the next five fields (but see restore.ts). A service with a loss and no instances is gone. */
  loss: optional(field('Loss', orNil(loss))),
  flappingInstance: optional(field('FlappingInstance', orNil(flappingInstance))),
  /** When a failure left the service without a healthy instance, unless it has been healthy or in maintenance since. Use `outageOf`. */
  outageSince: optional(field('OutageSince', count)),
  /** The losses that preceded `loss` on other nodes, newest first. */
  earlierLosses: optional(field('EarlierLosses', list(loss))),
  /** The service is in maintenance only because an instance has left that no operator had drained. */
  isUnplanned: optional(field('Unplanned', flag)),
  /** Only for a service or a node that fails. See incident-start.ts. */
  incidentSince: optional(field('IncidentSince', count)),
})
export type Timeline = TypeOf<typeof timeline>

export const limit = record({
  /** 0 while the history is disabled. */
  bytesMax: field('BytesMax', count),
  beganAt: field('BeganAt', count),
  /** The ID of the newest entry when the history was last turned off, so that no ID is used twice. */
  lastId: field('LastID', count),
  ...stamps,
  /** Set from `ruleLevels.historyStates` on. It has no effect, but the state hash covers it. */
  hasStates: optional(internal(flag)),
})
export type Limit = TypeOf<typeof limit>

export const worse = (a: Status, b: Status): Status => (statuses.indexOf(b) > statuses.indexOf(a) ? b : a)

/** In characters. */
export const outputLengthMax = 512

/** Copies the prefix, because a slice would keep the whole output in memory. */
export function cut(output: string): string {
  if (output.length <= outputLengthMax) return output
  return Buffer.from(`${output.slice(0, outputLengthMax - 1)}…`).toString()
}
