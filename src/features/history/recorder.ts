/** Compares an instance or a node with its timeline, and writes the difference to the history. */
import type { Host } from '../../state/catalog/host.ts'
import type { CheckRecord } from '../../state/index.ts'
import type { StateWriter } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { isDue, type EntryContext, type Observation, type Revision } from './continuation.ts'
import type { EntryLog } from './entry-log.ts'
import { entryOverheadBytes, hashOfCheck } from './eviction.ts'
import { labelsLength, labelsOf, leavingOf } from './loss.ts'
import {
  cut,
  worse,
  type CheckState,
  type Entry,
  type Limit,
  type Reason,
  type Status,
  type Timeline,
} from './records.ts'
import { undoneLoss } from './restore.ts'
import { isPartOfFailure, isShutdownMark, wasDrainedByOperator } from './shutdown.ts'
import { discardsOutput, startingUntil, contextOf, type StartupContext } from './starting.ts'
import { isFlapping, isGone } from './states.ts'
import type { Timelines } from './timelines.ts'
import { sidecarsOf, usualSidecarId, withInheritedMaintenance } from './sidecars.ts'

export interface Recording extends EntryContext {
  readonly catalog: StateWriter['catalog']
  readonly timelines: Timelines
  /** Undefined when the history is initialized: existing instances then get a timeline but no entry. */
  readonly log: EntryLog | undefined
  readonly limit: Limit
}

/** The part of an entry that describes what happened. */
type Change = Pick<
  Entry,
  | 'kind'
  | 'checkId'
  | 'checkName'
  | 'from'
  | 'to'
  | 'output'
  | 'isInherited'
  | 'cause'
  | 'exitCode'
  | 'labels'
>

const noChecks: readonly CheckState[] = []

/** The empty `serviceId` means the node, which the caller must record before its instances. */
export function record(recording: Recording, node: string, serviceId: string): void {
  const { catalog, timelines, time } = recording
  const host = catalog.host(node)
  const service = host?.instance(serviceId)?.service
  const serviceName = serviceId === '' ? host && '' : service?.name
  let old = timelines.on(node)?.get(serviceId)
  if (old && old.serviceName !== serviceName) {
    recordRemoval(recording, old)
    if (recording.hasOutages && host && !service && old.status === 'maintenance')
      for (const id of sidecarsOf(host, serviceId)) record(recording, node, id)
    old = undefined
  }
  if (!host || serviceName === undefined) return
  const { checks, changes, status } = observe(recording, host, serviceId, old)
  const isAsBefore = old?.status === status && changes.length === 0 && old.node === host.record.name
  if (old && isAsBefore && !isDue(old, time)) return
  const seen = { node: host.record.name, serviceId, serviceName, status, checks }
  if (!old) append(recording, old, seen, plainChange('registration', '', status))
  else if (changes.length === 0 && old.status !== status) changes.push(...inherited(recording, node, status))
  for (const change of changes) append(recording, old, seen, change)
  for (const revision of timelines.update(old, seen, recording)) announce(recording, revision)
  if (
    recording.hasOutages &&
    service &&
    !service.proxy &&
    affectsSidecars(recording, old ? undefined : seen, changes)
  )
    for (const id of sidecarsOf(host, serviceId)) record(recording, node, id)
}

interface Comparison {
  readonly checks: readonly CheckState[]
  readonly changes: Change[]
  readonly status: Status
}

/** Ignores the SDK's drain of an instance that was part of a failure before it, and still is. */
function observe(recording: Recording, host: Host, serviceId: string, old: Timeline | undefined): Comparison {
  const { timelines, time, hasStates, hasOutages, hasDepartures } = recording
  const onNode = timelines.on(host.record.name)
  const current = hasOutages ? withInheritedMaintenance(host, serviceId, old) : host.shownChecksOf(serviceId)
  const around = hasStates ? contextOf(host.instance(serviceId)?.service, current, time) : undefined
  const compareWith = (shown: readonly CheckRecord[]): Comparison => {
    const { checks, changes } = compare(old?.checks, shown, { time, around })
    let status: Status = (serviceId !== '' && onNode?.get('')?.status) || 'passing'
    for (const check of checks) status = worse(status, check.status)
    return { checks, changes, status }
  }
  const mark = hasDepartures && current.find(isShutdownMark)
  if (!mark) return compareWith(current)
  const unmarked = compareWith(current.filter((check) => check !== mark))
  // A sidecar inherits the mark only if it counts for its instance.
  const isIgnored =
    mark.serviceId === serviceId
      ? old &&
        [old, unmarked].every(({ status }) => isPartOfFailure(status, timelines.service(old.serviceName)))
      : onNode?.get(mark.serviceId)?.checks.every(({ id }) => id !== mark.id)
  return isIgnored ? unmarked : compareWith(current)
}

/** Maintenance has begun or ended, or `registered` may replace an instance that has left its sidecar in maintenance. */
function affectsSidecars(
  { timelines }: Recording,
  registered: Observation | undefined,
  changes: readonly Change[],
): boolean {
  const sidecar = registered && timelines.on(registered.node)?.get(usualSidecarId(registered.serviceId))
  return (
    sidecar?.status === 'maintenance' ||
    changes.some(({ kind, isInherited }) => kind === 'maintenance' && !isInherited)
  )
}

