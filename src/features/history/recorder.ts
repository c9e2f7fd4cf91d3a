/** Compares an instance or a node with its timeline, and writes the difference to the history. */
import type { CheckRecord } from '../../state/index.ts'
import type { StateWriter } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import type { EntryLog } from './entry-log.ts'
import { entryOverheadBytes, hashOfCheck } from './eviction.ts'
import { worse, type CheckState, type Entry, type Limit, type Status, type Timeline } from './records.ts'
import type { Moment, Observation, Timelines } from './timelines.ts'

/** In characters. */
export const outputLengthMax = 512

export interface Recording extends Moment {
  readonly catalog: StateWriter['catalog']
  readonly timelines: Timelines
  /** Undefined at the beginning of the history, when what exists already gets a timeline but no entry. */
  readonly log: EntryLog | undefined
  readonly limit: Limit
}

/** The part of an entry that says what happened. */
type Change = Pick<Entry, 'kind' | 'checkId' | 'checkName' | 'from' | 'to' | 'output' | 'isInherited'>

const noChecks: readonly CheckState[] = []

/** The empty `serviceId` means the node, which the caller must record before its instances. */
export function record(recording: Recording, node: string, serviceId: string): void {
  const { catalog, timelines, time } = recording
  const host = catalog.host(node)
  const serviceName = serviceId === '' ? host && '' : host?.instance(serviceId)?.service.name
  const onNode = timelines.on(node)
  let old = onNode?.get(serviceId)
  if (old && old.serviceName !== serviceName) {
    const gone: Observation = { ...old, status: '', checks: noChecks }
    append(recording, old, gone, membership(old.status, ''))
    timelines.update(old, gone, recording)
    old = undefined
  }
  if (!host || serviceName === undefined) return
  const { checks, changes } = compare(old?.checks, host.shownChecksOf(serviceId), time)
  let status: Status = (serviceId !== '' && onNode?.get('')?.status) || 'passing'
  for (const check of checks) status = worse(status, check.status)
  if (old?.status === status && changes.length === 0 && old.node === host.record.name) return
  const seen = { node: host.record.name, serviceId, serviceName, status, checks }
  if (!old) append(recording, old, seen, membership('', status))
  else if (changes.length === 0 && old.status !== status) changes.push(...inherited(recording, node, status))
  for (const change of changes) append(recording, old, seen, change)
  timelines.update(old, seen, recording)
}

/** Both lists are sorted by ID. The passing checks of a new instance or node are no changes. */
function compare(
  known: readonly CheckState[] | undefined,
  current: readonly CheckRecord[],
  time: number,
): { readonly checks: readonly CheckState[]; readonly changes: Change[] } {
  const changes: Change[] = []
  const before = known ?? noChecks
  let at = 0
  const removeUntil = (id?: string): void => {
    for (let gone = before[at]; gone && (id === undefined || gone.id < id); gone = before[++at])
      changes.push(checkChange(gone, gone.status, '', ''))
  }
  const checks = current.map((check) => {
    const { id, name } = check
    removeUntil(id)
    const old = before[at]?.id === id ? before[at++] : undefined
    const status: Status = isMaintenance(id) && check.status === 'critical' ? 'maintenance' : check.status
    if (old?.status === status) return old
    const output = isMaintenance(id) ? check.notes : check.output
    if (known || status !== 'passing') changes.push(checkChange(check, old?.status ?? '', status, output))
    return { id, name, status, since: time }
  })
  removeUntil()
  return { checks: checks.length > 0 ? checks : noChecks, changes }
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

function membership(from: Status, to: Status): Change {
  const kind = to === '' ? 'deregistration' : 'registration'
  return { kind, checkId: '', checkName: '', from, to, output: '', isInherited: false }
}

/** The copy frees the long output, which a slice would keep in memory. */
function cut(output: string): string {
  if (output.length <= outputLengthMax) return output
  return Buffer.from(`${output.slice(0, outputLengthMax - 1)}…`).toString()
}

/** Finds the check of the node that this log entry has changed, preferably the one that gave the instance its status. */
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
  { kind, checkId, checkName, from, to, output, isInherited }: Change,
): void {
  if (!log) return
  const id = Math.max(log.lastId, limit.lastId) + 1
  const names = node.length + serviceId.length + serviceName.length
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
      bytes: entryOverheadBytes + names + checkId.length + checkName.length + output.length,
      checkHash: hashOfCheck(node, checkId),
      createIndex: index,
      modifyIndex: index,
    },
    limit.bytesMax,
  )
}
