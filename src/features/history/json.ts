/** Entries and timelines as the API shows them. */
import type { Field, Fields } from '../../api/filter/fields.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { Entry, Timeline } from './records.ts'
import { dayUntil } from './strip.ts'

export type EntryJson = ReturnType<typeof entryJson>

export function entryJson(entry: Entry) {
  return {
    ID: entry.id,
    Index: entry.createIndex,
    Time: timeOfSeconds(entry.time),
    Kind: entry.kind,
    Node: entry.node,
    ServiceID: entry.serviceId,
    ServiceName: entry.serviceName,
    CheckID: entry.checkId,
    CheckName: entry.checkName,
    From: entry.from,
    To: entry.to,
    Output: entry.output,
    StatusBefore: entry.statusBefore,
    Status: entry.status,
    Inherited: entry.isInherited,
  }
}

/** In seconds since 1970. */
export interface Period {
  readonly beganAt: number
  readonly now: number
}

export function timelineJson(timeline: Timeline, { beganAt, now }: Period): object {
  const since = (time: number): object => ({ Since: timeOfSeconds(time), SinceIsExact: time !== beganAt })
  return {
    Node: timeline.node,
    ServiceID: timeline.serviceId,
    ServiceName: timeline.serviceName,
    Status: timeline.status,
    ...since(timeline.since),
    Strip: dayUntil(timeline, now),
    Checks: timeline.checks.map((check) => ({
      CheckID: check.id,
      Status: check.status,
      ...since(check.since),
    })),
  }
}

const each = (field: Field, ...names: readonly string[]): Fields =>
  Object.fromEntries(names.map((name) => [name, field]))

const subjectFields = each({ kind: 'text' }, 'Node', 'ServiceID', 'ServiceName', 'Status')

export const entryFields: Fields = {
  ...subjectFields,
  ...each({ kind: 'text' }, 'Time', 'Kind', 'CheckID', 'CheckName', 'From', 'To', 'Output', 'StatusBefore'),
  ...each({ kind: 'number' }, 'ID', 'Index'),
  Inherited: { kind: 'flag' },
}

export const timelineFields: Fields = {
  ...subjectFields,
  ...each({ kind: 'text' }, 'Since', 'Strip'),
  Checks: { kind: 'rows', fields: each({ kind: 'text' }, 'CheckID', 'Status', 'Since') },
}
