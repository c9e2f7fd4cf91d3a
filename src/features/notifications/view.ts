/** A message as receivers and templates see it. Pure. */
import { printable } from '../../base/syntax/printable.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import { causeOf, changeOf, isOfNode, type Change, type Failure, type Message } from './records.ts'
import type { View } from './template.ts'

export interface Delivery {
  readonly datacenter: string
  /** In seconds since 1970. A receiver such as Alertmanager may drop a failure that it has not heard of again by then. */
  readonly validUntil: number
}

const linesMax = 12
const namesMax = 8
const lineLengthMax = 400

export function viewOf(message: Message, { datacenter, validUntil }: Delivery): View {
  const { id, watch, event, time, changes } = message
  const isRecovery = event === 'recovery'
  const status = changes.some((each) => each.status === 'critical') ? 'critical' : 'warning'
  const label = { failure: status, reminder: `still ${status}`, recovery: 'resolved' }[event].toUpperCase()
  return {
    ID: id,
    Watch: watch,
    Datacenter: datacenter,
    Event: event,
    IsRecovery: isRecovery,
    Time: timeOfSeconds(time),
    Status: status,
    Title: oneLine(`[${label}] ${datacenter}: ${subjectOf(changes)}`),
    Text: textOf(changes),
    Count: changes.length,
    Checks: changes.map((change, at) => ({
      Node: change.node,
      ServiceID: change.serviceId,
      ServiceName: change.serviceName,
      CheckID: change.checkId,
      CheckName: change.checkName,
      Inherited: change.isInherited,
      Status: change.status,
      Previous: change.previous,
      Reason: change.reason,
      Output: change.output,
      Summary: oneLine(summaryOf(change)),
      // The clock of an earlier leader may have been ahead.
      Since: timeOfSeconds(Math.min(change.since, time)),
      EndsAt: timeOfSeconds(isRecovery ? time : validUntil),
      Last: at === changes.length - 1,
    })),
  }
}

const distinct = (names: readonly string[]): string[] => [...new Set(names)].filter((name) => name !== '')

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

function subjectOf(changes: readonly Change[]): string {
  const [first] = changes
  const nodes = distinct(changes.map(({ node }) => node))
  const services = distinct(changes.map(({ serviceName }) => serviceName))
  const where = nodes.length === 1 ? `node ${nodes[0]}` : `${nodes.length} nodes`
  const affected = services.length > 0 ? `, with ${counted(services.length, 'service')}` : ''
  if (!first || new Set(changes.map(causeOf)).size > 1) return `several checks on ${where}${affected}`
  if (!isOfNode(first))
    return `check "${first.checkName}" of ${first.serviceName} on ${counted(changes.length, 'instance')}`
  return first.checkId === 'serfHealth'
    ? where + affected
    : `check "${first.checkName}" on ${where}${affected}`
}

const endings = {
  passing: 'passes again',
  deregistered: 'was deregistered',
  maintenance: 'is in maintenance',
  excluded: 'no longer matches this watch',
} as const

function summaryOf({ node, serviceId, checkName, status, reason }: Change): string {
  const subject = serviceId === '' ? node : `${serviceId} on ${node}`
  return `${subject}: check "${checkName}" ${reason === '' ? `is ${status}` : endings[reason]}`
}

/** One line for each check. The check of a node names the services that it affects. */
function textOf(changes: readonly Change[]): string {
  const groups = [
    ...Map.groupBy(changes, (each) =>
      isOfNode(each) ? JSON.stringify([each.node, each.checkId, each.reason]) : each,
    ).values(),
  ]
  const lines = groups.slice(0, linesMax).map((group) => {
    const first = group[0] as Change
    const services = isOfNode(first) ? distinct(group.map(({ serviceName }) => serviceName)) : []
    const more = services.length > namesMax ? ` and ${services.length - namesMax} more` : ''
    const affected =
      services.length > 0 ? ` (services: ${services.slice(0, namesMax).join(', ')}${more})` : ''
    const summary = summaryOf(isOfNode(first) ? { ...first, serviceId: '' } : first) + affected
    return oneLine(first.output === '' ? summary : `${summary}: ${first.output}`)
  })
  if (groups.length > linesMax) lines.push(`… and ${groups.length - linesMax} more`)
  return lines.join('\n')
}

/** Keeps the output of a check from posing as further lines of the message. */
export function oneLine(text: string): string {
  const line = printable(text.replaceAll(/\s+/g, ' ').trim())
  return line.length > lineLengthMax ? `${line.slice(0, lineLengthMax - 1)}…` : line
}

/** One view for each shape that a message can have. The settings try templates with them. */
export function exampleViews(): readonly [View, ...View[]] {
  const failure: Failure = {
    node: 'host-1',
    serviceId: 'shop-1',
    serviceName: 'shop',
    checkId: 'service:shop-1',
    checkName: 'HTTP',
    isInherited: false,
    status: 'critical',
    since: 0,
    output: 'timeout',
  }
  const ofNode = { ...failure, serviceId: '', serviceName: '', output: '' }
  const several = [changeOf(ofNode), changeOf({ ...failure, isInherited: true }, { previous: 'warning' })]
  const view = (event: Message['event'], changes: readonly Change[]): View =>
    viewOf(
      { watch: 'default', sequence: 1, id: 'id', event, time: 0, changes },
      { datacenter: 'dc1', validUntil: 0 },
    )
  return [
    view('failure', [changeOf(failure)]),
    view('failure', several),
    view('recovery', [changeOf(failure, { reason: 'passing' })]),
    view(
      'recovery',
      [ofNode, failure].map((each) => changeOf(each, { reason: 'deregistered' })),
    ),
  ]
}
