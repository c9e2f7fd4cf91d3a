import type { CustomStore, ReportChange } from '../../state/schema/custom-store.ts'
import { foldCase } from '../../state/topics.ts'
import type { Status, Timeline } from './records.ts'
import { stripUntil } from './strip.ts'

/** What a log entry has made of an instance or a node. */
export type Observation = Pick<Timeline, 'node' | 'serviceId' | 'serviceName' | 'status' | 'checks'>

export interface Moment {
  readonly index: number
  readonly time: number
}

interface Service {
  timeline: Timeline
  /** The number of instances with each status. */
  readonly counts: Record<Status, number>
}

const noChecks: Timeline['checks'] = []

/** The timeline of every node, instance and service. Eviction of entries does not affect them. */
export class Timelines implements CustomStore {
  /** By case-folded node name, then by service ID. The node itself has the empty ID. */
  readonly #byNode = new Map<string, Map<string, Timeline>>()
  readonly #services = new Map<string, Service>()
  readonly #removed = new Removed()
  readonly #removedServices = new Removed()
  readonly #report: ReportChange
  #bytes = 0

  constructor(report: ReportChange) {
    this.#report = report
  }

  get bytes(): number {
    return this.#bytes + this.#removed.bytes + this.#removedServices.bytes
  }

  /** The timelines on a node by service ID, with its own under the empty ID. */
  on(node: string): ReadonlyMap<string, Timeline> | undefined {
    return this.#byNode.get(foldCase(node))
  }

  service(name: string): Timeline | undefined {
    return this.#services.get(foldCase(name))?.timeline
  }

  services(): Timeline[] {
    return Array.from(this.#services.values(), ({ timeline }) => timeline)
  }

  nodes(): Timeline[] {
    return [...this.#byNode.values()].flatMap((timelines) => timelines.get('') ?? [])
  }

  nodesAndInstances(): Timeline[] {
    const all: Timeline[] = []
    for (const timelines of this.#byNode.values()) for (const each of timelines.values()) all.push(each)
    return all
  }

  /** Replaces `old`, which must have the same service name. The empty status removes it. */
  update(old: Timeline | undefined, seen: Observation, moment: Moment): void {
    const next = continued(old ?? this.#removed.take(seen), seen, moment)
    this.#bytes -= old ? timelineBytes(old) : 0
    if (seen.status === '') this.#remove(next)
    else this.#set(next)
    if (seen.serviceId !== '' && old?.status !== seen.status) this.#count(old?.status ?? '', seen, moment)
    this.#report(moment.index, next.since)
  }

  clear(index: number): void {
    for (const each of [this.#byNode, this.#services, this.#removed, this.#removedServices]) each.clear()
    this.#bytes = 0
    this.#report(index, 0)
  }

  /** Services come first, because `load` counts their instances. */
  copy(): readonly Timeline[] {
    return this.services().concat(this.nodesAndInstances(), this.#removedServices.all(), this.#removed.all())
  }

  load(timeline: Timeline): void {
    const { node, serviceName, status } = timeline
    if (status === '') (node === '' ? this.#removedServices : this.#removed).add(timeline)
    else if (node === '') this.#addService(timeline)
    else {
      this.#set(timeline)
      const service = this.#services.get(foldCase(serviceName))
      if (service) service.counts[status]++
    }
  }

  #set(timeline: Timeline): void {
    const name = foldCase(timeline.node)
    const known = this.#byNode.get(name)
    if (known) known.set(timeline.serviceId, timeline)
    else this.#byNode.set(name, new Map([[timeline.serviceId, timeline]]))
    this.#bytes += timelineBytes(timeline)
  }

  #remove(timeline: Timeline): void {
    const name = foldCase(timeline.node)
    const known = this.#byNode.get(name)
    known?.delete(timeline.serviceId)
    if (known?.size === 0) this.#byNode.delete(name)
    this.#removed.add(timeline)
  }

  #addService(timeline: Timeline): Service {
    const service = { timeline, counts: { '': 0, passing: 0, warning: 0, critical: 0, maintenance: 0 } }
    this.#services.set(foldCase(timeline.serviceName), service)
    this.#bytes += timelineBytes(timeline)
    return service
  }

  /** Called when the status of an instance has changed. */
  #count(before: Status, { serviceName, status }: Observation, moment: Moment): void {
    const name = foldCase(serviceName)
    let service = this.#services.get(name)
    if (!service) {
      const absent = { node: '', serviceId: '', serviceName, status: '', checks: noChecks } as const
      service = this.#addService(continued(this.#removedServices.take(absent), absent, moment))
    }
    const { timeline: old, counts } = service
    counts[before]--
    counts[status]++
    if (serviceStatus(counts) === old.status) return
    service.timeline = continued(old, { ...old, status: serviceStatus(counts) }, moment)
    this.#bytes -= timelineBytes(old)
    if (service.timeline.status !== '') this.#bytes += timelineBytes(service.timeline)
    else {
      this.#services.delete(name)
      this.#removedServices.add(service.timeline)
    }
  }
}

/** A service is critical if no instance works, and has a warning if some do not. Instances in maintenance do not count. */
function serviceStatus({ passing, warning, critical, maintenance }: Service['counts']): Status {
  if (passing + warning > 0) return warning + critical > 0 ? 'warning' : 'passing'
  if (critical > 0) return 'critical'
  return maintenance > 0 ? 'maintenance' : ''
}

function continued(old: Timeline | undefined, seen: Observation, { index, time }: Moment): Timeline {
  const { node, serviceId, serviceName, status, checks } = seen
  const isSame = old?.status === status
  // No reader has seen a status that this very log entry has set.
  const hasLasted = old !== undefined && !isSame && old.modifyIndex !== index
  return {
    node,
    serviceId,
    serviceName,
    status,
    since: isSame ? old.since : time,
    past: hasLasted ? stripUntil(old, time) : (old?.past ?? ''),
    checks,
    createIndex: old?.createIndex ?? index,
    modifyIndex: isSame ? old.modifyIndex : index,
  }
}

function timelineBytes({ node, serviceId, serviceName, past, checks }: Timeline): number {
  let bytes = 200 + node.length + serviceId.length + serviceName.length + past.length
  for (const { id, name } of checks) bytes += 100 + id.length + name.length
  return bytes
}

const removedBytesMax = 1_048_576

/** Remembers the latest removals, so that a restart or a deployment does not erase the strip. */
class Removed {
  bytes = 0
  /** Oldest first. */
  readonly #byKey = new Map<string, Timeline>()

  all(): Timeline[] {
    return [...this.#byKey.values()]
  }

  add(timeline: Timeline): void {
    this.#byKey.set(keyOf(timeline), timeline)
    this.bytes += timelineBytes(timeline)
    if (this.bytes <= removedBytesMax) return
    for (const oldest of this.#byKey.values()) {
      if (this.bytes <= removedBytesMax * 0.75) return
      this.take(oldest)
    }
  }

  take(subject: Observation): Timeline | undefined {
    if (this.#byKey.size === 0) return undefined
    const key = keyOf(subject)
    const found = this.#byKey.get(key)
    if (found && this.#byKey.delete(key)) this.bytes -= timelineBytes(found)
    return found
  }

  clear(): void {
    this.#byKey.clear()
    this.bytes = 0
  }
}

function keyOf({ node, serviceId, serviceName }: Observation): string {
  return `${node.length}:${serviceId.length}:${foldCase(node)}${serviceId}${foldCase(serviceName)}`
}
