/** Finds the instances through which the mesh reaches a service: its proxies, and its native instances. */
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import type { ServiceNames } from '../reader.ts'
import type { CheckRecord, CheckStatus, ServiceData, ServiceInstance, ServiceRecord } from '../records.ts'
import { OrderedMap } from '../tables/ordered-map.ts'
import { connectTopic, foldCase } from '../topics.ts'
import type { Instance } from './host.ts'
import { InstanceCounter } from './instance-counts.ts'
import { slotOf } from './service-group.ts'

/** The service that the mesh reaches through this instance. Undefined if there is none. */
export function meshNameOf({ kind, name, proxy, connect }: ServiceData): string | undefined {
  if (kind === 'connect-proxy') return proxy?.destinationServiceName || undefined
  return connect?.native ? name : undefined
}

/** Whether it is neither a proxy, nor a gateway, nor native. */
export const isPlain = ({ kind, connect }: ServiceData): boolean => kind === '' && !connect?.native

type InstanceKey = Pick<ServiceRecord, 'node' | 'id'>

export interface MeshIndexEvents {
  /** `isEnded`: nothing that the topic refers to exists any more. */
  move(topic: string, isEnded: boolean): void
  /** The name got its first instance of one sort, or lost the last. */
  nameChanged(name: string): void
  /** Like `nameChanged`, for mesh gateway names. */
  gatewayNamesChanged(): void
  /** Whether sidecars follow the protection of their instances, which depends on the format level. */
  followsProtection(): boolean
}

export class MeshIndex {
  /** Of all instances, also those outside the mesh. */
  readonly counter = new InstanceCounter()
  readonly #events: MeshIndexEvents
  /** By case-folded name of the service, then by slot. */
  readonly #byName = new Map<string, OrderedMap<Instance>>()
  /** The case-folded name under which the instance in a slot is listed. */
  readonly #nameAt = new Map<string, string>()
  /** The sidecars, by the slot of the instance that they front, which need not exist. */
  readonly #sidecars = new Map<string, Set<Instance>>()
  /** Numbers of instances, by exact name. */
  readonly #counts = { inMesh: new Map<string, number>(), plain: new Map<string, number>() }
  readonly #meshGateways = new Map<string, number>()

  constructor(events: MeshIndexEvents) {
    this.#events = events
  }

  has(service: string): boolean {
    return this.#byName.has(foldCase(service))
  }

  /** Sorted by node, then by ID. */
  instances(service: string): readonly ServiceInstance[] {
    const followsProtection = this.#events.followsProtection()
    const listed = this.#byName.get(foldCase(service))?.valuesArray() ?? []
    return listed.map((each) => withDestination(each, followsProtection))
  }

  names(): ServiceNames {
    const { inMesh, plain } = this.#counts
    return { inMesh: [...inMesh.keys()].toSorted(), plain: [...plain.keys()].toSorted() }
  }

