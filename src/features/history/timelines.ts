import { compareText } from '../../base/order.ts'
import type { CustomStore, ReportChange } from '../../state/schema/custom-store.ts'
import { foldCase } from '../../state/topics.ts'
import {
  continued,
  dueAt,
  isDue,
  keyOf,
  timelineBytes,
  type EntryContext,
  type Observation,
  type Revision,
} from './continuation.ts'
import { withIncidentStart } from './incident-start.ts'
import type { Loss, Status, Timeline } from './records.ts'
import { Removed } from './removed.ts'
import { absentService, serviceAfter, type InstanceChange } from './service-timeline.ts'
import { isGone, serviceStatus, type Counts } from './states.ts'

/** The number of instances with each status. */
type Tally = Record<Status, number>

const emptyTally = (): Tally => ({ '': 0, passing: 0, warning: 0, starting: 0, critical: 0, maintenance: 0 })

/** Enough for about 5,000 services. */
export const goneBytesMax = 4 * 1_048_576

/** The timeline of every node, instance and service. Eviction of entries does not affect them. */
export class Timelines implements CustomStore {
  /** By case-folded node name, then by service ID. The node itself has the empty ID. */
  readonly #byNode = new Map<string, Map<string, Timeline>>()
  readonly #services = new Map<string, { timeline: Timeline; readonly tally: Tally }>()
  /** The latest removals, so that a restart or a deployment does not erase the strip. */
  readonly #removed = new Removed()
  readonly #removedServices = new Removed()
  readonly #gone = new Removed(goneBytesMax)
  /** The timelines of existing nodes, instances and services that have a `dueAt`. */
  readonly #waiting = new Set<Timeline>()
  readonly #report: ReportChange
  #bytes = 0

  constructor(report: ReportChange) {
    this.#report = report
  }

  get bytes(): number {
    return this.#bytes + this.#removed.bytes + this.#removedServices.bytes + this.#gone.bytes
  }

  /** The timelines on a node, keyed by service ID. The node's own timeline has the empty ID. */
  on(node: string): ReadonlyMap<string, Timeline> | undefined {
    return this.#byNode.get(foldCase(node))
  }

  /** Returns undefined if the service has no instances. */
  service(name: string): Timeline | undefined {
    return this.#services.get(foldCase(name))?.timeline
  }

