/** Derives from the history's timelines what is failing now, and whether and why a failure has ended. */
import type { Steps } from '../../base/steps.ts'
import type { StateReader } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import type { Timeline } from '../history/records.ts'
import { isFlapping, isHealthy, isStarting } from '../history/states.ts'
import { historyEntries, historyTimelines } from '../history/tables.ts'
import { timelineOf } from './evidence.ts'
import type { Losses } from './losses.ts'
import type { Ending } from './planner.ts'
import { isWhole, serviceOf, type Failure } from './records.ts'

/** The input that all watches share. */
export interface UnhealthyTimelines {
  /** The instances and nodes that may have a failing check, or flap. None is in maintenance. */
  readonly members: readonly Timeline[]
  /** The services that flap, or have no healthy instance. */
  readonly services: readonly Timeline[]
  /** An arbitrary instance of each service, keyed by case-folded name. */
  readonly samples: ReadonlyMap<string, Timeline>
  readonly losses: Losses
}

export const isFailing = ({ status }: Pick<Timeline, 'status'>): boolean =>
  status === 'warning' || status === 'critical'

export function* unhealthyTimelinesOf(
  state: StateReader,
  losses: Losses,
  nowMs: number,
): Steps<UnhealthyTimelines> {
  yield* losses.read(state.store(historyEntries).current().after(losses.lastId), nowMs / 1_000)
  const timelines = state.store(historyTimelines).current()
  const members: Timeline[] = []
  const byName = new Map<string, Timeline>()
  for (const { node } of timelines.nodes()) {
    for (const each of timelines.on(node)?.values() ?? []) {
      if (each.serviceId !== '') byName.set(each.serviceName, each)
      if (each.status !== 'maintenance' && (each.status !== 'passing' || isFlapping(each))) members.push(each)
    }
    yield
  }
  const services = [...timelines.services(), ...timelines.goneServices()].filter(isUnsettled)
  const samples = new Map([...byName].map(([name, each]) => [foldCase(name), each]))
  return { members, services, samples, losses }
}

/** Starting is neither a failure nor a recovery. */
const isUnsettled = (service: Timeline): boolean =>
  service.status !== 'maintenance' && (!isHealthy(service) || isFlapping(service))

/** A sidecar fails when its service stops, so it may leave as failing although everything ends cleanly. */
export function isLeftOver(state: StateReader, { status, loss }: Timeline, service: string): boolean {
  return status === '' && loss?.cause === 'failing' && !timelineOf(state, service)
}

/** Whether the failure must stay as it was announced, whatever has become of its check. */
export function isHeld(state: StateReader, failure: Failure): boolean {
  if (failure.serviceName === '') {
    const node = state.store(historyTimelines).current().on(failure.node)?.get('')
    return node !== undefined && node.status !== 'maintenance' && isFlapping(node)
  }
  const service = serviceOf(failure)
  return [failure.serviceName, service].some((name) => {
    const timeline = timelineOf(state, name)
    return timeline !== undefined && isUnsettled(timeline) && !isLeftOver(state, timeline, service)
  })
}

/** Explains why an announced failure is no longer current. Undefined if it does not count as ended yet. */
export function endingOf(state: StateReader, failure: Failure): Ending | undefined {
  if (isHeld(state, failure)) return undefined
  const { node, serviceId, serviceName, checkId } = failure
  const timelines = state.store(historyTimelines).current()
  const service = timelines.service(serviceName)
  const subject = node === '' ? service : timelines.on(node)?.get(serviceId)
  if (!subject || (node !== '' && subject.serviceName !== serviceName))
    return { reason: 'deregistered', since: 0 }
  if (subject.status === 'maintenance') return { reason: 'maintenance', since: subject.since }
  if (node === '' || isWhole(failure, 'flapping')) return { reason: 'passing', since: 0 }
  const owner = failure.isInherited ? timelines.on(node)?.get('') : subject
  const check = owner?.checks.find(({ id }) => id === checkId)
  if (!check) return { reason: 'deregistered', since: 0 }
  if (isStarting(check)) return undefined
  const upSince = service?.failures?.at(-1)?.until ?? 0
  return check.status === 'passing'
    ? { reason: 'passing', since: Math.max(check.since, upSince) }
    : { reason: 'excluded', since: 0 }
}