function recordRemoval(recording: Recording, old: Timeline): void {
  const { catalog, timelines, hasStates, hasDepartures = false } = recording
  const { node, serviceId, serviceName } = old
  const departure = catalog.departures.of(node, serviceId)
  const { reason, loss = undoneLoss(old, recording) } =
    hasStates && serviceId !== '' ? leavingOf(old, timelines.on(node)?.get(''), departure, recording) : {}
  const seen = {
    node,
    serviceId,
    serviceName,
    status: '',
    checks: noChecks,
    isLost: loss !== undefined,
    leftUndrained: hasDepartures && !wasDrainedByOperator(old, departure),
  } as const
  const labels = hasDepartures && loss && labelsOf(departure, recording)
  append(recording, old, seen, {
    ...plainChange('deregistration', old.status, '', reason),
    ...(labels && { labels }),
  })
  for (const revision of timelines.update(old, seen, recording, loss)) announce(recording, revision)
}

/** Writes the entries for a service that is gone now, and for flapping that begins or ends. */
export function announce(recording: Recording, { before, after }: Revision): void {
  if (!recording.hasStates || !before) return
  const addEvent = (kind: Entry['kind'], reason?: Reason): void =>
    append(recording, before, after, plainChange(kind, before.status, after.status, reason))
  // The same log entry may have registered a replacement instance.
  if (isGone(after) && !isGone(before) && !recording.catalog.hasService(after.serviceName))
    addEvent('gone', after.loss)
  if (isFlapping(before) !== isFlapping(after)) addEvent(isFlapping(after) ? 'flapping' : 'steady')
}

export function dismiss(recording: Recording, gone: Timeline, output: string): void {
  recording.timelines.dismiss(gone, recording)
  append(recording, gone, gone, { ...plainChange('dismissal', '', ''), output })
}

/** Both lists are sorted by ID. Passing and starting checks on a new instance or node do not count as changes. */
function compare(
  known: readonly CheckState[] | undefined,
  current: readonly CheckRecord[],
  { time, around }: { readonly time: number; readonly around: StartupContext | undefined },
): Omit<Comparison, 'status'> {
  const changes: Change[] = []
  const before = known ?? noChecks
  let at = 0
  const removeUntil = (id?: string): void => {
    for (let gone = before[at]; gone && (id === undefined || gone.id < id); gone = before[++at])
      changes.push(checkChange(gone, gone.status, '', ''))
  }
  const checks = current.map((check): CheckState => {
    const { id, name } = check
    removeUntil(id)
    const old = before[at]?.id === id ? before[at++] : undefined
    const shown: Status = isMaintenance(id) && check.status === 'critical' ? 'maintenance' : check.status
    const until = around && shown === 'critical' ? startingUntil(check, old, around) : 0
    const status: Status = until > 0 ? 'starting' : shown
    if (old?.status === status) return until > 0 ? { ...old, since: Math.min(old.since, time), until } : old
    if (known || (status !== 'passing' && status !== 'starting'))
      changes.push(checkChange(check, old?.status ?? '', status, outputOf(check, old, time)))
    const state = { id, name, status, since: time }
    if (until > 0) return { ...state, until }
    return around && discardsOutput(check) ? { ...state, isSilent: true } : state
  })
  removeUntil()
  return { checks: checks.length > 0 ? checks : noChecks, changes }
}

function outputOf(
  { id, status, notes, output }: CheckRecord,
  old: CheckState | undefined,
  time: number,
): string {
  if (isMaintenance(id)) return notes
  const isOverdue = old?.status === 'starting' && status === 'critical' && output === ''
  return isOverdue ? `no result within ${time - old.since} s` : output
}

const isMaintenance = (id: string): boolean =>
  id === '_node_maintenance' || id.startsWith('_service_maintenance:')

function checkChange(
  { id, name }: Pick<CheckState, 'id' | 'name'>,
  from: Status,
  to: Status,
  output: string,
): Change {
  const kind = id === 'serfHealth' ? 'node' : isMaintenance(id) ? 'maintenance' : 'check'
  return { kind, checkId: id, checkName: name, from, to, output: cut(output), isInherited: false }
}

function plainChange(kind: Entry['kind'], from: Status, to: Status, reason?: Reason): Change {
  const change = {
    kind,
    checkId: '',
    checkName: '',
    from,
    to,
    output: reason?.output ?? '',
    isInherited: false,
  }
  return reason ? { ...change, ...causeOf(reason) } : change
}

const causeOf = ({
  cause,
  exitCode,
}: Pick<Change, 'cause' | 'exitCode'>): Pick<Change, 'cause' | 'exitCode'> => ({
  ...(cause !== undefined && { cause }),
  ...(exitCode !== undefined && { exitCode }),
})

/** Finds the node check that this log entry changed, preferring the check that determines the instance's status. */
function inherited({ log, index }: Recording, node: string, status: Status): readonly Change[] {
  const causes = log?.nodeChangesAt(index).get(foldCase(node)) ?? []
  const cause =
    causes.find(({ to }) => to === status) ??
    causes.find((each) => each.from === each.statusBefore) ??
    causes[0]
  return cause ? [{ ...cause, isInherited: true }] : []
}

function append(
  { log, limit, index, time }: Recording,
  old: Timeline | undefined,
  { node, serviceId, serviceName, status }: Observation,
  change: Change,
): void {
  if (!log) return
  const { kind, checkId, checkName, from, to, output, isInherited, labels } = change
  const id = Math.max(log.lastId, limit.lastId) + 1
  const names = node.length + serviceId.length + serviceName.length
  const labelBytes = labels ? labelsLength(labels) : 0
  const statusBefore = old?.status ?? ''
  log.append(
    {
      id,
      time,
      kind,
      node,
      serviceId,
      serviceName,
      checkId,
      checkName,
      from,
      to,
      output,
      statusBefore,
      status,
      isInherited,
      bytes: entryOverheadBytes + names + checkId.length + checkName.length + output.length + labelBytes,
      checkHash: hashOfCheck(node, checkId),
      createIndex: index,
      modifyIndex: index,
      ...(change.cause && causeOf(change)),
      ...(labels && { labels }),
    },
    limit.bytesMax,
  )
}
