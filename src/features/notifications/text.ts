/** The title and the text of a message, as people read them. Pure. */
import { printable } from '../../base/syntax/printable.ts'
import { causeOf, isOfNode, serviceOf, wholeChecks } from './records.ts'
import type { Change, Facts, Outgoing } from './records.ts'

/** How much room a text has. */
export interface Room {
  readonly bytesMax: number
  /** Its size at the receiver. */
  bytesOf(this: void, text: string): number
}

const lineLengthMax = 400
const namesMax = 3
/** The characters for an output or for notes. A text takes the first of these with which all its lines fit. */
const detailLengths = [256, 100, 40, 0]

const distinct = (names: readonly string[]): string[] => [...new Set(names)].filter((name) => name !== '')

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

/** Keeps the output of a check from posing as further lines of the message. */
export function oneLine(text: string, lengthMax = lineLengthMax): string {
  const line = printable(text.replaceAll(/\s+/g, ' ').trim())
  return line.length > lengthMax ? `${line.slice(0, lengthMax - 1)}…` : line
}

/** Cuts the text at its end until it fits. */
export function fitted(text: string, { bytesMax, bytesOf }: Room): string {
  let [result, length] = [text, text.length]
  while (length > 0 && bytesOf(result) > bytesMax) {
    length = Math.floor(length * 0.9)
    result = `${text.slice(0, length).toWellFormed()}…`
  }
  return result
}

export const worstOf = (changes: readonly Change[]): Change['status'] =>
  changes.some(({ status }) => status === 'critical') ? 'critical' : 'warning'

/** The changes of one service and its sidecars. */
export interface ServiceChanges {
  readonly name: string
  readonly facts: Facts | undefined
  readonly changes: readonly [Change, ...Change[]]
}

const hasNoneHealthy = (facts: Facts | undefined): boolean => facts?.healthy === 0

/** Services without a healthy instance come first. A sidecar speaks for its service only if the service has no change. */
export function byService(changes: readonly Change[]): readonly ServiceChanges[] {
  const ofServices = changes.filter(({ serviceName }) => serviceName !== '')
  return [...Map.groupBy(ofServices, serviceOf)]
    .map(([name, all]) => {
      const rank = (each: Change): number => (each.isInherited ? 2 : 0) + (each.serviceName === name ? 0 : 1)
      const sorted = all.toSorted((a, b) => rank(a) - rank(b)) as [Change, ...Change[]]
      return { name, facts: sorted[0].facts, changes: sorted }
    })
    .toSorted((a, b) => Number(hasNoneHealthy(b.facts)) - Number(hasNoneHealthy(a.facts)))
}

/** A service without instances has not recovered, and neither has a failed node that was removed. */
const isUnrecovered = ({ serviceName, facts, checkId, reason }: Change): boolean =>
  (serviceName !== '' && facts?.instances === 0) || (checkId === 'serfHealth' && reason === 'deregistered')

export function titleOf({ event, changes }: Outgoing, datacenter: string): string {
  if (event === 'test') return `[TEST] ${datacenter}: a trial message`
  if (event === 'skipped') return `[SKIPPED] ${datacenter}: this receiver has refused a message`
  if (event === 'blocked') return `[BLOCKED] ${datacenter}: failures are not announced`
  const status = worstOf(changes)
  const ending = changes.every(isUnrecovered) ? 'closed' : 'resolved'
  const labels = {
    failure: status,
    reminder: `still ${status}`,
    recovery: ending,
    gone: event,
    flapping: event,
  }
  return oneLine(`[${labels[event].toUpperCase()}] ${datacenter}: ${subjectOf(changes)}`)
}

function subjectOf(changes: readonly Change[]): string {
  const services = byService(changes)
  const [first] = changes
  const [only] = services
  if (only && !changes.some(isOfNode)) {
    if (services.length > 1) return `${services.length} services${downAmong(services)}`
    if (only.facts?.instances === 0) return `${labelOf(only)} has no instance`
    if (only.facts) return `${labelOf(only)} is ${healthOf(only.facts)}`
    const instances = new Set(changes.map(({ node, serviceId }) => `${node} ${serviceId}`)).size
    return `check "${only.changes[0].checkName}" of ${only.name} on ${counted(instances, 'instance')}`
  }
  const nodes = distinct(changes.map(({ node }) => node))
  const where = nodes.length === 1 ? `node ${nodes[0]}` : `${nodes.length} nodes`
  const affected = only ? `, with ${counted(services.length, 'service')}${downAmong(services)}` : ''
  if (!first || new Set(changes.map(causeOf)).size > 1) return `several checks on ${where}${affected}`
  return first.checkId === 'serfHealth' || first.checkId === wholeChecks.flapping.id
    ? where + affected
    : `check "${first.checkName}" on ${where}${affected}`
}

/** The counts of a sidecar must not pass for those of its service. */
const labelOf = ({ name, changes: [first] }: ServiceChanges): string =>
  first.serviceName === name ? name : `${name} (sidecar)`