  services(): Timeline[] {
    return Array.from(this.#services.values(), ({ timeline }) => timeline)
  }

  gone(name: string): Timeline | undefined {
    return this.#gone.get(absentService(name))
  }

  goneServices(): Timeline[] {
    return this.#gone.all()
  }

  counts(service: string): Counts {
    return countsOf(this.#services.get(foldCase(service))?.tally ?? emptyTally())
  }

  nodes(): Timeline[] {
    return [...this.#byNode.values()].flatMap((timelines) => timelines.get('') ?? [])
  }

  nodesAndInstances(): Timeline[] {
    const all: Timeline[] = []
    for (const timelines of this.#byNode.values()) for (const each of timelines.values()) all.push(each)
    return all
  }

  /** The timelines that are due at this time, in the same order on every server. */
  due(time: number): Timeline[] {
    const due = [...this.#waiting, ...this.#gone.all()].filter((each) => isDue(each, time))
    const keyed = due.map((timeline) => ({ timeline, key: keyOf(timeline) }))
    return keyed.sort((a, b) => compareText(a.key, b.key)).map(({ timeline }) => timeline)
  }

  /** Replaces `old`, which must have the same service name. The empty status removes it. Returns what has changed. */
  update(
    old: Timeline | undefined,
    seen: Observation,
    moment: EntryContext,
    loss?: Loss,
  ): readonly Revision[] {
    const before = old ?? this.#removed.take(seen)
    const after = withIncidentStart(before, continued(before, seen, moment), moment)
    if (old) this.#release(old)
    if (seen.status === '') this.#remove(after)
    else this.#set(after)
    const revisions: Revision[] = [{ before, after }]
    if (seen.serviceId !== '' && old?.status !== seen.status)
      revisions.push(
        this.#count(
          { from: old?.status ?? '', instance: after, loss, leftUndrained: seen.leftUndrained === true },
          moment,
        ),
      )
    this.#report(moment.index, after.since)
    return revisions
  }

  /** Ends a service's flapping state if that is due. */
  review(before: Timeline, moment: EntryContext): Revision {
    return this.#revise(before, serviceAfter(before, before.status, moment), moment)
  }

  /** Turns a service that is gone into one that ended cleanly. */
  dismiss(before: Timeline, moment: EntryContext): Revision {
    return this.#revise(before, continued(before, absentService(before.serviceName), moment), moment)
  }

  clear(index: number): void {
    for (const each of [this.#byNode, this.#services, this.#waiting]) each.clear()
    for (const each of [this.#removed, this.#removedServices, this.#gone]) each.clear()
    this.#bytes = 0
    this.#report(index, 0)
  }

  /** Services come first, because `load` counts their instances. */
  copy(): readonly Timeline[] {
    const absent = [this.#removedServices, this.#removed, this.#gone].map((each) => each.all())
    return this.services().concat(this.nodesAndInstances(), ...absent)
  }

  load(timeline: Timeline): void {
    const { node, serviceName, status } = timeline
    if (node === '') this.#setService(timeline, emptyTally())
    else if (status === '') this.#removed.add(timeline)
    else {
      this.#set(timeline)
      const service = this.#services.get(foldCase(serviceName))
      if (service) service.tally[status]++
    }
  }

  #hold(timeline: Timeline): void {
    this.#bytes += timelineBytes(timeline)
    if (dueAt(timeline) < Infinity) this.#waiting.add(timeline)
  }

  #release(timeline: Timeline): void {
    this.#bytes -= timelineBytes(timeline)
    if (this.#waiting.size > 0) this.#waiting.delete(timeline)
  }

  #set(timeline: Timeline): void {
    const name = foldCase(timeline.node)
    this.#byNode.getOrInsertComputed(name, () => new Map()).set(timeline.serviceId, timeline)
    this.#hold(timeline)
  }

  #remove(timeline: Timeline): void {
    const name = foldCase(timeline.node)
    const known = this.#byNode.get(name)
    known?.delete(timeline.serviceId)
    if (known?.size === 0) this.#byNode.delete(name)
    this.#removed.add(timeline)
  }

  #count(change: InstanceChange, moment: EntryContext): Revision {
    const { serviceName, status } = change.instance
    const known = this.#services.get(foldCase(serviceName))
    const { timeline: before, tally } = known ?? this.#returning(serviceName, moment)
    tally[change.from]--
    tally[status]++
    const after = serviceAfter(before, serviceStatus(countsOf(tally)), moment, change)
    if (known) this.#release(before)
    this.#setService(after, tally)
    if (moment.hasStates) this.#report(moment.index, digestOf(after))
    return { before, after }
  }

  #returning(
    serviceName: string,
    moment: EntryContext,
  ): { readonly timeline: Timeline; readonly tally: Tally } {
    const absent = absentService(serviceName)
    const gone = this.#gone.take(absent)
    const timeline = gone
      ? { ...gone, serviceName }
      : continued(this.#removedServices.take(absent), absent, moment)
    return { timeline, tally: emptyTally() }
  }

  #revise(before: Timeline, after: Timeline, { index }: EntryContext): Revision {
    const known = this.#services.get(foldCase(before.serviceName))
    if (known) this.#release(before)
    else this.#gone.take(before)
    this.#setService(after, known?.tally ?? emptyTally())
    this.#report(index, digestOf(after))
    return { before, after }
  }

  #setService(timeline: Timeline, tally: Tally): void {
    const name = foldCase(timeline.serviceName)
    if (timeline.status === '') {
      this.#services.delete(name)
      return (isGone(timeline) ? this.#gone : this.#removedServices).add(timeline)
    }
    this.#services.set(name, { timeline, tally })
    this.#hold(timeline)
  }
}

function countsOf({ passing, warning, starting, critical, maintenance }: Tally): Counts {
  const healthy = passing + warning
  const total = healthy + starting + critical + maintenance
  return { total, healthy, passing, warning, starting, critical, maintenance }
}

/** Included in the state hash, to detect servers that disagree about a service. */
const digestOf = ({ since, loss, flappingSince = 0, flappingInstance, isUnplanned }: Timeline): number =>
  since + (loss?.time ?? 0) + flappingSince + (flappingInstance?.changedAt ?? 0) + (isUnplanned ? 1 : 0)
