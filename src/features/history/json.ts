/** Entries and timelines as the API shows them. */
import type { Field, Fields } from '../../api/filter/fields.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { Entry, Loss, Timeline } from './records.ts'
import { isGone, memberState, outageOf, serviceState, stateSince, type Counts } from './states.ts'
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
    Cause: entry.cause ?? ('' as const),
    ExitCode: entry.exitCode,
  }
}

/** In seconds since 1970. */
export interface Period {
  readonly beganAt: number
  readonly now: number
}

/** A time that is further ahead was written by a leader with a wrong clock. */
const skewSecondsMax = 60

export type TimelineJson = ReturnType<typeof timelineJson>

/** `counts` is only set for a service. */
export function timelineJson(timeline: Timeline, { beganAt, now }: Period, counts: Counts | undefined) {
  const past = (time: number): number => (time > now + skewSecondsMax ? now : time)
  const since = (time: number) => ({
    Since: timeOfSeconds(past(time)),
    SinceIsExact: time !== beganAt && past(time) === time,
  })
  const outage = counts && outageOf(timeline)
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
    State: counts ? serviceState(timeline) : memberState(timeline),
    StateSince: timeOfSeconds(past(stateSince(timeline))),
    OutageSince: outage === undefined ? undefined : timeOfSeconds(past(outage)),
    IncidentSince: timeline.incidentSince ? timeOfSeconds(past(timeline.incidentSince)) : undefined,
    Instances: counts && countsJson(counts),
    Gone: timeline.loss && isCausedByLoss(timeline, counts) ? lossJson(timeline.loss) : undefined,
  }
}

/** Instances that are starting or in maintenance do not explain why a service is down. */
const isCausedByLoss = (timeline: Timeline, counts: Counts | undefined): boolean =>
  isGone(timeline) || (outageOf(timeline) !== undefined && counts?.critical === 0)

function countsJson(counts: Counts) {
  return {
    Total: counts.total,
    Healthy: counts.healthy,
    Passing: counts.passing,
    Warning: counts.warning,
    Critical: counts.critical,
    Starting: counts.starting,
    Maintenance: counts.maintenance,
  }
}

function lossJson(loss: Loss) {
  return {
    Time: timeOfSeconds(loss.time),
    Node: loss.node,
    ServiceID: loss.serviceId,
    Cause: loss.cause,
    ExitCode: loss.exitCode,
    Output: loss.output,
  }
}

const each = (field: Field, ...names: readonly string[]): Fields =>
  Object.fromEntries(names.map((name) => [name, field]))

const subjectFields = each({ kind: 'text' }, 'Node', 'ServiceID', 'ServiceName', 'Status')

export const entryFields: Fields = {
  ...subjectFields,
  ...each(
    { kind: 'text' },
    'Time',
    'Kind',
    'CheckID',
    'CheckName',
    'From',
    'To',
    'Output',
    'StatusBefore',
    'Cause',
  ),
  ...each({ kind: 'number' }, 'ID', 'Index', 'ExitCode'),
  Inherited: { kind: 'flag' },
}

export const timelineFields: Fields = {
  ...subjectFields,
  ...each({ kind: 'text' }, 'Since', 'Strip', 'State', 'StateSince'),
  Instances: {
    kind: 'object',
    fields: each(
      { kind: 'number' },
      'Total',
      'Healthy',
      'Passing',
      'Warning',
      'Critical',
      'Starting',
      'Maintenance',
    ),
  },
  Gone: {
    kind: 'object',
    fields: {
      ...each({ kind: 'text' }, 'Time', 'Node', 'ServiceID', 'Cause', 'Output'),
      ExitCode: { kind: 'number' },
    },
  },
  Checks: { kind: 'rows', fields: each({ kind: 'text' }, 'CheckID', 'Status', 'Since') },
}
