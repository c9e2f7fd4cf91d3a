/** Rows and messages that were stored below format level 6 have no keys: each service or node had one alert per severity. Pure. */
import { alarmOf, announcedBy, isOutage } from './announced.ts'
import { ownerKey, serviceOf, subjectKey, triggersOf } from './records.ts'
import type { Announced, Change, Failure, Queued } from './records.ts'

/** A key is a severity, a space, and a subject or an ID. */
export const alertOf = (row: Failure): string => row.alert ?? `${row.status} ${subjectKey(row)}`

/** Release 0.6.0 opened this second alert when a degraded service went down. */
export const outageAlertOf = (row: Failure): string => `outage service ${serviceOf(row)}`

/** The alerts to resolve before a message without stored keys triggers its own. `announced` reflects the whole queue. */
export function inferredResolves(message: Queued, announced: readonly Announced[]): readonly string[] {
  const { event, changes, createIndex } = message
  const open = new Set(announced.map(alertOf))
  const before = Map.groupBy(
    announced.filter(({ modifyIndex }) => modifyIndex < createIndex),
    ownerKey,
  )
  const closed = changes.flatMap((change) => {
    const status = event === 'recovery' ? change.status : change.previous
    return status === '' ? [] : alertOf({ ...change, status })
  })
  const isOutageOver = (change: Change): boolean => {
    const key = `critical service ${serviceOf(change)}`
    return open.has(key) ? change.facts?.healthy !== 0 && event !== 'failure' : closed.includes(key)
  }
  // An open alert pages only if it is resolved first. A repeated row may have replaced the one that reported the service's return.
  const isNewOutage = (change: Change): boolean =>
    change.serviceName !== '' &&
    change.status === 'critical' &&
    isOutage(announcedBy(change)) &&
    ((change.previous === 'critical' && event !== 'gone') ||
      !isOutage(alarmOf(before.get(ownerKey(change)) ?? [])))
  const keys = [
    ...changes.filter(isOutageOver).map(outageAlertOf),
    ...closed.filter((key) => !open.has(key)),
    ...triggersOf(message).filter(isNewOutage).map(alertOf),
  ]
  return [...new Set(keys)]
}
