/** The title and the text of a message, as users read them. Pure. */
import { counted } from '../../base/counted.ts'
import { andMore, listSome } from '../../base/list-some.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { printable } from '../../formats/printable.ts'
import { causeOf, isCondition, isOfNode, isReturn, isWhole, serviceOf, wholeChecks } from './records.ts'
import { isOfPeer, namespaceOf, originOf, qualified, serviceKey, withoutNamespace } from './records.ts'
import type { Change, Facts, Outgoing } from './records.ts'

/** How much room a text has. */
export interface TextLimit {
  readonly bytesMax: number
  /** The text's size as the receiver counts it. */
  bytesOf(this: void, text: string): number
}

const lineLengthMax = 400
const namesMax = 3
/** Length limits for an output or notes. A text uses the first limit with which all of its lines fit. */
const detailLengths = [256, 100, 40, 0]

const distinct = (names: readonly string[]): string[] => [...new Set(names)].filter((name) => name !== '')

export function listed(names: readonly string[]): string {
  return listSome(names, namesMax)
}

/** Prevents check output from posing as additional lines of the message. */
export function oneLine(text: string, lengthMax = lineLengthMax): string {
  const line = printable(text.replaceAll(/\s+/g, ' ').trim())
  return line.length > lengthMax ? `${line.slice(0, lengthMax - 1)}…` : line
}