  /** Case-folded and sorted. */
  meshGatewayNames(): readonly string[] {
    return [...this.#meshGateways.keys()].toSorted()
  }

  /** Adds an instance without notifying anyone. */
  restore(instance: Instance): void {
    this.#replace(instance, undefined, instance.service, undefined)
  }

  /** Follows a registration, a change or a removal. */
  replace(instance: Instance, old: ServiceRecord | undefined, now: ServiceRecord | undefined): void {
    this.#replace(instance, old, now, this.#events)
    if (old?.name !== now?.name) this.destinationChanged(instance.service)
  }

  #replace(instance: Instance, old?: ServiceRecord, now?: ServiceRecord, listener?: MeshIndexEvents): void {
    const [before, after] = [old && meshNameOf(old), now && meshNameOf(now)]
    if (old && before !== undefined) this.#remove(instance, old, foldCase(before), listener)
    if (now && after !== undefined) this.#add(instance, now, foldCase(after), listener)
    if (old) this.counter.count(old, -1)
    if (now) this.counter.count(now, 1)
    recount(this.#counts.inMesh, before, after, listener)
    recount(this.#counts.plain, plainNameOf(old), plainNameOf(now), listener)
    const [was, is] = [meshGatewayNameOf(old), meshGatewayNameOf(now)]
    if (was !== is)
      recount(this.#meshGateways, was, is, { nameChanged: () => listener?.gatewayNamesChanged() })
  }

  /** Called when readers see an instance differently. */
  instanceChanged(place: InstanceKey): void {
    const name = this.#nameAt.size === 0 ? undefined : this.#nameAt.get(slotOf(place))
    if (name !== undefined) this.#events.move(connectTopic(name), false)
  }

  /** Called when the overlay, the maintenance or the protection of an instance changed, which its sidecars show too. */
  destinationChanged(place: InstanceKey): void {
    if (this.#sidecars.size === 0) return
    for (const { service } of this.#sidecars.get(slotOf(place)) ?? []) this.instanceChanged(service)
  }

  /** Called after a change of an instance. While it or its sidecar is protected, its health decides what the sidecar shows. */
  protectionMayDiffer(place: InstanceKey): void {
    if (this.#sidecars.size === 0 || !this.#events.followsProtection()) return
    for (const { host, shown } of this.#sidecars.get(slotOf(place)) ?? []) {
      if (shown.protectedAs ?? host.instance(place.id)?.shown.protectedAs) this.instanceChanged(shown.service)
    }
  }

  #add(instance: Instance, service: ServiceRecord, name: string, listener?: MeshIndexEvents): void {
    const [slot, behind] = [slotOf(service), destinationSlotOf(service)]
    this.#byName.getOrInsertComputed(name, () => new OrderedMap()).set(slot, instance)
    this.#nameAt.set(slot, name)
    if (behind) this.#sidecars.getOrInsertComputed(behind, () => new Set()).add(instance)
    listener?.move(connectTopic(name), false)
  }

  #remove(instance: Instance, service: ServiceRecord, name: string, listener?: MeshIndexEvents): void {
    const [slot, behind] = [slotOf(service), destinationSlotOf(service)]
    const [listed, sidecars] = [this.#byName.get(name), this.#sidecars.get(behind)]
    listed?.delete(slot)
    if (listed?.size === 0) this.#byName.delete(name)
    this.#nameAt.delete(slot)
    if (sidecars?.delete(instance) && sidecars.size === 0) this.#sidecars.delete(behind)
    listener?.move(connectTopic(name), !this.#byName.has(name))
  }
}

function plainNameOf(service: ServiceRecord | undefined): string | undefined {
  return service && isPlain(service) ? service.name : undefined
}

function meshGatewayNameOf(service: ServiceRecord | undefined): string | undefined {
  return service?.kind === 'mesh-gateway' ? foldCase(service.name) : undefined
}

/** Empty if the proxy does not front a specific instance. */
function destinationSlotOf({ node, proxy }: ServiceRecord): string {
  return proxy?.destinationServiceId ? slotOf({ node, id: proxy.destinationServiceId }) : ''
}

type NameEvents = Pick<MeshIndexEvents, 'nameChanged'>

function recount(counts: Map<string, number>, before?: string, after?: string, listener?: NameEvents): void {
  if (before === after) return
  if (before !== undefined) count(counts, before, -1, listener)
  if (after !== undefined) count(counts, after, 1, listener)
}

function count(counts: Map<string, number>, name: string, step: number, listener?: NameEvents): void {
  const before = counts.get(name) ?? 0
  if (before + step === 0) counts.delete(name)
  else counts.set(name, before + step)
  if (before > 0 && before + step > 0) return
  listener?.nameChanged(name)
}

/** A row that has not changed stays the same object. */
const combined = new WeakMap<ServiceInstance, { readonly from: readonly unknown[]; row: ServiceInstance }>()

/** A sidecar takes on the overlay, maintenance and protection of the instance behind it. Its own overlay takes precedence. */
export function withDestination({ host, shown }: Instance, followsProtection: boolean): ServiceInstance {
  const { id, name, proxy } = shown.service
  const behind = proxy && host.instance(proxy.destinationServiceId)
  if (!behind || foldCase(behind.service.name) !== foldCase(proxy.destinationServiceName)) return shown
  const overlay = host.overlayOf(behind.service.id)
  const maintenance = overlay?.check ?? host.check(maintenanceCheckId(behind.service.id))
  const protectedAs = followsProtection ? protectionOf(shown, behind.shown) : shown.protectedAs
  if (!overlay && !maintenance && protectedAs === shown.protectedAs) return shown
  const from = [overlay, maintenance, protectedAs]
  const known = combined.get(shown)
  if (known?.from.every((each, at) => each === from[at])) return known.row
  const inherited = { ...shown.service, ...overlay?.fields(shown.service) }
  const service = { ...inherited, ...host.overlayOf(id)?.fields(inherited) }
  const owner = { node: service.node, serviceId: id, serviceName: name, serviceTags: service.tags }
  // Maintenance also ends protection.
  const row = maintenance
    ? { node: shown.node, service, checks: [...shown.checks, { ...maintenance, ...owner }] }
    : { node: shown.node, service, checks: shown.checks, ...(protectedAs && { protectedAs }) }
  combined.set(shown, { from, row })
  return row
}

const isCritical = ({ status }: CheckRecord): boolean => status === 'critical'

function protectionOf(sidecar: ServiceInstance, behind: ServiceInstance): CheckStatus | undefined {
  if (!behind.protectedAs) return behind.checks.some(isCritical) ? undefined : sidecar.protectedAs
  const isDown = sidecar.checks.some(
    (each) => isCritical(each) && each.serviceId !== '' && each.type !== 'alias',
  )
  const needsIt = !isDown && sidecar.checks.some(({ status }) => status !== 'passing')
  return sidecar.protectedAs ?? (needsIt ? behind.protectedAs : undefined)
}
