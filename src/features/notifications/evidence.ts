/** A failing check with all the fields that filters can use, and the size-limited part of it that is stored. Pure. */
import { exitCodeBeside } from '../../domain/ending.ts'
import type { StateReader } from '../../state/index.ts'
import type { CheckState, Entry, Loss, Timeline } from '../history/records.ts'
import {
  isFlapping,
  isGone,
  isHealthy,
  isStarting,
  lossesOf,
  momentaryState,
  outageOf,
} from '../history/states.ts'
import { historyTimelines } from '../history/tables.ts'
import type { FilterRow } from './filter.ts'
import type { Facts, Failure } from './records.ts'

export type Evidence = Omit<Failure, 'facts'> & Facts
export type Health = Pick<Facts, 'state' | 'healthy' | 'instances'>

/** In characters. The first limit is for an output or notes, the second for all tags or one kind of metadata. */
const outputLengthMax = 256
const labelsLengthMax = 1_024

export const noLabels = { tags: [], meta: {}, nodeMeta: {} } as const
export const healthOfNode: Health = { state: '', healthy: 0, instances: 0 }
export const noCheck = {
  checkId: '',
  checkName: '',
  isInherited: false,
  status: 'critical',
  since: 0,
  output: '',
  notes: '',
} as const

export const isCritical = ({ status }: Pick<Timeline, 'status'>): boolean => status === 'critical'

/** Undefined if the service has ended cleanly, or never existed. */
export function timelineOf(state: StateReader, service: string): Timeline | undefined {
  const timelines = state.store(historyTimelines).current()
  return timelines.service(service) ?? timelines.gone(service)
}

export function healthOf(state: StateReader, service: string): Health {
  const timeline = timelineOf(state, service)
  const { healthy, total } = state.store(historyTimelines).current().counts(service)
  return { state: timeline ? momentaryState(timeline) : '', healthy, instances: total }
}

/** For sidecars that were not registered as proxies. */
const withoutSidecar = (name: string): string => name.replace(/(?<=.)-sidecar-proxy$/, '')

/** An instance or a node, without a check. */
export function memberEvidence(state: StateReader, { node, serviceId, serviceName }: Timeline): Evidence {
  const record = state.catalog.service(node, serviceId)
  const service = record?.proxy?.destinationServiceName || withoutSidecar(serviceName)
  const labels = {
    tags: record?.tags ?? [],
    meta: record?.meta ?? {},
    nodeMeta: state.catalog.nodeRecord(node)?.meta ?? {},
  }
  return { node, serviceId, serviceName, service, ...noCheck, ...labels, ...healthOf(state, serviceName) }
}

/** Returns evidence for each check that `isWanted` selects. An instance also has its node's checks. */
export function checkEvidence(
  state: StateReader,
  timeline: Timeline,
  isWanted: (check: CheckState) => boolean,
): readonly Evidence[] {
  const { node, serviceId } = timeline
  const ofNode = serviceId === '' ? undefined : state.store(historyTimelines).current().on(node)?.get('')
  const member = memberEvidence(state, timeline)
  // Time in maintenance does not count. The end of another check's failure does not restart a warning.
  const activeSince =
    timeline.status === 'warning' && timeline.failures?.at(-1)?.until === timeline.since ? 0 : timeline.since
  const among = (checks: readonly CheckState[], isInherited: boolean): Evidence[] =>
    checks.filter(isWanted).map(({ id: checkId, name: checkName, status, since: own }) => {
      const since = status === timeline.status ? Math.max(own, activeSince) : own
      const { output = '', notes = '' } = state.catalog.check(node, checkId) ?? {}
      const check = { checkId, checkName, isInherited, since, output, notes }
      return { ...member, ...check, status: status === 'warning' ? status : 'critical' }
    })
  return [...among(ofNode?.checks ?? [], true), ...among(timeline.checks, false)]
}

const causes: Readonly<Record<Loss['cause'], string>> = {
  crashed: 'crashed',
  failing: 'left while it failed',
  'node-failed': 'left with its failed node',
  stopped: 'was stopped',
}

const lossInWords = ({
  cause = 'failing',
  output,
  exitCode,
}: Pick<Entry, 'cause' | 'output' | 'exitCode'>): string =>
  [causes[cause] + exitCodeBeside(output, exitCode), output].filter(Boolean).join(': ')

export function lossEvidence(state: StateReader, serviceName: string, loss: Loss): Evidence {
  const { node, serviceId, checkId, checkName, notes, tags, meta, nodeMeta, cause } = loss
  const output = lossInWords(loss)
  const check = { ...noCheck, checkId, checkName, isInherited: cause === 'node-failed', output, notes }
  const names = { node, serviceId, serviceName, service: loss.sidecarOf || withoutSidecar(serviceName) }
  return { ...names, ...check, tags, meta, nodeMeta, ...healthOf(state, serviceName) }
}

