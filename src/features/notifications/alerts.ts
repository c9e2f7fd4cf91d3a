/**
 * Alerts are for a stateful receiver such as PagerDuty, which pages nobody for a key that is open. Each open row and each announced outage
 * holds one alert, which resolves with its last holder. A row joins an alert about the same problem, but a new outage always gets a new one. Pure.
 */
import type { Ledger } from './ledger.ts'
import {
  failureKey,
  failureOf,
  outageKey,
  ownerKey,
  serviceKey,
  serviceOf,
  subjectKey,
  triggersOf,
} from './records.ts'
import { isRelapse, isWhole, reportsOutage } from './records.ts'
import type { Announced, Change, Failure, Message, Outgoing } from './records.ts'
import { alertOf } from './subject-alerts.ts'
import type { QueueNotificationCommand } from './tables.ts'

type Holders = Pick<Ledger, 'announced' | 'outages'>

/** Assigns the alerts of a message. Messages with the same `groupId` share their new alerts. */
export function withAlerts(
  message: Message,
  ledger: Holders,
  groupId: string,
): Omit<QueueNotificationCommand, 'type'> {
  const { watch, event } = message
  const [rows, known] = [ledger.announced.where('watch', watch), ledger.outages.where('watch', watch)]
  const outageOf = (change: Change, serviceName: string): Announced | undefined =>
    ledger.outages.get(outageKey({ ...change, watch, node: '', serviceName }))
  const opened = triggersOf(message).filter(
    (change) => reportsOutage(change) && !outageOf(change, change.serviceName),
  )
  const outages = Array.from(
    new Map(opened.map((change) => [ownerKey(change), change])).values(),
    (change) => ({
      watch,
      ...failureOf(change),
      // A sidecar that follows its service is no news.
      alert: outageOf(change, serviceOf(change))?.alert ?? `critical ${groupId}`,
    }),
  )
  const page = outages.find(({ alert }) => alert === `critical ${groupId}`)?.alert ?? ''
  const joined = alertsToJoin(message, rows, (change) => outageOf(change, serviceOf(change)) !== undefined)
  const changes = message.changes.map((change) => ({
    ...change,
    alert: (needsNewAlert(change) ? undefined : joined(change)) ?? `${change.status} ${groupId}`,
  }))
  const changed = new Set(changes.map(failureKey))
  const { true: replaced = [], false: staying = [] } = Object.groupBy(
    rows,
    (row) => `${changed.has(failureKey(row))}`,
  )
  const resolves = unheld(replaced, [...staying, ...known, ...(event === 'recovery' ? [] : changes)])
  return { message: { ...message, changes, alerts: { page, resolves } }, outages }
}

/** A service that was emptied without a failure has no outage that could hold the new alert, so its row does. */
const needsNewAlert = (change: Change): boolean => isWhole(change, 'tooFew') && isRelapse(change)

/** A row keeps its alert. A new one joins that of its service or node, or during an announced outage, any of its service. */
function alertsToJoin(
  { changes }: Message,
  rows: readonly Announced[],
  isInOutage: (change: Change) => boolean,
): (change: Change) => string | undefined {
  const lookUp = (
    among: readonly Announced[],
    keyOf: (row: Failure) => string,
  ): ((row: Failure) => string | undefined) => {
    const alerts = new Map(among.map((row) => [`${row.status} ${keyOf(row)}`, alertOf(row)]))
    return (row) => alerts.get(`${row.status} ${keyOf(row)}`)
  }
  // A node that fails again must not join the rows that its services have kept open since the last time.
  const failedNodes = new Set(changes.filter(({ serviceName }) => serviceName === '').map(subjectKey))
  const current = rows.filter((row) => !row.isInherited || !failedNodes.has(subjectKey(row)))
  const [own, ofSubject, ofService] = [
    lookUp(rows, failureKey),
    lookUp(current, subjectKey),
    lookUp(rows, serviceKey),
  ]
  return (change) =>
    own(change) ??
    ofSubject(change) ??
    (isInOutage(change) && !failedNodes.has(subjectKey(change)) ? ofService(change) : undefined)
}

/** The alerts of `ended` that none of `holders` has. */
export function unheld(ended: readonly Failure[], holders: readonly Failure[]): readonly string[] {
  return [...new Set(ended.map(alertOf)).difference(new Set(holders.map(alertOf)))]
}

/** The requests for one message. Keys make them idempotent. */
export function alertEvents(message: Outgoing, resolves: readonly string[]): readonly Outgoing[] {
  const page = message.alerts?.page
  const triggers = Map.groupBy(
    triggersOf(message),
    (change) => (change.status === 'critical' && page) || alertOf(change),
  )
  const resolved = (key: string): Outgoing => {
    const status = key.startsWith('warning') ? 'warning' : 'critical'
    const own = message.changes.filter((change) => alertOf(change) === key)
    const changes = (own.length > 0 ? own : message.changes).map((change): Change => ({ ...change, status }))
    return { ...message, event: 'recovery', changes, alert: partsOf(key) }
  }
  return [
    ...resolves.map(resolved),
    ...Array.from(triggers, ([key, changes]) => ({ ...message, changes, alert: partsOf(key) })),
  ]
}

function partsOf(key: string): NonNullable<Outgoing['alert']> {
  const at = key.indexOf(' ')
  return [key.slice(at + 1), key.slice(0, at)]
}
