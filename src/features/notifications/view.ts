/** A message as receivers and templates see it. */
import { hash } from 'node:crypto'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import {
  changeOf,
  isOfNode,
  isOfPeer,
  isRelapse,
  isReturn,
  originOf,
  serviceOf,
  subjectKey,
  withoutNamespace,
} from './records.ts'
import type { Change, Facts, Failure, Message, Outgoing } from './records.ts'
import type { View } from './template.ts'
import {
  byService,
  commonNamespace,
  fitted,
  namespacesIn,
  summaryOf,
  textOf,
  titleOf,
  worstOf,
  type TextLimit,
} from './text.ts'

export interface Delivery {
  readonly datacenter: string
  /** In seconds since 1970. A receiver such as Alertmanager may drop a failure that has not been repeated by then. */
  readonly validUntil: number
  /** The web UI's URL with a trailing slash, or empty. */
  readonly uiUrl: string
  /** The room for the title, a line break and the text. */
  readonly room: TextLimit
  /** Omits text that comes from checks and registrations, because the receiver has rejected it. */
  readonly isShort: boolean
  /** Templates need every variable. A JSON body has `Namespace` only outside `default`. */
  readonly isForTemplate?: boolean
}

const shortBytesMax = 500

export function viewOf(whole: Outgoing, delivery: Delivery): View {
  const { datacenter, isShort } = delivery
  const message = isShort ? { ...whole, changes: whole.changes.map(withoutDetails) } : whole
  const { id, watch, event, time, changes } = message
  const namespace = commonNamespace(message)
  const named = (name: string | undefined): View =>
    name !== undefined || delivery.isForTemplate ? { Namespace: name ?? '' } : {}
  const joined = (variable: string, names: readonly string[] = []): View =>
    names.length > 0 || delivery.isForTemplate ? { [variable]: names.join(',') } : {}
  // A message about a host in several namespaces leads to its page in `default`.
  const causes = changes.map((change) =>
    namespace || isReturn(message) || originOf(change) ? change : withoutNamespace(change),
  )
  const links = new Set(causes.map((change) => linkOf(change, isReturn(message), delivery)))
  const link = links.size === 1 ? [...links].join() : pageLink('', namespace, delivery)
  const status = worstOf(changes)
  const alert = message.alert ?? [changes[0] ? subjectKey(changes[0]) : '', status]
  return {
    ID: id,
    Watch: watch,
    Datacenter: datacenter,
    ...named(namespace),
    ...joined('Namespaces', namespacesIn(changes)),
    Event: event,
    IsRecovery: event === 'recovery',
    Time: timeOfSeconds(time),
    Status: status,
    ...wordsOf(message, link, delivery),
    Link: link,
    Shortened: isShort,
    DedupKey: hash('sha256', JSON.stringify([datacenter, watch, ...alert])).slice(0, 32),
    Count: changes.length,
    Services: byService(changes).map(({ name, facts, changes: [first] }, at, all) => ({
      ...named(first.namespace),
      Name: name,
      State: facts?.state ?? '',
      Healthy: facts?.healthy ?? 0,
      Instances: facts?.instances ?? 0,
      Link: pageLink(`services/${segment(name)}`, first.namespace, delivery),
      Last: at === all.length - 1,
    })),
    Checks: changes.map((change, at) => ({
      ...named(change.namespace),
      ...joined('HostNamespaces', change.hostNamespaces),
      ...rowOf(change),
      Link: linkOf(change, isReturn(message), delivery),
      // The clock of an earlier leader may have been ahead.
      Since: timeOfSeconds(Math.min(change.since, time)),
      EndsAt: timeOfSeconds(event === 'recovery' ? time : delivery.validUntil),
      Last: at === changes.length - 1,
    })),
  }
}

/** Metadata stays, because receivers route by it. */
function withoutDetails(change: Change): Change {
  const { facts } = change
  return { ...change, output: '', ...(facts && { facts: { ...facts, notes: '' } }) }
}

