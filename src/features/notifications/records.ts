/** The replicated records of notifications. Times are the leader's, in seconds since 1970. */
import { field, record, stamps } from '../../records/record.ts'
import { choice, count, flag, list, text, type TypeOf } from '../../records/types.ts'
import type { Unstamped } from '../../state/schema/table.ts'

const failureFields = {
  node: field('Node', text),
  /** Empty if the failure concerns the node itself. */
  serviceId: field('ServiceID', text),
  serviceName: field('ServiceName', text),
  checkId: field('CheckID', text),
  checkName: field('CheckName', text),
  /** The check belongs to the node of this instance. */
  isInherited: field('Inherited', flag),
  status: field('Status', choice('warning', 'critical')),
  since: field('Since', count),
  output: field('Output', text),
}
const failure = record(failureFields)
/** One failing check, as it affects one instance or node. */
export type Failure = TypeOf<typeof failure>

/** A failure that a watch has queued or delivered, without a recovery so far. */
export const announced = record({ watch: field('Watch', text), ...failureFields, ...stamps })
export type Announced = TypeOf<typeof announced>

const change = record({
  ...failureFields,
  /** The status of an earlier message that this failure replaces. */
  previous: field('Previous', choice('', 'warning', 'critical')),
  /** Why a failure has ended. `excluded` means that the filter or the token no longer selects it. */
  reason: field('Reason', choice('', 'passing', 'deregistered', 'maintenance', 'excluded')),
})
export type Change = TypeOf<typeof change>

/** A message that the receiver has not accepted yet. */
export const queued = record({
  watch: field('Watch', text),
  /** Orders the queue of the watch. */
  sequence: field('Sequence', count),
  id: field('ID', text),
  event: field('Event', choice('failure', 'recovery', 'reminder')),
  time: field('Time', count),
  changes: field('Changes', list(change)),
  ...stamps,
})
export type Queued = TypeOf<typeof queued>
export type Message = Unstamped<Queued>

export const failureKey = ({ node, serviceId, serviceName, checkId }: Failure): string =>
  JSON.stringify([node, serviceId, serviceName, checkId])

export const announcedKey = (row: Unstamped<Announced>): string => `${row.watch} ${failureKey(row)}`

export const messageKey = ({ watch, sequence, id }: Message): string =>
  `${watch} ${String(sequence).padStart(16, '0')} ${id}`

export const isOfNode = ({ serviceId, isInherited }: Failure): boolean => serviceId === '' || isInherited

/** Failures share a cause if the same check fails on several nodes, or on several instances of a service. */
export const causeOf = (each: Failure): string =>
  JSON.stringify(isOfNode(each) ? [each.checkId] : [each.serviceName, each.checkName])

/** Drops all further fields. */
export function failureOf(source: Failure): Failure {
  const { node, serviceId, serviceName, checkId, checkName, isInherited, status, since, output } = source
  return { node, serviceId, serviceName, checkId, checkName, isInherited, status, since, output }
}

export const changeOf = (source: Failure, { previous = '', reason = '' }: Partial<Change> = {}): Change => ({
  ...failureOf(source),
  previous,
  reason,
})