/** Evidence for a removed instance. An entry without labels borrows those of `sample`, any other instance. */
export function departureEvidence(state: StateReader, sample: Timeline, entry: Entry): Evidence {
  const { node, serviceId } = entry
  const nodeMeta = state.catalog.nodeRecord(node)?.meta ?? {}
  return {
    ...memberEvidence(state, sample),
    node,
    serviceId,
    nodeMeta,
    ...entry.labels,
    output: lossInWords(entry),
  }
}

/** The checks that have changed since the failures of an instance or node began. A crash changes none. */
export function flappingEvidence(state: StateReader, member: Timeline): readonly Evidence[] {
  const from = member.failures?.[0]?.from ?? 0
  const checks = checkEvidence(state, member, (check) => check.since >= from || isCritical(check))
  const all = checks.length > 0 ? checks : [memberEvidence(state, member)]
  return all.map((each) => {
    const passes = state.catalog.check(each.node, each.checkId)?.status === 'passing'
    const output = passes ? `check "${each.checkName}" passes at the moment` : each.output
    return { ...each, status: 'critical', output }
  })
}

/** What a filter sees of a whole service. */
export interface ServiceEvidence {
  /** The service's last lost instances, until another instance is healthy. */
  readonly lost: readonly Evidence[]
  outage(): readonly Evidence[]
  flapping(): readonly Evidence[]
}

/** `instances` are the failing or flapping instances, and `sample` is an arbitrary instance. */
export function serviceEvidence(
  state: StateReader,
  service: Timeline,
  instances: readonly Timeline[],
  sample: Timeline | undefined,
): ServiceEvidence {
  const lost = isHealthy(service)
    ? []
    : lossesOf(service).map((loss) => lossEvidence(state, service.serviceName, loss))
  const failed = (): Evidence[] => {
    const found = [...instances.flatMap((each) => checkEvidence(state, each, isCritical)), ...lost]
    // After a failed node has returned, only its starting checks show the outage.
    return found.length > 0 ? found : instances.flatMap((each) => checkEvidence(state, each, isStarting))
  }
  const asOutage = (all: readonly Evidence[]): readonly Evidence[] =>
    all.map((each) => ({ ...each, state: isGone(service) ? 'gone' : 'down', healthy: 0 }))
  const flapping = (): readonly Evidence[] => {
    const known = [
      ...instances.filter(isFlapping).flatMap((each) => flappingEvidence(state, each)),
      ...(outageOf(service) === undefined ? [] : failed()),
    ]
    const found = known.length === 0 && sample ? [memberEvidence(state, sample)] : known
    const all = found.map((each) => ({ ...each, state: 'flapping' }))
    // If the whole service flaps, each of its failures is an outage, so a filter for outages selects it too.
    return service.flappingSince === undefined ? all : [...all, ...asOutage(all)]
  }
  return { lost, outage: () => asOutage(failed()), flapping }
}

export function filterRow(evidence: Evidence): FilterRow {
  return {
    Node: evidence.node,
    NodeMeta: evidence.nodeMeta,
    ServiceID: evidence.serviceId,
    ServiceName: evidence.serviceName,
    ServiceTags: evidence.tags,
    ServiceMeta: evidence.meta,
    ServiceState: evidence.state,
    Healthy: evidence.healthy,
    Instances: evidence.instances,
    CheckID: evidence.checkId,
    CheckName: evidence.checkName,
    Inherited: evidence.isInherited,
    Status: evidence.status,
    Output: evidence.output,
  }
}

/** Filters see all the evidence, but messages contain only a size-limited part. */
export function recordOf(evidence: Evidence): Failure & { readonly facts: Facts } {
  const { service, state, healthy, instances, notes, tags, meta, nodeMeta, output, ...rest } = evidence
  const labels = {
    tags: shortest(tags, (tag) => tag.length),
    meta: bounded(meta),
    nodeMeta: bounded(nodeMeta),
  }
  const facts = { service, state, healthy, instances, notes: beginning(notes), ...labels }
  return { ...rest, output: beginning(output), facts }
}

/** Copying the prefix lets the rest of the string be freed. */
function beginning(text: string): string {
  return text.length <= outputLengthMax
    ? text
    : Buffer.from(`${text.slice(0, outputLengthMax - 1)}…`).toString()
}

const bounded = (meta: Facts['meta']): Facts['meta'] =>
  Object.fromEntries(shortest(Object.entries(meta), ([key, value]) => key.length + value.length))

/** Long values are usually configuration for other software. Users route by the short ones. */
function shortest<Item>(items: readonly Item[], lengthOf: (item: Item) => number): readonly Item[] {
  let length = 0
  const sorted = items.map((item, at) => ({ item, at })).sort((a, b) => lengthOf(a.item) - lengthOf(b.item))
  const kept = sorted.filter(({ item }) => (length += 4 + lengthOf(item)) <= labelsLengthMax)
  return kept.sort((a, b) => a.at - b.at).map(({ item }) => item)
}
