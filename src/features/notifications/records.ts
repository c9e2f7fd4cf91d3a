/** The replicated records of notifications. Times are the leader's, in seconds since 1970. */
import { defaultNamespace } from '../../domain/namespace.ts'
import { field, optional, record, stamps } from '../../records/record.ts'
import {
  choice,
  count,
  dictionary,
  flag,
  list,
  orNil,
  text,
  texts,
  type TypeOf,
} from '../../records/types.ts'
import type { Unstamped } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'

const facts = record({
  /** The service itself, or a sidecar's destination service. Empty for a node, as is the state. */
  service: field('Service', text),
  /** The health of `serviceName` when the message was queued. */
  state: field('ServiceState', text),
  healthy: field('Healthy', count),
  instances: field('Instances', count),
  notes: field('Notes', text),
  tags: field('ServiceTags', texts),
  meta: field('ServiceMeta', dictionary(text)),
  nodeMeta: field('NodeMeta', dictionary(text)),
})
export type Facts = TypeOf<typeof facts>

/** Pseudo-checks for problems with a whole service. Such a row has no node. A node can also flap. */
export const wholeChecks = {
  gone: { id: '_gone', name: 'Gone', begins: 'has lost its last instance', ends: 'is back' },
  down: { id: '_down', name: 'Down', begins: 'has no healthy instance', ends: 'is back' },
  flapping: { id: '_flapping', name: 'Flapping', begins: 'keeps failing', ends: 'no longer flaps' },
  tooFew: {
    id: '_too_few',
    name: 'Too few',
    begins: 'has too few healthy instances',
    ends: 'has enough instances again',
  },
  lost: { id: '_lost', name: 'Lost', begins: 'has lost capacity', ends: 'has its capacity again' },
} as const
export type WholeKind = keyof typeof wholeChecks

/** A condition's row uses this prefix plus the condition code as its check ID. It has no node and no service. */
export const conditionPrefix = '_condition:'

/**
 * The peer is part of the check ID, and no field of its own. Receivers and users' templates tell alerts apart by
 * that ID, so with a new field, the recovery of one peer would resolve the alert of another.
 */
export const peerCheckId = (code: string, peer: string): string => `${conditionPrefix}${code}:${peer}`

/** Only for the row of a condition. */
export function conditionOf({ checkId }: Failure): { code: string; peer: string | undefined } {
  const [code = '', peer] = checkId.slice(conditionPrefix.length).split(':')
  return { code, peer }
}

const failureFields = {
  /** Empty if the failure concerns a whole service. */
  node: field('Node', text),
  /** Empty if the failure concerns the node itself. */
  serviceId: field('ServiceID', text),
  serviceName: field('ServiceName', text),
  checkId: field('CheckID', text),
  checkName: field('CheckName', text),
  /** The check belongs to this instance's node. */
  isInherited: field('Inherited', flag),
  status: field('Status', choice('warning', 'critical')),
  since: field('Since', count),
  output: field('Output', text),
  facts: optional(field('Facts', orNil(facts))),
  /** The key of the alert that covers it, unless the row was stored below format level 6. See alerts.ts. */
  alert: optional(field('Alert', text)),
  /** The start of the last outage that the row reported while it was already open. See relapses.ts. */
  outage: optional(field('Outage', count)),
  /** Absent in `default`. */
  namespace: optional(field('Namespace', text)),
  /** Only outside `default`: the check is that of an agent's host, and so fails in all of its namespaces. */
  isOfHost: optional(field('OfHost', flag)),
  /** In the row of a host itself: where it had instances, unless that is only `default`. */
  hostNamespaces: optional(field('HostNamespaces', texts)),
}
const failure = record(failureFields)
/** One failing check, as it affects one instance or node. */
export type Failure = TypeOf<typeof failure>

/** A failure that a watch has queued or delivered, without a recovery so far. An announced outage is a copy of the row that reported it. */
export const announced = record({ watch: field('Watch', text), ...failureFields, ...stamps })
export type Announced = TypeOf<typeof announced>

const change = record({
  ...failureFields,
  /** The status of an earlier message that this failure replaces. It is the same if an open row is repeated with other facts. */
  previous: field('Previous', choice('', 'warning', 'critical')),
  /** Why a failure has ended. `excluded` means that the filter or the token no longer selects it. */
  reason: field('Reason', choice('', 'passing', 'deregistered', 'maintenance', 'excluded')),
  /** Only set if this message changes `outage`: the value until now, or 0 if the row had none. */
  previousOutage: optional(field('PreviousOutage', count)),
})
export type Change = TypeOf<typeof change>

/** A message that the receiver has not accepted yet. */
export const queued = record({
  watch: field('Watch', text),
  /** Orders the queue of the watch. */
  sequence: field('Sequence', count),
  id: field('ID', text),
  event: field('Event', choice('failure', 'recovery', 'reminder', 'gone', 'flapping')),
  time: field('Time', count),
  changes: field('Changes', list(change)),
  ...stamps,
  /** The alert that pages for new outages, or else empty, and the alerts that have ended. Not stored below format level 6. */
  alerts: optional(
    field('Alerts', orNil(record({ page: field('Page', text), resolves: field('Resolves', texts) }))),
  ),
})
export type Queued = TypeOf<typeof queued>
export type Message = Unstamped<Queued>

/** Messages about a watch itself. They are never written to the Raft log. */
const notices = {
  test: { checkName: 'Test message', status: 'warning' },
  skipped: { checkName: 'Skipped message', status: 'warning' },
  blocked: { checkName: 'Blocked watch', status: 'critical' },
} as const

