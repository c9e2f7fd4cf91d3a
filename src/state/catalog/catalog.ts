import { compareKeys } from '../../base/order.ts'
import { reservedFor } from '../../domain/check-ids.ts'
import type { Changes, InstanceMark } from '../changes.ts'
import type {
  CommandResult,
  DeregisterCommand,
  RegisterCommand,
  SetCoordinatesCommand,
} from '../commands/command.ts'
import { AilingHosts } from './ailing-hosts.ts'
import { Departures } from './departures.ts'
import { Host, type Instance, type HostCopy, type ShowInstance } from './host.ts'
import type { MeshIndex } from './mesh-index.ts'
import type { Progress } from './cached-list.ts'
import { OrderedMap } from '../tables/ordered-map.ts'
import { differing, Overlays, type Overlay, type OverlayTarget } from './overlay.ts'
import { Preparation } from './preparation.ts'
import type { Answer, NodeWithChecks, NodeWithServices, StateSizes } from '../reader.ts'
import type {
  CheckData,
  CheckRecord,
  CheckStatus,
  NodeData,
  NodeRecord,
  ServiceData,
  ServiceInstance,
  ServiceRecord,
  Stamped,
} from '../records.ts'
import { sameContent } from '../tables/same-content.ts'
import type { Scopes } from '../tables/scopes.ts'
import { missingService, nameConflict } from './refusals.ts'
import { checkRecordOf, isShownAlike, nodeRecordOf, serviceRecordOf, type Mutable } from './stamping.ts'
import { ServiceGroup } from './service-group.ts'
import { shareCheck, shareService } from './sharing.ts'
import type { SessionTable } from '../tables/session-table.ts'
import type { StateHash } from '../state-hash.ts'
import * as topics from '../topics.ts'
import { foldCase } from '../topics.ts'
import { nodeBytes, serviceNameBytes, type ByteCount } from '../usage/footprint.ts'

const done: CommandResult = { done: true }

/** The number of nodes that can be assembled with their services in under a millisecond. */
const nodesAtOnce = 200

interface CatalogParts {
  readonly scopes: Scopes
  readonly hash: StateHash
  readonly sessions: SessionTable
  readonly changes: Changes
  readonly show: ShowInstance
  readonly mesh: MeshIndex
}

/** Nodes, services and checks. Every change updates the index of the scopes that show it, and no others. */
export class Catalog {
  readonly usage: ByteCount = { bytes: 0 }
  readonly mesh: MeshIndex
  readonly departures = new Departures()
  /** By case-folded name, like the groups. */
  readonly #hosts = new OrderedMap<Host>()
  readonly #hostsById = new Map<string, Host>()
  readonly #ailing = new AilingHosts()
  readonly #groups = new OrderedMap<ServiceGroup>()
  readonly #overlays = new Overlays()
  readonly #scopes: Scopes
  readonly #hash: StateHash
  /** Sessions end with the nodes and checks that they depend on. */
  readonly #sessions: SessionTable
  readonly #changes: Changes
  readonly #show: ShowInstance
  readonly #progress: Progress
  readonly #nodesPreparation = new Preparation<Host>(nodesAtOnce, (host) => host.shown)
  /** The latest change of an instance. */
  #lastMark: InstanceMark | undefined
  /** The instances that changed since the declared tables were last notified. */
  readonly changed: InstanceMark[] = []
  /** Like `changed`, for nodes and their own checks. */
  readonly changedNodes: string[] = []
  /** Index of the log entry being applied. */
  #index = 0