/** Truncates the text until it fits. */
export function fitted(text: string, { bytesMax, bytesOf }: TextLimit): string {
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

/** Services without a healthy instance come first. A sidecar represents its service only if the service itself has no change. */
export function byService(changes: readonly Change[]): readonly ServiceChanges[] {
  const ofServices = changes.filter(({ serviceName }) => serviceName !== '')
  return [...Map.groupBy(ofServices, serviceKey).values()]
    .map((all) => {
      const name = serviceOf(all[0] as Change)
      const rank = (each: Change): number => (each.isInherited ? 2 : 0) + (each.serviceName === name ? 0 : 1)
      const sorted = all.toSorted((a, b) => rank(a) - rank(b)) as [Change, ...Change[]]
      return { name, facts: sorted[0].facts, changes: sorted }
    })
    .toSorted((a, b) => Number(hasNoneHealthy(b.facts)) - Number(hasNoneHealthy(a.facts)))
}

/** A service without instances has not recovered, and neither has a failed node that was removed. */
const isUnrecovered = ({ serviceName, facts, checkId, reason }: Change): boolean =>
  (serviceName !== '' && facts?.instances === 0) || (checkId === 'serfHealth' && reason === 'deregistered')

/** Only a recovery with lost capacity has an output. */
const hasLostCapacity = (change: Change): boolean =>
  change.reason === '' ? isWhole(change, 'lost') : change.output !== ''

/** Undefined in `default`, and for a message about several namespaces. */
export function commonNamespace({ changes }: Outgoing): string | undefined {
  const namespace = changes[0]?.namespace
  return changes.every((each) => each.namespace === namespace) ? namespace : undefined
}

export function titleOf(message: Outgoing, datacenter: string): string {
  const namespace = commonNamespace(message)
  if (namespace !== undefined)
    return titleOf(
      { ...message, changes: message.changes.map(withoutNamespace) },
      `${datacenter}/${namespace}`,
    )
  const { event, changes } = message
  if (event === 'test') return `[TEST] ${datacenter}: a test message`
  if (event === 'skipped') return `[SKIPPED] ${datacenter}: this receiver has refused a message`
  if (event === 'blocked') return `[BLOCKED] ${datacenter}: failures are not announced`
  if (isReturn(message)) return oneLine(`[BACK] ${datacenter}: ${servicesIn(byService(changes))}`)
  const status = worstOf(changes)
  const ending = changes.every(isUnrecovered)
    ? 'closed'
    : changes.some(hasLostCapacity)
      ? 'reduced'
      : 'resolved'
  const labels = {
    failure: status,
    reminder: `still ${status}`,
    recovery: ending,
    gone: event,
    flapping: event,
  }
  return oneLine(`[${labels[event].toUpperCase()}] ${datacenter}: ${subjectOf(changes)}`)
}

function servicesIn(services: readonly ServiceChanges[]): string {
  const [only] = services
  if (!only || services.length > 1) return `${services.length} services${downAmong(services)}`
  const { name, facts, changes } = only
  if (!facts) {
    const instances = new Set(changes.map(({ node, serviceId }) => `${node} ${serviceId}`)).size
    return `check "${changes[0].checkName}" of ${name} on ${counted(instances, 'instance')}`
  }
  if (facts.instances === 0) return `${labelOf(only)} has no instance`
  return changes.some(hasLostCapacity)
    ? `${labelOf(only)} has lost capacity, ${facts.healthy} of ${facts.instances} healthy`
    : `${labelOf(only)} is ${healthOf(facts)}`
}

const conditionName = ({ namespace, checkName }: Change): string => qualified(namespace, checkName)

function subjectOf(all: readonly Change[]): string {
  const { true: conditions = [], false: changes = [] } = Object.groupBy(all, (each) => `${isCondition(each)}`)
  if (conditions.length === 0) return failuresIn(changes)
  const about =
    conditions.length === 1 ? conditions.map(conditionName).join() : `${conditions.length} conditions`
  return changes.length === 0 ? about : `${failuresIn(changes)}, and ${about}`
}

function failuresIn(changes: readonly Change[]): string {
  const services = byService(changes)
  const [first] = changes
  const [only] = services
  if (only && !changes.some(isOfNode)) return servicesIn(services)
  const nodes = distinct(changes.map(nodeOf))
  const where = (nodes.length === 1 ? `node ${nodes[0]}` : `${nodes.length} nodes`) + placeOfHosts(changes)
  const affected = only ? `, with ${counted(services.length, 'service')}${downAmong(services)}` : ''
  if (!first || new Set(changes.map(causeOf)).size > 1) return `several checks on ${where}${affected}`
  return first.checkId === 'serfHealth' || first.checkId === wholeChecks.flapping.id
    ? where + affected
    : `check "${first.checkName}" on ${where}${affected}`
}

/** The namespaces that the rows concern, where a host stands for those of its instances. Empty if that is only `default`. */
export function namespacesIn(changes: readonly Change[]): readonly string[] {
  const names = distinct(changes.flatMap((each) => each.hostNamespaces ?? namespaceOf(each))).sort()
  return names.some((name) => name !== defaultNamespace) ? names : []
}

const placeOfHosts = (changes: readonly Change[]): string =>
  changes.some((each) => each.hostNamespaces) ? ` (${listed(namespacesIn(changes))})` : ''

const nodeOf = (change: Change): string => change.node && qualified(originOf(change), change.node)

/** A sidecar's counts must not be mistaken for its service's counts. */
const labelOf = ({ name, changes: [first] }: ServiceChanges): string =>
  qualified(first.namespace, first.serviceName === name ? name : `${name} (sidecar)`)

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

function predicateOf(change: Change): string {
  const { serviceId, checkId, checkName, status, reason } = change
  if (isCondition(change))
    return `${conditionName(change)} ${reason === '' ? 'needs action' : reason === 'passing' ? 'has ended' : endings[reason]}`
  const whole = serviceId === '' ? wholeByCheck.get(checkId) : undefined
  if (!whole) return `check "${checkName}" ${reason === '' ? `is ${status}` : endings[reason]}`
  return reason === '' ? whole.begins : reason === 'passing' ? whole.ends : endings[reason]
}

/** One sentence for one row. */
export function summaryOf(change: Change): string {
  const { node, serviceId, serviceName } = change
  const subject = serviceId === '' ? node || serviceName : `${serviceId} on ${node}`
  if (isCondition(change)) return oneLine(predicateOf(change))
  return oneLine(
    subject === ''
      ? change.checkName
      : `${qualified(change.namespace, subject)}${placeOfHosts([change])}: ${predicateOf(change)}`,
  )
}

interface Line {
  readonly name: string
  readonly head: string
  readonly output: string
  readonly notes: string
  /** The output gets twice the room. That of a peering ends with the remedy, after a long cause. */
  readonly isLong?: boolean
}

function nodeLines(changes: readonly Change[]): Line[] {
  const keyOf = (each: Change): string => JSON.stringify([nodeOf(each), each.checkId])
  const own = new Set(changes.filter(({ serviceId }) => serviceId === '').map(keyOf))
  // An instance may have been removed while its node's check has recovered.
  const groups = Map.groupBy(
    changes.filter((each) => isOfNode(each) && (each.serviceId === '' || !own.has(keyOf(each)))),
    (each) => `${each.reason || each.status} ${each.checkId}`,
  )
  return [...groups.values()].map((group) => {
    const first = group[0] as Change
    const name = listed(distinct(group.map(nodeOf)))
    const head = `${name}${placeOfHosts(group)}: ${predicateOf({ ...first, serviceId: '' })}`
    return { name, head, output: first.reason === '' ? first.output : '', notes: first.facts?.notes ?? '' }
  })
}

const conditionLine = (change: Change): Line => ({
  name: conditionName(change),
  head: predicateOf(change),
  output: change.output,
  notes: '',
  isLong: isOfPeer(change),
})

function serviceLine(service: ServiceChanges, isBack: boolean): Line {
  const { facts, changes } = service
  const [first] = changes
  const name = qualified(first.namespace, service.name)
  const start = `${labelOf(service)}: ${facts ? `${healthOf(facts)}; ` : ''}`
  if (isBack) return { name, head: `${start}it is back`, output: '', notes: '' }
  const lost = changes.find((each) => each.reason !== '' && hasLostCapacity(each))
  if (lost) return { name, head: start.trimEnd(), output: lost.output, notes: '' }
  const ofSame = changes.filter(({ serviceName }) => serviceName === first.serviceName)
  const others =
    new Set(ofSame.filter(({ node }) => node !== '').map((each) => `${each.node} ${each.serviceId}`)).size - 1
  const where = `${first.serviceId} on ${first.node}${andMore(others)}`
  if (first.isInherited) return { name, head: start + where, output: '', notes: '' }
  const notes = first.facts?.notes ?? ''
  if (first.node !== '')
    return { name, head: `${start}${where}: ${predicateOf(first)}`, output: first.output, notes }
  const what = first.reason === '' && first.output !== '' ? '' : `it ${predicateOf(first)}`
  return { name, head: (start + what).trimEnd(), output: first.output, notes }
}

function written({ head, output, notes, isLong }: Line, detailLength: number): string {
  const detail = (label: string, text: string): string =>
    text.trim() === '' || detailLength === 0
      ? ''
      : label + oneLine(text, isLong ? 2 * detailLength : detailLength)
  return (
    oneLine(head.replace(/;$/, '')) +
    detail(head.endsWith(';') ? '; ' : ': ', output) +
    detail(' | Notes: ', notes)
  )
}

/** One line per node check, and one per service. If space is short, details are dropped first and names last. */
export function textOf(message: Outgoing, room: TextLimit): string {
  const { event, changes } = message
  if (event === 'test' || event === 'skipped' || event === 'blocked')
    return fitted(changes[0]?.output || 'See proconsul notifications list', room)
  const isBack = isReturn(message)
  const lines = [
    ...(isBack ? [] : [...changes.filter(isCondition).map(conditionLine), ...nodeLines(changes)]),
    ...byService(changes).map((service) => serviceLine(service, isBack)),
  ]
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