/** What a receiver gets. */
export interface Outgoing extends Omit<Message, 'event'> {
  readonly event: Message['event'] | keyof typeof notices
  /** The alert's subject and level, for a stateful receiver. */
  readonly alert?: readonly [subject: string, level: string]
}

/** Whether the message reports that a service is back, although none of its rows can close. */
export const isReturn = ({ event, changes }: Outgoing): boolean =>
  event === 'reminder' && changes.some(({ previous }) => previous !== '')

/** The changes that report a problem. */
export const triggersOf = (message: Outgoing): readonly Change[] =>
  message.event === 'recovery' || isReturn(message) ? [] : message.changes

export const reportsOutage = ({ status, facts }: Change): boolean =>
  status === 'critical' && (facts?.state === 'down' || facts?.state === 'gone')

export const isRelapse = ({ previousOutage }: Change): boolean => previousOutage !== undefined

export const isWhole = ({ serviceId, checkId }: Failure, kind: WholeKind): boolean =>
  serviceId === '' && checkId === wholeChecks[kind].id

export const isCondition = ({ node, checkId }: Failure): boolean =>
  node === '' && checkId.startsWith(conditionPrefix)

export const isOfPeer = (row: Failure): boolean => isCondition(row) && conditionOf(row).peer !== undefined

type Placed = Pick<Failure, 'namespace'>

export const namespaceOf = ({ namespace }: Placed): string => namespace ?? defaultNamespace

export function withoutNamespace<Row extends Failure>(row: Row): Row {
  if (row.namespace === undefined) return row
  const { namespace: _, ...rest } = row
  return rest as Row
}

/** Names and keys in `default` stay as earlier releases stored and sent them. */
export const qualified = (namespace: string | undefined, name: string): string =>
  namespace === undefined ? name : `${namespace}/${name}`

/** The namespace in which the cause lies. For a host that is `default`, wherever its instances are. */
export const originOf = ({ namespace, isOfHost }: Failure): string | undefined =>
  isOfHost ? undefined : namespace

export const failureKey = ({ namespace, node, serviceId, serviceName, checkId }: Failure): string =>
  qualified(namespace, JSON.stringify([node, serviceId, serviceName, checkId]))

export const announcedKey = (row: Unstamped<Announced>): string => `${row.watch} ${failureKey(row)}`

export const outageKey = (row: Pick<Announced, 'watch' | 'namespace' | 'node' | 'serviceName'>): string =>
  `${row.watch} ${ownerKey(row)}`

export const messageKey = ({ watch, sequence, id }: Message): string =>
  `${watch} ${String(sequence).padStart(16, '0')} ${id}`

export const isOfNode = ({ node, serviceId, isInherited }: Failure): boolean =>
  node !== '' && (serviceId === '' || isInherited)

/** Sidecars count as their service. */
export const serviceOf = ({ facts, serviceName }: Failure): string => facts?.service ?? serviceName

export const serviceKey = (row: Failure): string => qualified(row.namespace, `service ${serviceOf(row)}`)

/** Failures share a cause if the same check fails on several nodes, or if they concern one service. */
export function causeOf(each: Failure): string {
  if (isWhole(each, 'flapping') || isCondition(each)) return qualified(originOf(each), each.checkId)
  return isOfNode(each) ? qualified(originOf(each), `check ${each.checkId}`) : serviceKey(each)
}

/** The service, or the node for its own checks. */
export const ownerKey = ({
  namespace,
  node,
  serviceName,
}: Pick<Failure, 'namespace' | 'node' | 'serviceName'>): string =>
  qualified(namespace, foldCase(serviceName === '' ? `node ${node}` : `service ${serviceName}`))

/** The node or service that someone has to look at. */
export function subjectKey(each: Failure): string {
  if (isOfNode(each)) return qualified(originOf(each), `node ${each.node}`)
  return each.serviceName === '' ? qualified(each.namespace, each.checkId) : serviceKey(each)
}

/** Drops all further fields. */
export function failureOf(source: Failure): Failure {
  const {
    node,
    serviceId,
    serviceName,
    checkId,
    checkName,
    isInherited,
    status,
    since,
    output,
    facts,
    alert,
    outage,
    namespace,
    isOfHost,
    hostNamespaces,
  } = source
  const failure = { node, serviceId, serviceName, checkId, checkName, isInherited, status, since, output }
  return {
    ...failure,
    ...(facts && { facts }),
    ...(alert && { alert }),
    ...(outage && { outage }),
    ...(namespace && { namespace }),
    ...(isOfHost && { isOfHost }),
    ...(hostNamespaces && { hostNamespaces }),
  }
}

export const changeOf = (source: Failure, { previous = '', reason = '' }: Partial<Change> = {}): Change => ({
  ...failureOf(source),
  previous,
  reason,
})

interface Notice extends Pick<Message, 'watch' | 'id'> {
  readonly nowMs: number
  readonly text: string
}

/** A notice has one row, so that templates written for checks display it too. */
export function noticeOf(event: keyof typeof notices, { watch, id, nowMs, text }: Notice): Outgoing {
  const time = Math.floor(nowMs / 1_000)
  const nowhere = { node: '', serviceId: '', serviceName: '', isInherited: false }
  const check = { checkId: `_${event}`, ...notices[event] }
  const change = changeOf({ ...nowhere, ...check, since: time, output: text })
  return { watch, sequence: 0, id, event, time, changes: [change] }
}