function wordsOf(message: Outgoing, link: string, { datacenter, room, isShort }: Delivery): View {
  const { bytesOf } = room
  const bytesMax = isShort ? Math.min(room.bytesMax, shortBytesMax) : room.bytesMax
  const title = fitted(titleOf(message, datacenter), { bytesOf, bytesMax: bytesMax / 2 })
  // A message may arrive late.
  const time = `As of ${timeOfSeconds(message.time).replace('T', ' ').replace('Z', ' UTC')}`
  const lastLines = [isShort ? '(shortened)' : '', bytesOf(link) < bytesMax / 3 ? link : '']
  const end = lastLines.map((line) => (line === '' ? '' : `\n${line}`)).join('')
  const text =
    textOf(message, { bytesOf, bytesMax: bytesMax - bytesOf(`${title}\n\n${time}${end}`) }) + `\n${time}`
  return { Title: title, Text: text + end, Lines: text.split('\n').map((line) => ({ Line: line })) }
}

function rowOf(change: Change): View {
  const { facts } = change
  return {
    Node: change.node,
    ServiceID: change.serviceId,
    ServiceName: change.serviceName,
    CheckID: change.checkId,
    CheckName: change.checkName,
    Inherited: change.isInherited,
    Status: change.status,
    Previous: change.previous === change.status ? '' : change.previous,
    Reason: change.reason,
    Outage: change.outage ? timeOfSeconds(change.outage) : '',
    IsRelapse: isRelapse(change),
    PreviousOutage: change.previousOutage ? timeOfSeconds(change.previousOutage) : '',
    Output: change.output,
    Summary: summaryOf(change),
    Service: serviceOf(change),
    ServiceState: facts?.state ?? '',
    Healthy: facts?.healthy ?? 0,
    Instances: facts?.instances ?? 0,
    Notes: facts?.notes ?? '',
    ServiceTags: facts?.tags ?? [],
    ServiceMeta: facts?.meta ?? {},
    NodeMeta: facts?.nodeMeta ?? {},
  }
}

const segment = (name: string): string => encodeURIComponent(name.toWellFormed())

const pageLink = (path: string, namespace: string | undefined, { uiUrl, datacenter }: Delivery): string =>
  uiUrl === '' ? '' : `${uiUrl}${path}?dc=${segment(datacenter)}${namespace ? `&ns=${namespace}` : ''}`

function linkOf(change: Change, isBack: boolean, delivery: Delivery): string {
  if (isOfPeer(change)) return pageLink('peers', change.namespace, delivery)
  if (isOfNode(change) && !isBack)
    return pageLink(`nodes/${segment(change.node)}`, change.namespace, delivery)
  return pageLink(
    change.serviceName === '' ? '' : `services/${segment(serviceOf(change))}`,
    change.namespace,
    delivery,
  )
}

/** One view for each possible message shape. The settings validate templates against them. */
export function exampleViews(): readonly [View, ...View[]] {
  const health = { service: 'shop', state: 'degraded', healthy: 1, instances: 2 }
  const facts: Facts = { ...health, notes: 'runbook', tags: ['v1'], meta: {}, nodeMeta: {} }
  const bare: Failure = {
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
  const failure = { ...bare, facts }
  const ofNode = { ...bare, serviceId: '', serviceName: '', output: '' }
  const inherited = { ...bare, serviceName: 'cart', isInherited: true }
  const several = [changeOf(ofNode), changeOf(inherited, { previous: 'warning' })]
  const room = { bytesMax: 1_000, bytesOf: (text: string): number => text.length }
  const view = (event: Message['event'], changes: readonly Change[], uiUrl = ''): View =>
    viewOf(
      { watch: 'default', sequence: 1, id: 'id', event, time: 0, changes },
      { datacenter: 'dc1', validUntil: 0, uiUrl, room, isShort: false, isForTemplate: true },
    )
  return [
    view('failure', [changeOf(failure)], 'http://localhost/ui/'),
    view('failure', several),
    view('failure', [changeOf(failure), ...several]),
    // A new combination of older variables could reject a template in use, and keep its server from starting.
    ...[0, 1].map((previousOutage) =>
      view('failure', [{ ...changeOf(failure), outage: 2, previousOutage }, ...several]),
    ),
    view('failure', [changeOf({ ...failure, namespace: 'dev' })], 'http://localhost/ui/'),
    view('failure', several.with(0, changeOf({ ...ofNode, hostNamespaces: ['dev'] }))),
    view('recovery', [changeOf(failure, { reason: 'passing' })]),
    view(
      'recovery',
      [ofNode, failure].map((each) => changeOf(each, { reason: 'deregistered' })),
    ),
  ]
}
