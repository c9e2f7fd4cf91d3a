/**
 * Turns a message into events for a stateful receiver such as PagerDuty, which keeps one alert per key and pages nobody for a
 * key that is already open. A service or node has one alert per severity, and a service that goes down while it has a critical
 * alert gets a third. Pure.
 */
import { failureKey, isOfNode, isReturn, serviceOf, subjectKey } from './records.ts'
import type { Announced, Change, Failure, Outgoing, Queued } from './records.ts'
import { alarmOf, isOutage, announcedBy } from './announced.ts'

type Row = Failure & Pick<Announced, 'modifyIndex'>
type Status = Change['status']

/** The critical alert comes last, so that a retry after a partial failure never opens it twice. */
const statuses: readonly Status[] = ['warning', 'critical']

/** `announced` already reflects `queue`, which starts with `message` unless that is a reminder or a notice. */
export function alertEvents(
  message: Outgoing,
  announced: readonly Row[],
  queue: readonly Queued[],
): readonly Outgoing[] {
  const { event, changes } = message
  const [first] = changes
  if (!first || message.sequence === 0) return [message]
  const subject = subjectKey(first)
  const services = new Set(changes.filter(({ serviceName }) => serviceName !== '').map(serviceOf))
  const isRelated = (row: Failure): boolean => subjectKey(row) === subject || services.has(serviceOf(row))
  const before = undone(announced.filter(isRelated), queue, isRelated)
  const after = undone(announced.filter(isRelated), queue.slice(1), isRelated)
  const has = (rows: readonly Row[], status: Status, key = subject): boolean =>
    rows.some((row) => row.status === status && subjectKey(row) === key)
  const opened = event === 'recovery' || isReturn(message) ? [] : changes
  const opens = (status: Status): boolean => opened.some((change) => change.status === status)
  const own = before.filter((row) => subjectKey(row) === subject)

  // Release 0.5.0 left an alert open until the last row of any severity had ended.
  const isOver = (status: Status): boolean =>
    !has(after, status) && (has(before, status) || !statuses.some((each) => has(after, each)))
  const isStale = (status: Status): boolean => opens(status) && own.length > 0 && !has(before, status)
  const resolved = statuses.filter((status) => isOver(status) || isStale(status))
  const ended = [...services].flatMap((name) => {
    const about = changes.filter((change) => serviceOf(change) === name)
    const key = `service ${name}`
    const isBack = about.every(({ facts }) => facts?.healthy !== 0) || !has(after, 'critical', key)
    return has(before, 'critical', key) && isBack ? about.slice(0, 1) : []
  })
  const escalates =
    !isOfNode(first) &&
    first.serviceName !== '' &&
    opened.some((change) => change.status === 'critical' && isOutage(announcedBy(change))) &&
    has(before, 'critical') &&
    !isOutage(alarmOf(own))

  const resolve = (change: Change, key: string, level: Status | 'outage'): Outgoing => {
    const status = level === 'warning' ? level : 'critical'
    const all = event === 'recovery' && key === subject ? changes : [change]
    return {
      ...message,
      event: 'recovery',
      changes: all.map((each) => ({ ...each, status })),
      alert: [key, level],
    }
  }
  const trigger = (status: Status): Outgoing => ({
    ...message,
    changes: opened.filter((change) => change.status === status),
    alert: [subject, status === 'critical' && escalates ? 'outage' : status],
  })
  return [
    ...ended.map((change) => resolve(change, `service ${serviceOf(change)}`, 'outage')),
    ...resolved.map((status) => resolve(first, subject, status)),
    ...statuses.filter(opens).map(trigger),
  ]
}

/** The rows as they were before these messages. A row that they closed or replaced shows no outage, which errs towards paging. */
function undone(
  announced: readonly Row[],
  messages: readonly Queued[],
  isRelated: (row: Failure) => boolean,
): readonly Row[] {
  const rows = new Map(announced.map((row) => [failureKey(row), row]))
  for (const { event, changes, createIndex: modifyIndex } of messages.toReversed()) {
    for (const { facts, ...change } of changes.filter(isRelated)) {
      const status = event === 'recovery' ? change.status : change.previous
      const health = facts && { facts: { ...facts, healthy: 1 } }
      if (status === '') rows.delete(failureKey(change))
      else rows.set(failureKey(change), { ...change, ...health, status, modifyIndex })
    }
  }
  return [...rows.values()]
}
