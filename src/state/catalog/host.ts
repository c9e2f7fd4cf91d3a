import type { Coordinate } from '../../domain/coordinate.ts'
import { OrderedMap } from '../tables/ordered-map.ts'
import type { NodeWithChecks, NodeWithServices, Topic } from '../reader.ts'
import type { CheckRecord, NodeRecord, ServiceInstance, ServiceRecord } from '../records.ts'
import { nodeChecksTopic, nodeTopic } from '../topics.ts'
import { checkBytes, inheritedBytes, serviceBytes, type ByteCount } from '../usage/footprint.ts'
import { firstOf, listOf, sizeOf, withCheck, withoutCheck, type CheckGroup } from './check-group.ts'
import { byId, overlaidChecks, overlayKey, type NodeOverlays, type Overlay } from './overlay.ts'

export function storedCheckBytes(check: CheckRecord): number {
  return checkBytes(check) + inheritedBytes(check.node, check.serviceName, check.serviceTags)
}

/** A node with everything on it at one point in time. */
export interface HostCopy {
  readonly record: NodeRecord
  readonly services: readonly ServiceRecord[]
  readonly checks: readonly CheckRecord[]
  readonly coordinate: Coordinate | undefined
}

/** Services and checks at one point in time. They are copied when somebody reads them, or just before they change. */
class Content {
  #host: Host | undefined
  #services: readonly ServiceRecord[] = []
  #checks: readonly CheckRecord[] = []

  constructor(host: Host) {
    this.#host = host
  }

  get services(): readonly ServiceRecord[] {
    return this.keep().#services
  }

  get checks(): readonly CheckRecord[] {
    return this.keep().#checks
  }

  keep(): this {
    if (!this.#host) return this
    this.#services = this.#host.services()
    this.#checks = this.#host.checks()
    this.#host = undefined
    return this
  }
}

/** Lets the declared tables change what readers see of an instance. */
export type ShowInstance = (registered: ServiceInstance) => ServiceInstance

/** An instance as readers see it is cached until something on its node changes, so that long lists are quick to build. */
export class Instance {
  readonly host: Host
  /** As registered. */
  service: ServiceRecord
  /** With its overlay. The same object if it has none. */
  overlaid: ServiceRecord
  #records: ServiceInstance | undefined
  #shown: ServiceInstance | undefined
  #checksVersion = 0

  constructor(host: Host, service: ServiceRecord) {
    this.host = host
    this.service = service
    this.overlaid = service
  }

