/** Reads from the timelines of the history what fails now, and why a failure has ended. */
import type { Steps } from '../../base/steps.ts'
import type { StateReader } from '../../state/index.ts'
import type { CheckState, Timeline } from '../history/records.ts'
import { historyTimelines } from '../history/tables.ts'
import type { Ending } from './planner.ts'
import type { Failure } from './records.ts'

/** In characters. */
const outputLengthMax = 256

/** The instances and nodes that fail, without those in maintenance. */
export function* failingTimelines(state: StateReader): Steps<readonly Timeline[]> {
  const timelines = state.store(historyTimelines).current()
  const failing: Timeline[] = []
  for (const { node } of timelines.nodes()) {
    for (const each of timelines.on(node)?.values() ?? []) if (isFailing(each)) failing.push(each)
    yield
  }
  return failing
}

const isFailing = <T extends Pick<CheckState, 'status'>>(each: T): each is T & Pick<Failure, 'status'> =>
  each.status === 'warning' || each.status === 'critical'

/** An instance fails with its own checks, and with those of its node. */
export function failuresOf(state: StateReader, timeline: Timeline): readonly Failure[] {
  const { node, serviceId, serviceName } = timeline
  const ofNode = serviceId === '' ? undefined : state.store(historyTimelines).current().on(node)?.get('')
  const failing = (checks: readonly CheckState[], isInherited: boolean): Failure[] =>
    checks.filter(isFailing).map(({ id: checkId, name: checkName, status, since }) => {
      const output = state.catalog.check(node, checkId)?.output ?? ''
      return { node, serviceId, serviceName, checkId, checkName, isInherited, status, since, output }
    })
  return [...failing(ofNode?.checks ?? [], true), ...failing(timeline.checks, false)]
}

/** Filters see the whole output, and messages have its beginning. The copy frees the rest. */
export function withShortOutput(failure: Failure): Failure {
  if (failure.output.length <= outputLengthMax) return failure
  return { ...failure, output: Buffer.from(`${failure.output.slice(0, outputLengthMax - 1)}…`).toString() }
}

export function filterRow({ catalog }: StateReader, failure: Failure): object {
  const service = catalog.service(failure.node, failure.serviceId)
  return {
    Node: failure.node,
    NodeMeta: catalog.nodeRecord(failure.node)?.meta ?? {},
    ServiceID: failure.serviceId,
    ServiceName: failure.serviceName,
    ServiceTags: service?.tags ?? [],
    ServiceMeta: service?.meta ?? {},
    CheckID: failure.checkId,
    CheckName: failure.checkName,
    Inherited: failure.isInherited,
    Status: failure.status,
    Output: failure.output,
  }
}

/** Explains why an announced failure is not among the current ones. */
export function endingOf(state: StateReader, failure: Failure): Ending {
  const onNode = state.store(historyTimelines).current().on(failure.node)
  const subject = onNode?.get(failure.serviceId)
  if (subject?.serviceName !== failure.serviceName) return { reason: 'deregistered', since: 0 }
  if (subject.status === 'maintenance') return { reason: 'maintenance', since: subject.since }
  const owner = failure.isInherited ? onNode?.get('') : subject
  const check = owner?.checks.find(({ id }) => id === failure.checkId)
  if (!check) return { reason: 'deregistered', since: 0 }
  return check.status === 'passing'
    ? { reason: 'passing', since: check.since }
    : { reason: 'excluded', since: 0 }
}
