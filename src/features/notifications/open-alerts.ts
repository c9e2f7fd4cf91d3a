/** The announced failures of all watches, grouped by the service, node or condition that someone has to look at. Pure. */
import type { Steps } from '../../base/steps.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import { newestOf } from './announced.ts'
import { announcedKey, changeOf, conditionOf, isCondition, isOfNode, isWhole } from './records.ts'
import { ownerKey, serviceOf, subjectKey, triggersOf } from './records.ts'
import type { Announced, Change, Failure, Outgoing, Queued } from './records.ts'
import { textOf, titleOf, type TextLimit } from './text.ts'

export interface AlertRecords {
  readonly announced: readonly Announced[]
  readonly queue: readonly Queued[]
}

interface AlertMessage {
  readonly Watch: string
  readonly Title: string
  readonly Text: string
  readonly Pending: boolean
}

export interface OpenAlert {
  readonly Kind: 'service' | 'node' | 'condition'
  readonly Name: string
  readonly Peer?: string
  readonly Status: Failure['status']
  readonly Since: string
  readonly Messages: readonly AlertMessage[]
}

interface Subject {
  readonly rows: [Announced, ...Announced[]]
  status: Failure['status']
  since: number
}

const room: TextLimit = { bytesMax: 2_000, bytesOf: (text) => Buffer.byteLength(text) }

const criticalFirst = (a: Pick<Failure, 'status'>, b: Pick<Failure, 'status'>): number =>
  Number(b.status === 'critical') - Number(a.status === 'critical')

/** Critical alerts come first, and among those the newest. */
export function* openAlerts(
  { announced, queue }: AlertRecords,
  datacenter: string,
  limit: number,
): Steps<{ total: number; alerts: readonly OpenAlert[] }> {
  const subjects = yield* subjectsOf(announced)
  const shown = subjects.sort((a, b) => criticalFirst(a, b) || b.since - a.since).slice(0, limit)
  const pending = new Set<string>()
  for (const message of shown.length > 0 ? queue : [])
    for (const change of triggersOf(message))
      yield pending.add(announcedKey({ ...change, watch: message.watch }))
  const alerts: OpenAlert[] = []
  for (const { rows, status, since } of shown) {
    const messages: AlertMessage[] = []
    for (const [watch, own] of Map.groupBy(rows, (row) => row.watch)) {
      const message = messageOf(watch, own)
      yield messages.push({
        Watch: watch,
        Title: titleOf(message, datacenter),
        Text: textOf(message, room),
        Pending: pending.size > 0 && own.some((row) => pending.has(announcedKey(row))),
      })
    }
    alerts.push({ ...nameOf(rows[0]), Status: status, Since: timeOfSeconds(since), Messages: messages })
  }
  return { total: subjects.length, alerts }
}

function* subjectsOf(announced: readonly Announced[]): Steps<Subject[]> {
  const subjects = new Map<string, Subject>()
  for (const row of announced) {
    yield
    const known = subjects.get(subjectKey(row))
    if (known) {
      known.rows.push(row)
      known.since = Math.min(known.since, row.since)
      if (row.status === 'critical') known.status = row.status
    } else subjects.set(subjectKey(row), { rows: [row], status: row.status, since: row.since })
  }
  return [...subjects.values()]
}

function nameOf(row: Failure): Pick<OpenAlert, 'Kind' | 'Name' | 'Peer'> {
  if (isCondition(row)) {
    const { code, peer } = conditionOf(row)
    return { Kind: 'condition', Name: code, ...(peer && { Peer: peer }) }
  }
  return isOfNode(row) ? { Kind: 'node', Name: row.node } : { Kind: 'service', Name: serviceOf(row) }
}

/** Delivered messages are not kept, so this rebuilds one from the rows that they have left open. */
function messageOf(watch: string, rows: readonly Announced[]): Outgoing {
  const newest = newestOf(rows)
  const event = (['gone', 'flapping'] as const).find((kind) => newest && isWhole(newest, kind)) ?? 'failure'
  const changes = [...Map.groupBy(rows, ownerKey).values()].flatMap(changesOf)
  return { watch, sequence: 0, id: '', event, time: 0, changes }
}

/** A text describes a service by its first row: the worst one, with the health that was announced last. */
function changesOf(rows: readonly Announced[]): Change[] {
  const facts = newestOf(rows)?.facts
  return rows
    .toSorted((a, b) => criticalFirst(a, b) || b.modifyIndex - a.modifyIndex)
    .map((row, at) =>
      changeOf(at === 0 && facts ? { ...row, facts: { ...facts, notes: row.facts?.notes ?? '' } } : row),
    )
}