  get shown(): ServiceInstance {
    const { host, overlaid: service } = this
    const known = this.#records
    const isCurrent = known?.service === service && known.node === host.record
    if (this.#shown && isCurrent && this.#checksVersion === host.checksVersion) return this.#shown
    this.#checksVersion = host.checksVersion
    const checks = [...host.shownChecksOf(''), ...host.shownChecksOf(service.id)]
    this.#records = { node: host.record, service, checks }
    return (this.#shown = host.show(this.#records))
  }

  /** Called when `show` has another result for the same records. */
  invalidate(): void {
    this.#shown = undefined
  }
}

/** A node with everything registered on it. Only `whole` and the members named `shown…` include overlays. */
export class Host {
  record: NodeRecord
  coordinate: Coordinate | undefined
  #shown: NodeWithServices | undefined
  #whole: NodeWithChecks | undefined
  /** Sorted by ID, like the checks. */
  readonly #instances = new OrderedMap<Instance>()
  readonly #checks = new OrderedMap<CheckRecord>()
  /** The checks in the same order, cached like `shown`. */
  #checkList: readonly CheckRecord[] | undefined
  #overlays: NodeOverlays | undefined
  /** Only used if the node has overlays. */
  #shownChecks: { readonly version: number; readonly list: readonly CheckRecord[] } | undefined
  /** Grows with every change of a check, as readers see it. */
  checksVersion = 0
  /** Grouped by service ID, in the same order. A node may have thousands of services with one or two checks each. */
  readonly #checksByService = new Map<string, CheckGroup>()
  /** For copies made since the last change. */
  #content: Content | undefined
  /** The topic of the node and its checks. Cached, because every registration changes it. */
  readonly topic: Topic
  readonly checksTopic: Topic
  /** Index of the last entry that changed a check of the node itself, and so all of its instances. */
  nodeChecksChangedAt = -1
  /** Shared by all hosts of a catalog, which add their services and checks. */
  readonly #usage: ByteCount
  readonly show: ShowInstance

  constructor(record: NodeRecord, usage: ByteCount, show: ShowInstance) {
    this.show = show
    this.record = record
    this.#usage = usage
    this.topic = nodeTopic(record.name)
    this.checksTopic = nodeChecksTopic(record.name)
  }

  /** Copying is almost free, so all hosts can be copied in one step. */
  copy(): HostCopy {
    const { record, coordinate } = this
    const content = (this.#content ??= new Content(this))
    return {
      record,
      get services() {
        return content.services
      },
      get checks() {
        return content.checks
      },
      coordinate,
    }
  }

  /** Called before every change of services and checks. */
  #keepCopies(): void {
    this.#content?.keep()
    this.#content = undefined
  }

  /** The node as readers see it. Cached until something changes, because every list of all nodes contains it. */
  get shown(): NodeWithServices {
    if (this.#shown?.node === this.record) return this.#shown
    const services = this.#instances.valuesArray().map(({ overlaid }) => overlaid)
    return (this.#shown = { node: this.record, services })
  }

  /** Like `shown`, with the node's checks. */
  get whole(): NodeWithChecks {
    const { shown } = this
    const checks = this.shownChecks()
    const known = this.#whole
    if (known?.node === shown.node && known.services === shown.services && known.checks === checks)
      return known
    return (this.#whole = { ...shown, checks })
  }

  instance(id: string): Instance | undefined {
    return this.#instances.get(id)
  }

  get serviceCount(): number {
    return this.#instances.size
  }

  /** Checks that belong to no service. */
  get nodeCheckCount(): number {
    return sizeOf(this.#checksByService.get(''))
  }

  services(): ServiceRecord[] {
    return this.#instances.valuesArray().map(({ service }) => service)
  }

  /** Returns the instance, which remains the same when its record is replaced. */
  setService(service: ServiceRecord): Instance {
    this.#keepCopies()
    this.#shown = undefined
    const known = this.#instances.get(service.id)
    this.#usage.bytes += serviceBytes(service, service.node)
    if (known) {
      this.#usage.bytes -= serviceBytes(known.service, known.service.node)
      known.service = service
      return this.#overlay(known)
    }
    const instance = new Instance(this, service)
    this.#instances.set(service.id, instance)
    return this.#overlay(instance)
  }

  /** Called when the overlay for this service ID has changed. */
  setOverlays(overlays: NodeOverlays | undefined, serviceId: string): void {
    this.#overlays = overlays
    this.#shown = undefined
    this.checksVersion++
    const instance = this.#instances.get(serviceId)
    if (instance) this.#overlay(instance)
  }

  #overlay(instance: Instance): Instance {
    const { service } = instance
    const overlay = this.overlayOf(service.id)
    instance.overlaid = overlay ? { ...service, ...overlay.fields(service) } : service
    if (this.#overlays) this.checksVersion++
    return instance
  }

  /** The overlay that applies to an instance now, or to the node if the ID is empty. */
  overlayOf(serviceId: string): Overlay | undefined {
    if (!this.#overlays) return undefined
    const name = serviceId === '' ? '' : this.#instances.get(serviceId)?.service.name
    return name === undefined ? undefined : this.#overlays.get(overlayKey(serviceId, name))
  }

  shownChecksOf(serviceId: string): readonly CheckRecord[] {
    const overlay = this.overlayOf(serviceId)
    if (!overlay) return this.checksOf(serviceId)
    const service = this.#instances.get(serviceId)?.overlaid
    const owner = {
      node: this.record.name,
      serviceName: service?.name ?? '',
      serviceTags: service?.tags ?? [],
    }
    return overlaidChecks(this.checksOf(serviceId), overlay, owner)
  }

  /** The check that an overlay adds to an instance or to the node. */
  shownAddedCheck(serviceId: string): CheckRecord | undefined {
    const added = this.overlayOf(serviceId)?.check
    return added && this.shownChecksOf(serviceId).find(({ id }) => id === added.id)
  }

  shownChecks(): readonly CheckRecord[] {
    if (!this.#overlays) return this.checks()
    if (this.#shownChecks?.version === this.checksVersion) return this.#shownChecks.list
    const list = ['', ...this.#instances.keys()].flatMap((id) => this.shownChecksOf(id)).toSorted(byId)
    this.#shownChecks = { version: this.checksVersion, list }
    return list
  }

  deleteService(id: string): void {
    this.#keepCopies()
    this.#shown = undefined
    const old = this.#instances.get(id)?.service
    if (old) this.#usage.bytes -= serviceBytes(old, old.node)
    this.#instances.delete(id)
    if (this.#overlays) this.checksVersion++
  }

  check(id: string): CheckRecord | undefined {
    return this.#checks.get(id)
  }

  checks(): readonly CheckRecord[] {
    return (this.#checkList ??= this.#checks.valuesArray())
  }

  /** Returns the checks of a service, or those of the node itself if the ID is empty. */
  checksOf(serviceId: string): readonly CheckRecord[] {
    return listOf(this.#checksByService.get(serviceId))
  }

  firstCheckOf(serviceId: string): CheckRecord | undefined {
    return firstOf(this.#checksByService.get(serviceId))
  }

  setCheck(check: CheckRecord): void {
    this.#keepCopies()
    const old = this.#checks.get(check.id)
    if (old && old.serviceId !== check.serviceId) this.deleteCheck(check.id)
    else if (old) this.#usage.bytes -= storedCheckBytes(old)
    this.#usage.bytes += storedCheckBytes(check)
    this.checksVersion++
    this.#checkList = undefined
    this.#checks.set(check.id, check)
    this.#checksByService.set(check.serviceId, withCheck(check, this.#checksByService.get(check.serviceId)))
  }

  deleteCheck(id: string): void {
    this.#keepCopies()
    this.checksVersion++
    this.#checkList = undefined
    const old = this.#checks.get(id)
    if (!old) return
    this.#checks.delete(id)
    this.#usage.bytes -= storedCheckBytes(old)
    const others = withoutCheck(id, this.#checksByService.get(old.serviceId))
    if (others) this.#checksByService.set(old.serviceId, others)
    else this.#checksByService.delete(old.serviceId)
  }
}