function downAmong(services: readonly ServiceChanges[]): string {
  const count = services.filter(({ facts }) => facts?.state === 'down').length
  return count > 0 ? ` (${count} down)` : ''
}

function healthOf({ state, healthy, instances }: Facts): string {
  if (instances === 0) return state === '' ? 'no instance' : `${state}, no instance`
  return `${state === 'maintenance' ? 'in maintenance' : state}, ${healthy} of ${instances} healthy`
}

const endings = {
  passing: 'passes again',
  deregistered: 'was deregistered',
  maintenance: 'is in maintenance',
  excluded: 'no longer matches this watch',
} as const

const wholeByCheck = new Map<string, (typeof wholeChecks)[keyof typeof wholeChecks]>(
  Object.values(wholeChecks).map((each) => [each.id, each]),
)

function predicateOf({ serviceId, checkId, checkName, status, reason }: Change): string {
  const whole = serviceId === '' ? wholeByCheck.get(checkId) : undefined
  if (!whole) return `check "${checkName}" ${reason === '' ? `is ${status}` : endings[reason]}`
  return reason === '' ? whole.begins : reason === 'passing' ? whole.ends : endings[reason]
}

/** One sentence for one row. */
export function summaryOf(change: Change): string {
  const { node, serviceId, serviceName } = change
  const subject = serviceId === '' ? node || serviceName : `${serviceId} on ${node}`
  return oneLine(subject === '' ? change.checkName : `${subject}: ${predicateOf(change)}`)
}

interface Line {
  readonly name: string
  readonly head: string
  readonly output: string
  readonly notes: string
}

function nodeLines(changes: readonly Change[]): Line[] {
  const keyOf = ({ node, checkId }: Change): string => JSON.stringify([node, checkId])
  const own = new Set(changes.filter(({ serviceId }) => serviceId === '').map(keyOf))
  // An instance may have left while the check of its node passes again.
  const groups = Map.groupBy(
    changes.filter((each) => isOfNode(each) && (each.serviceId === '' || !own.has(keyOf(each)))),
    (each) => `${each.reason || each.status} ${each.checkId}`,
  )
  return [...groups.values()].map((group) => {
    const first = group[0] as Change
    const nodes = distinct(group.map(({ node }) => node))
    const more = nodes.length > namesMax ? ` and ${nodes.length - namesMax} more` : ''
    const name = nodes.slice(0, namesMax).join(', ') + more
    const head = `${name}: ${predicateOf({ ...first, serviceId: '' })}`
    return { name, head, output: first.output, notes: first.facts?.notes ?? '' }
  })
}

function serviceLine(service: ServiceChanges): Line {
  const { name, facts, changes } = service
  const [first] = changes
  const start = `${labelOf(service)}: ${facts ? `${healthOf(facts)}; ` : ''}`
  const ofSame = changes.filter(({ serviceName }) => serviceName === first.serviceName)
  const others =
    new Set(ofSame.filter(({ node }) => node !== '').map((each) => `${each.node} ${each.serviceId}`)).size - 1
  const where = `${first.serviceId} on ${first.node}${others > 0 ? ` and ${others} more` : ''}`
  if (first.isInherited) return { name, head: start + where, output: '', notes: '' }
  const notes = first.facts?.notes ?? ''
  if (first.node !== '')
    return { name, head: `${start}${where}: ${predicateOf(first)}`, output: first.output, notes }
  const what = first.reason === '' && first.output !== '' ? '' : `it ${predicateOf(first)}`
  return { name, head: (start + what).trimEnd(), output: first.output, notes }
}

function written({ head, output, notes }: Line, detailLength: number): string {
  const detail = (label: string, text: string): string =>
    text.trim() === '' || detailLength === 0 ? '' : label + oneLine(text, detailLength)
  return (
    oneLine(head.replace(/;$/, '')) +
    detail(head.endsWith(';') ? '; ' : ': ', output) +
    detail(' | Notes: ', notes)
  )
}

/** One line for each check of nodes, and one for each service. Where room is short, details go first and names last. */
export function textOf({ event, changes }: Outgoing, room: Room): string {
  if (event === 'test' || event === 'skipped' || event === 'blocked')
    return fitted(changes[0]?.output || 'See proconsul notifications list', room)
  const lines = [...nodeLines(changes), ...byService(changes).map(serviceLine)]
  for (const length of detailLengths) {
    const text = lines.map((line) => written(line, length)).join('\n')
    if (room.bytesOf(text) <= room.bytesMax) return text
  }
  const kept: string[] = []
  let bytes = 0
  for (const line of lines) {
    const text = written(line, 100)
    bytes += room.bytesOf(text) + 1
    if (bytes > room.bytesMax / 2) break
    kept.push(text)
  }
  const rest = lines.slice(kept.length).map(({ name }) => oneLine(name))
  const start = kept.length > 0 ? `… and ${rest.length} more: ` : ''
  return fitted([...kept, start + rest.join(', ')].join('\n'), room)
}