  constructor({ scopes, hash, sessions, changes, show, mesh }: CatalogParts) {
    this.mesh = mesh
    this.#show = show
    this.#scopes = scopes
    this.#hash = hash
    this.#sessions = sessions
    this.#changes = changes
    // A restored catalog has not applied any entry yet, but contains all changes that the history has forgotten.
    const index = (): number => Math.max(this.#index, changes.instances.forgotten)
    this.#progress = { index, changes: changes.instances }
  }

  sizes(): Omit<StateSizes, 'keys'> {
    return { nodes: this.#hosts.size, services: this.#groups.size, instances: this.mesh.counter.all }
  }

  /** The current content, unaffected by later writes. */
  copy(): readonly HostCopy[] {
    return this.#hosts.valuesArray().map((host) => host.copy())
  }

  /** For an empty catalog. Returns the host that the node's services and checks are added to. */
  restoreNode(record: NodeRecord): Host {
    const host = this.#newHost(record)
    this.usage.bytes += nodeBytes(record)
    this.#hosts.set(foldCase(record.name), host)
    if (record.id !== '') this.#hostsById.set(record.id, host)
    return host
  }

  restoreService(host: Host, record: ServiceRecord): void {
    const instance = host.setService(record)
    this.#joinGroup(instance)
    this.mesh.restore(instance)
    this.#scopes.raise(topics.servicesTopic, record.modifyIndex)
  }

  /** Sets or removes an overlay. A restore gives no index, and then no scope moves. */
  setOverlay(target: OverlayTarget, overlay: Overlay | undefined, index?: number): void {
    const [host, id] = [this.host(target.node), target.serviceId]
    const instance = host?.instance(id)
    const [old, oldChecks] = [instance?.overlaid, host?.shownChecksOf(id) ?? []]
    this.#overlays.set(target, overlay)
    host?.setOverlays(this.#overlays.on(target.node), id)
    const hasNewTags = instance && !sameContent(old?.tags, instance.overlaid.tags)
    if (hasNewTags) this.#joinGroup(instance, old)
    if (!host || index === undefined) return
    this.#index = index
    this.mesh.destinationChanged({ node: target.node, id })
    if (hasNewTags) this.#moveNames(instance.service.name)
    if (instance && !sameContent(old, instance.overlaid)) {
      this.#moveNode(host)
      this.#moveInstance(instance.service)
    }
    for (const check of differing(oldChecks, host.shownChecksOf(id))) this.#moveCheck(host, check)
  }

  register(command: RegisterCommand, index: number): CommandResult {
    const { node, service, checks } = command
    const holder = this.#hosts.get(foldCase(node.name))
    const kept = command.skipNodeUpdate ? holder : undefined
    const conflict = kept ? undefined : nameConflict(node, holder, this.#hostsById.has(node.id))
    const refused = conflict ?? missingService(command, holder)
    if (refused) return { refused }
    this.#index = index
    const host = kept ?? this.#putNode(node, holder)
    if (service) this.#putService(host, service)
    for (const check of checks) this.#putCheck(host, check)
    return done
  }

  /** True if `register` would change nothing. */
  isRegistered({ node, skipNodeUpdate, service, checks }: RegisterCommand): boolean {
    const host = this.#hosts.get(foldCase(node.name))
    if (!host) return false
    const { record } = host
    const known = service && host.instance(service.id)?.service
    return (
      (skipNodeUpdate || sameContent(record, nodeRecordOf(node, record, this.#index))) &&
      (!service || sameContent(known, serviceRecordOf(host, service, known, this.#index))) &&
      checks.every((check) => {
        const known = host.check(check.id)
        return sameContent(known, checkRecordOf(host, check, known, this.#index))
      })
    )
  }

  deregister(command: DeregisterCommand, index: number): CommandResult {
    const { node, serviceId, checkId } = command
    const host = this.#hosts.get(foldCase(node))
    if (!host) return done
    this.#index = index
    this.departures.note(host, command)
    if (serviceId !== '') this.#removeService(host, serviceId)
    else if (checkId !== '') this.#removeCheck(host, checkId)
    else this.#removeHost(host)
    return done
  }

  setCoordinates({ coordinates }: SetCoordinatesCommand, index: number): CommandResult {
    this.#index = index
    for (const { node, coordinate } of coordinates) {
      const host = this.#hosts.get(foldCase(node))
      if (!host || sameContent(host.coordinate, coordinate)) continue
      host.coordinate = coordinate
      this.#hash.record([host.record.name, coordinate])
      this.#move(topics.coordinatesTopic)
    }
    return done
  }

  /** Called when a declared table shows an instance differently. Wakes the watchers of its service. */
  refreshInstance({ node, id }: Pick<InstanceMark, 'node' | 'id'>, index: number): void {
    const instance = this.host(node)?.instance(id)
    if (!instance) return
    this.#index = index
    instance.invalidate()
    // The summaries of all services count instances, and have the index of this topic.
    this.#move(topics.nodesWithServicesTopic)
    this.#moveInstance(instance.service)
  }

  /** Sorted by case-folded name. */
  hosts(): readonly Host[] {
    return this.#hosts.valuesArray()
  }

  host(name: string): Host | undefined {
    return this.#hosts.get(foldCase(name))
  }

  nodeRecord(name: string): NodeRecord | undefined {
    return this.host(name)?.record
  }

  hasService(name: string): boolean {
    return this.#groups.has(foldCase(name))
  }

  nodeById(id: string): NodeRecord | undefined {
    return this.#hostsById.get(id)?.record
  }

  service(node: string, id: string): ServiceRecord | undefined {
    return this.#hosts.get(foldCase(node))?.instance(id)?.service
  }

  shownService(node: string, id: string): ServiceRecord | undefined {
    return this.host(node)?.instance(id)?.overlaid
  }

  check(node: string, id: string): CheckRecord | undefined {
    return this.#hosts.get(foldCase(node))?.check(id)
  }

  nodes(): readonly NodeRecord[] {
    return this.#hosts.valuesArray().map((host) => host.record)
  }

  services(): ReadonlyMap<string, readonly string[]> {
    const services = this.#groups.valuesArray().flatMap((group) => [...group.tagsByName()])
    return new Map(services.toSorted(compareKeys))
  }

  instances(service: string): readonly ServiceInstance[] {
    return this.#groups.get(foldCase(service))?.instances() ?? []
  }

  /** Returns the steps that precompute `instances` or `serviceChecks`. */
  prepareService(service: string, list: 'instances' | 'checks'): Iterable<unknown> | undefined {
    return this.#groups.get(foldCase(service))?.long?.[list].prepare()
  }

  /** Returns undefined if the service was removed from the node, or has another name now. */
  instance({ service, node, id }: Omit<InstanceMark, 'index'>): ServiceInstance | undefined {
    const instance = this.#hosts.get(foldCase(node))?.instance(id)
    const isThere = instance && foldCase(instance.service.name) === foldCase(service)
    return isThere ? instance.shown : undefined
  }

  /** Returns the tags of all instances with exactly this name, or undefined if there are none. */
  tags(service: string): readonly string[] | undefined {
    return this.#groups.get(foldCase(service))?.tagsByName().get(service)
  }

  serviceChecks(service: string): readonly CheckRecord[] {
    return this.#groups.get(foldCase(service))?.checks() ?? []
  }

  node(name: string): NodeWithServices | undefined {
    return this.#hosts.get(foldCase(name))?.shown
  }

  nodesWithServices(): readonly NodeWithServices[] {
    return this.#hosts.valuesArray().map((host) => host.shown)
  }

  nodesWithChecks(): Answer<readonly NodeWithChecks[]> {
    const read = (): readonly NodeWithChecks[] => this.#hosts.valuesArray().map((host) => host.whole)
    return this.#scopes.answerOfAll(topics.nodesWithChecksTopics, read)
  }

  /** Returns the steps that precompute the node lists. */
  prepareNodes(): Iterable<unknown> | undefined {
    return this.#nodesPreparation.steps(this.#hosts.size, () => this.#hosts.valuesArray())
  }

  nodeChecks(node: string): readonly CheckRecord[] {
    return this.#hosts.get(foldCase(node))?.shownChecks() ?? []
  }

  checksInState(status: CheckStatus | 'any'): readonly CheckRecord[] {
    const hosts = status === 'any' || status === 'passing' ? this.#hosts.valuesArray() : this.#ailing.all()
    const found: CheckRecord[] = []
    for (const host of hosts)
      for (const check of host.shownChecks())
        if (status === 'any' || check.status === status) found.push(check)
    return found
  }

  #newHost(record: NodeRecord): Host {
    const host = new Host(record, this.usage, this.#show)
    host.setOverlays(this.#overlays.on(record.name), '')
    this.#ailing.changed(host)
    return host
  }

  #putNode(node: NodeData, holder: Host | undefined): Host {
    const known = node.id === '' ? undefined : this.#hostsById.get(node.id)
    if (known && known !== holder) this.#removeHost(known)
    const old = (known ?? holder)?.record
    const record = this.#newer(nodeRecordOf(node, old, this.#index), old)
    if (record === holder?.record) return holder
    const host = holder ?? this.#newHost(record)
    this.usage.bytes += nodeBytes(record) - (holder ? nodeBytes(holder.record) : 0)
    if (host.coordinate && host.record.name !== record.name) this.#move(topics.coordinatesTopic)
    this.#hostsById.delete(host.record.id)
    const oldAdded = holder?.shownAddedCheck('')
    host.record = record
    this.#moveAdded(host, '', oldAdded)
    this.#hosts.set(foldCase(record.name), host)
    if (record.id !== '') this.#hostsById.set(record.id, host)
    this.changedNodes.push(record.name)
    this.#move(topics.nodesTopic)
    this.#moveNode(host)
    // The spelling of the name may have changed, and it is part of every record on the node.
    for (const service of host.services()) {
      this.#moveInstance(service)
      this.#putService(host, service)
    }
    for (const check of host.checks()) this.#putCheck(host, check)
    return host
  }

  #putService(host: Host, data: ServiceData): void {
    const { service: old, overlaid: oldOverlaid } = host.instance(data.id) ?? {}
    const record = this.#newer(serviceRecordOf(host, data, old, this.#index), old)
    if (record === old) return
    const oldAdded = host.shownAddedCheck(data.id)
    const instance = host.setService(shareService(record, old, this.#groups))
    this.mesh.replace(instance, old, record)
    this.#moveAdded(host, data.id, oldAdded)
    this.#moveNode(host)
    this.#moveInstance(record)
    this.#scopes.raise(topics.servicesTopic, this.#index)
    if (old?.name !== record.name || !sameContent(old.tags, record.tags)) {
      this.#joinGroup(instance, oldOverlaid)
      this.#moveNames(record.name, old?.name)
      for (const check of host.checksOf(record.id)) this.#putCheck(host, check)
    }
    if (oldOverlaid && foldCase(oldOverlaid.name) !== foldCase(record.name)) this.#leaveGroup(oldOverlaid)
  }

  #putCheck(host: Host, data: CheckData): void {
    const old = host.check(data.id)
    const record = this.#newer(checkRecordOf(host, data, old, this.#index), old)
    if (record === old) return
    host.setCheck(shareCheck(record, old, this.#groups))
    if (old && !isShownAlike(old, record)) this.#moveCheck(host, old)
    this.#moveCheck(host, record)
    if (record.status === 'critical') this.#sessions.endDependents(record.node, this.#index, record.id)
  }

  #removeHost(host: Host): void {
    for (const check of host.checks()) this.#removeCheck(host, check.id)
    for (const service of host.services()) this.#removeService(host, service.id)
    const added = host.shownAddedCheck('')
    if (added) this.#moveCheck(host, added)
    const { name, id } = host.record
    this.#sessions.endDependents(name, this.#index)
    this.#hosts.delete(foldCase(name))
    this.#hostsById.delete(id)
    this.#ailing.removed(host)
    this.usage.bytes -= nodeBytes(host.record)
    this.#removed(host.record)
    this.changedNodes.push(name)
    this.#move(topics.nodesTopic)
    this.#moveNode(host)
    if (host.coordinate) this.#move(topics.coordinatesTopic)
    this.#scopes.end(host.topic, this.#index)
    this.#scopes.end(host.checksTopic, this.#index)
  }

  #removeService(host: Host, id: string): void {
    const instance = host.instance(id)
    if (!instance) return
    const service = instance.overlaid
    for (const check of host.checksOf(id)) this.#removeCheck(host, check.id)
    const oldAdded = host.shownAddedCheck(id)
    host.deleteService(id)
    this.mesh.replace(instance, service, undefined)
    this.#moveAdded(host, id, oldAdded)
    this.#removed(service)
    this.#moveNode(host)
    this.#moveNames(service.name)
    this.#leaveGroup(service)
  }

  /** Also called when its group must know of new tags. */
  #joinGroup(instance: Instance, old?: ServiceRecord): void {
    const name = foldCase(instance.service.name)
    const group = this.#groups.get(name) ?? new ServiceGroup(name, this.#progress)
    if (group.size === 0) this.usage.bytes += serviceNameBytes(name)
    group.set(instance, old && foldCase(old.name) === name ? old : undefined)
    this.#groups.set(name, group)
  }

  #leaveGroup(service: ServiceRecord): void {
    const name = foldCase(service.name)
    const group = this.#groups.get(name)
    group?.delete(service)
    this.#moveInstance(service)
    if (group && group.size > 0) return
    if (this.#groups.delete(name)) this.usage.bytes -= serviceNameBytes(name)
    this.#scopes.end(topics.instancesTopic(name), this.#index)
    this.#scopes.end(topics.serviceChecksTopic(name), this.#index)
  }

  #removeCheck(host: Host, id: string): void {
    const check = host.check(id)
    if (!check) return
    host.deleteCheck(id)
    this.#removed(check)
    this.#moveCheck(host, check)
    this.#sessions.endDependents(check.node, this.#index, id)
  }

  #moveCheck(host: Host, check: CheckRecord): void {
    this.#ailing.changed(host)
    this.#move(topics.checksTopic('any'), topics.checksTopic(check.status), host.checksTopic)
    const maintained = reservedFor(check.id)
    if (maintained) this.mesh.destinationChanged({ node: check.node, id: maintained })
    if (check.serviceId !== '') {
      this.#move(topics.serviceChecksTopic(check.serviceName))
      this.#moveInstance({ name: check.serviceName, node: check.node, id: check.serviceId })
      return
    }
    // Node checks affect all services on the node. Doing this once per log entry is enough.
    if (host.nodeChecksChangedAt === this.#index) return
    host.nodeChecksChangedAt = this.#index
    this.changedNodes.push(check.node)
    for (const service of host.services()) this.#moveInstance(service)
  }

  /** The check that an overlay adds comes, goes and changes with its instance or node. */
  #moveAdded(host: Host, serviceId: string, old: CheckRecord | undefined): void {
    const added = host.shownAddedCheck(serviceId)
    if (old === added || sameContent(old, added)) return
    host.checksVersion++
    for (const check of [old, added]) if (check) this.#moveCheck(host, check)
  }

  /** Called when the node's record or one of its services changed. */
  #moveNode(host: Host): void {
    this.#move(host.topic, topics.nodesWithServicesTopic)
  }

  #moveInstance({ name, node, id }: Pick<ServiceRecord, 'name' | 'node' | 'id'>): void {
    this.#move(topics.instancesTopic(name))
    this.mesh.instanceChanged({ node, id })
    const index = this.#index
    const last = this.#lastMark
    // Most registrations change a service and its checks.
    if (last?.index === index && last.id === id && last.service === name && last.node === node) return
    this.#lastMark = { index, service: name, node, id }
    this.#changes.instances.add(this.#lastMark)
    this.changed.push(this.#lastMark)
  }

  /** Called when the tags of services with these names changed, or the last instance was removed. */
  #moveNames(name: string, former = name): void {
    this.#move(topics.servicesTopic)
    for (const service of new Set([former, name])) this.#changes.services.add({ index: this.#index, service })
  }

  #move(...changed: readonly string[]): void {
    for (const topic of changed) this.#scopes.move(topic, this.#index)
  }

  /** Returns the old record if nothing changed, because an identical write must not wake anyone. */
  #newer<R extends Stamped>(record: Mutable<R>, old: R | undefined): R {
    if (old && sameContent(old, record)) return old
    record.modifyIndex = this.#index
    this.#hash.record(record)
    return record
  }

  #removed(record: Stamped): void {
    this.#hash.number(-record.createIndex)
    this.#hash.number(this.#index)
  }
}
