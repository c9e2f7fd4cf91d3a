/**
 * What is registered with this agent, in memory and on disk. It knows nothing about the catalog. Changes apply to memory first, in one turn.
 * Each file is written from memory at that moment, so that overlapping changes leave nothing stale behind.
 */
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import type { Ending } from '../../domain/ending.ts'
import type { Definitions } from '../../config/definitions.ts'
import type { CheckDefinition, ServiceRegistration } from '../../ports/local-services.ts'
import { ownerOf } from '../../state/container-marks.ts'
import type { CheckData, NodeData } from '../../state/records.ts'
import { adviseOnChecks, adviseOnService, adviseOnTags } from './advice.ts'
import { givenUp } from './checks/check-output.ts'
import { CheckTable } from './checks/check-table.ts'
import { type HeldCheck, holdCheck, holdServiceChecks } from './checks/held-check.ts'
import { withOwnIds } from './checks/own-check-ids.ts'
import { type Defined, definitionFault, hold, withSidecars } from './defined.ts'
import { type ExpiredInstance, ExpiredInstances } from './expired-instances.ts'
import {
  checkRecord,
  expiredRecord,
  type Memory,
  nothingRegistered,
  type Saved,
  serviceRecord,
  sidecarPortRecord,
} from './files/registration-files.ts'
import { type Changed, type Folder, RegistrationSaver } from './files/registration-saver.ts'
import { OwnTags, withRegisteredTags } from './own-tags.ts'
import { keyOf, type Kind, RegistrationTokens, type SavedToken } from './registration-tokens.ts'
import { ServiceTable } from './service-table.ts'
import { type LocalAgentParts, type LocalAgentSettings, type LocalAgentTerms, nodeOf } from './settings.ts'
import { returningSidecar, sidecarOf } from './sidecars.ts'
import { type NodeContents, same } from './sync/core/compare.ts'
import type { FirstRead, Removal } from './sync/core/types.ts'

interface ReloadPlan {
  readonly definitions: Definitions
  readonly next: Defined
  /** The checks and the services from the API. */
  readonly registered: ReadonlyMap<string, CheckData>
  readonly staying: ReadonlySet<string>
}

/** The methods that change something resolve when the change is on disk. */
export class Registrations {
  /** Notified after each change that the catalog should get. */
  readonly changes = new Listeners()
  /** Notified before each removal. */
  readonly removals = new Listeners<[Removal]>()
  readonly table = new ServiceTable()
  readonly checks: CheckTable
  readonly tokens: RegistrationTokens
  readonly tags: OwnTags
  readonly expired: ExpiredInstances
  readonly #parts: LocalAgentParts
  readonly #sidecarPorts: LocalAgentSettings['sidecarPorts']
  readonly #saver: RegistrationSaver
  /** The IDs that come from configuration files and were not re-registered through the API. */
  readonly #defined = { service: new Set<string>(), check: new Set<string>() }
  #node: NodeData

  /** Throws `agent.cannot-start` if a definition is invalid. */
  constructor(
    parts: LocalAgentParts,
    settings: LocalAgentSettings,
    { files, registered = nothingRegistered }: Memory,
  ) {
    this.#parts = parts
    this.#sidecarPorts = settings.sidecarPorts
    this.#node = nodeOf(settings)
    this.tokens = new RegistrationTokens(
      {
        isDefined: (kind, id) => this.#defined[kind].has(id),
        agentToken: (purpose) => parts.tokens?.get(purpose) ?? '',
      },
      registered.tokens,
    )
    const around = { nodeName: settings.nodeName, services: this.table, tokens: this.tokens }
    this.checks = new CheckTable(
      { ...parts, ...around, journal: files?.states, defined: this.#defined.check },
      settings.checks,
    )
    this.tags = new OwnTags(registered.pendingTags, registered.definedTags)
    this.expired = new ExpiredInstances(parts.wallNowMs)
    this.#saver = new RegistrationSaver({
      ...parts,
      files,
      compose: (folder, id) => this.#recordOf(folder, id),
    })
    this.table.watch(() => this.changes.notify())
    this.checks.changes.add(() => this.changes.notify())
    this.checks.overdue.add((check, isTtlExpired) => this.#giveUp(check, isTtlExpired))
    this.expired.evictions.add((id) => this.#saver.saveLater('service', id))
    this.tokens.changes.add((kind, id) => {
      if (kind === 'service') this.table.refresh(id)
      this.#saver.saveLater(kind, id)
      this.changes.notify()
    })
    this.#load(registered, settings.definitions)
  }

  /** What the catalog should contain. */
  contents(): NodeContents {
    return { node: this.#node, services: this.table.shown, checks: this.#withHostChecks() }
  }

  /** The node checks from files, and node maintenance. They apply in every namespace. */
  hostChecks(): readonly CheckData[] {
    const ids = new Set(this.#defined.check).add(maintenanceCheckId(undefined))
    return [...ids]
      .flatMap((id) => this.checks.shown.get(id) ?? [])
      .filter(({ serviceId }) => serviceId === '')
  }

  /** Whether it was registered through the API. */
  isSaved(serviceId: string): boolean {
    return this.table.registered.has(serviceId) && !this.#defined.service.has(serviceId)
  }

  #withHostChecks(): NodeContents['checks'] {
    const ofHost = this.#parts.hostChecks?.() ?? []
    if (ofHost.length === 0) return this.checks.shown
    const all = new Map(this.checks.shown)
    for (const check of ofHost) {
      // A check with the same ID in this namespace must not hide a failure of the host.
      let { id } = check
      while (all.has(id)) id += ':host'
      all.set(id, id === check.id ? check : { ...check, id })
    }
    return all
  }

  stop(): Promise<void> {
    this.checks.stop()
    return this.#saver.stop()
  }

  /** Changes nothing. Throws `api.bad-request` if a definition is invalid. */
  planReload({ checks: settings, ...terms }: LocalAgentTerms): ReloadPlan {
    const definitions = withSidecars(terms.definitions, this.table.shown, this.#sidecarPorts)
    const registered = new Map([...this.checks.results].filter(([id]) => this.#isRegistered(id)))
    const next = hold(definitions, registered)
    const staying = new Set(this.table.shown.keys()).difference(this.#defined.service)
    const reason = definitionFault(next, staying, settings)
    if (reason !== undefined) throw failure('api.bad-request', { reason })
    return { definitions, registered, next, staying }
  }

  /** Removes what configuration files no longer define. If a definition is invalid, rejects with `api.bad-request` and changes nothing. */
  async reconfigure(terms: LocalAgentTerms): Promise<void> {
    const { nodeMeta, checks: settings } = terms
    const { definitions, registered, next, staying } = this.planReload(terms)
    const [services, checks] = [
      this.#defined.service.difference(next.services),
      this.#defined.check.difference(next.checks),
    ]
    this.checks.settings = settings
    this.#node = { ...this.#node, meta: nodeMeta }
    for (const id of services) this.expired.delete(id)
    const changed = this.#define(definitions, next, this.table.registered)
    for (const check of next.checks.values()) this.checks.set(check, { isSignOfLife: false })
    this.table.notify()
    // No registration depends on these files, so a full disk must not fail the reload.
    for (const id of changed) this.#saver.saveLater('service', id)
    const overruled = {
      services: [...staying.intersection(next.services)],
      dropped: [...next.checks.keys()].filter((id) => registered.has(id)),
    }
    await Promise.all([
      ...Array.from(services, (id) => this.#removeService(id)),
      ...Array.from(checks, (id) => this.removeCheck(id)),
      this.#save(overruled),
    ])
  }

  addService(
    { service, checks: definitions, token = '' }: ServiceRegistration,
    { replaceChecks, mayBeHidden }: Readonly<Record<'replaceChecks' | 'mayBeHidden', boolean>>,
  ): Promise<void> {
    const { log } = this.#parts
    const before = this.table.registered.get(service.id)
    const checks = this.#withOwnIds(definitions, holdServiceChecks(service, definitions))
    const kept = new Set(checks.map(({ data }) => data.id))
    adviseOnService(log, service, before)
    if (!before) log.info('service registered', { service: service.id })
    this.#own('service', service.id, token)
    for (const id of kept) this.#own('check', id, '')
    // The copy of tags that the agent cannot read says nothing about the catalog.
    this.tags.register(service, mayBeHidden ? undefined : before)
    this.table.set(withRegisteredTags(service))
    this.table.notify()
    // The agent registers a container by itself, also after a reboot. That says nothing about its application.
    for (const check of checks) this.checks.set(check, { isSignOfLife: ownerOf(service) === undefined })
    // An operator enabled maintenance mode, so only an operator ends it.
    const isReplaced = (id: string): boolean => !kept.has(id) && id !== maintenanceCheckId(service.id)
    const dropped = replaceChecks ? this.checks.idsOf(service.id).filter(isReplaced) : []
    for (const id of dropped) this.#dropCheck(id)
    const replaced = [
      ...this.expired.dropReplacedBy(service, this.#node.address),
      ...[...kept].flatMap((id) => this.expired.dropWithCheck(id)),
    ]
    return this.#save({ checks: [...kept], services: [...new Set([service.id, ...replaced])], dropped })
  }

  /** Also removes its sidecar. */
  async removeService(id: string, ending?: Ending): Promise<void> {
    const sidecars = sidecarOf(id, this.table.registered).map((each) => this.#removeService(each))
    await Promise.all([...sidecars, this.#removeService(id, ending)])
  }

  addCheck(definition: CheckDefinition, token: string): Promise<void> {
    const [check] = this.#withOwnIds([definition], [holdCheck(definition)]) as [HeldCheck]
    this.#own('check', check.data.id, token)
    return this.addHeldCheck(check)
  }

  addHeldCheck(check: HeldCheck): Promise<void> {
    const { id } = check.data
    this.checks.set(check, { isSignOfLife: true })
    return this.#save({ checks: [id], services: this.expired.dropWithCheck(id) })
  }

  removeCheck(id: string): Promise<void> {
    this.#dropCheck(id)
    return this.#save({ dropped: [id] })
  }

  /** Corrects what the agent assumed about tags at its start. Call it before adopting any. */
  reviewTags({ services, provesAbsence, isReplaced }: FirstRead): void {
    for (const { id, tags, registeredTags } of this.table.registered.values()) {
      const found = services.get(id)?.tags
      if (!found && provesAbsence) {
        // While a former primary was out of the catalog, a tool may have promoted another instance. It had no entry to demote, so the
        // saved override would bring back a second primary.
        if (registeredTags && !same(tags, registeredTags)) this.adoptTags(id, registeredTags)
      } else if (this.tags.unrecorded.has(id) && !this.tags.pending.has(id)) {
        if (found && same(found, tags)) continue
        // A reinstalled host must not inherit its predecessor's role, such as `primary`.
        if (isReplaced) this.tags.pending.add(id)
        else if (found) adviseOnTags(this.#parts.log, id)
        this.#saver.saveLater('service', id)
      }
    }
  }

  /** Replaces the copy of the catalog's tags. */
  adoptTags(id: string, tags: readonly string[]): void {
    this.table.setTags(id, tags)
    this.#saver.saveLater('service', id)
  }

  /** The catalog has these tags. They may have changed here again since they were sent. */
  acknowledgeTags(id: string, tags: readonly string[]): void {
    if (same(this.table.shown.get(id)?.tags, tags) && this.tags.pending.delete(id))
      this.#saver.saveLater('service', id)
  }

  /** `secret` replaces the token of the instance's registration, which may have expired too. */
  restore(
    { services: [service, sidecar], checks, tokens }: ExpiredInstance,
    secret: string | undefined,
  ): Promise<void> {
    const original = tokens.get(keyOf('service', service.id))?.secret
    const restoreToken = (kind: Kind, id: string): void => {
      const saved = tokens.get(keyOf(kind, id))?.secret ?? ''
      const isReplaced = secret && saved === original && !this.#defined[kind].has(id)
      this.tokens.set(kind, id, isReplaced ? secret : saved)
    }
    const checksOf = (id: string): readonly HeldCheck[] => checks.filter(({ data }) => data.serviceId === id)
    const proxy =
      sidecar &&
      returningSidecar(
        { service: sidecar, checks: checksOf(sidecar.id) },
        this.table.shown,
        this.#sidecarPorts,
      )
    const services = proxy ? [service, proxy.service] : [service]
    const held = withOwnIds([...checksOf(service.id), ...(proxy?.checks ?? [])], this.checks.results)
    this.#parts.log.info('a heartbeat has restored a deregistered service', { service: service.id })
    this.expired.delete(service.id)
    for (const each of services) {
      restoreToken('service', each.id)
      // As in `reviewTags`, an override would bring back a second primary.
      this.table.set({ ...each, tags: each.registeredTags ?? each.tags })
    }
    for (const { data } of held) restoreToken('check', data.id)
    this.table.notify()
    this.checks.restore(held)
    return this.#save({ checks: held.map(({ data }) => data.id), services: services.map(({ id }) => id) })
  }

  forgetExpired(serviceId: string): Promise<void> {
    this.expired.delete(serviceId)
    return this.#save({ services: [serviceId] })
  }

  async #removeService(id: string, ending?: Ending): Promise<void> {
    if (!this.table.registered.has(id)) return
    this.removals.notify({ kind: 'service', id, ending })
    this.table.delete(id)
    this.tags.forget(id)
    this.tokens.set('service', id, '')
    this.#parts.log.info('service deregistered', { service: id })
    const dropped = this.checks.idsOf(id)
    for (const check of dropped) this.#dropCheck(check)
    this.table.notify()
    await this.#save({ services: [id], dropped })
  }

  #dropCheck(id: string): void {
    const check = this.checks.results.get(id)
    if (!check) return
    this.removals.notify({ kind: 'check', id, serviceId: check.serviceId })
    this.tokens.set('check', id, '')
    this.checks.delete(id)
  }

  #giveUp({ id: checkId, serviceId }: CheckData, isTtlExpired: boolean): void {
    const { registered } = this.table
    const service = registered.get(serviceId)
    if (!service) return
    this.#parts.log.info('deregistering a critical service', { service: serviceId, check: checkId })
    // The heartbeats of a container come from this agent, which registers it again by itself.
    if (isTtlExpired && ownerOf(service) === undefined) {
      const inFile = this.tags.recordOf(serviceId)?.inFile
      const services = [
        inFile ? { ...service, registeredTags: inFile } : service,
        ...sidecarOf(serviceId, registered).flatMap((id) => registered.get(id) ?? []),
      ] as const
      const checkIds = services.flatMap(({ id }) => this.checks.idsOf(id))
      const tokens = new Map([
        ...services.flatMap(({ id }) => this.#tokenOf('service', id)),
        ...checkIds.flatMap((id) => this.#tokenOf('check', id)),
      ])
      const checks = checkIds.flatMap((id) => this.checks.held(id) ?? [])
      this.expired.add({ removedAtMs: this.#parts.wallNowMs(), checkId, services, checks, tokens })
    }
    this.#inBackground(this.removeService(serviceId, givenUp))
  }

  #tokenOf(kind: Kind, id: string): (readonly [string, SavedToken])[] {
    const token = this.tokens.saved(kind, id)
    return token ? [[keyOf(kind, id), token]] : []
  }

  /** The ID is registered through the API from now on. */
  #own(kind: Kind, id: string, token: string): void {
    this.#defined[kind].delete(id)
    this.tokens.set(kind, id, token)
  }

  #withOwnIds(definitions: readonly CheckDefinition[], asked: readonly HeldCheck[]): HeldCheck[] {
    const given = withOwnIds(asked, this.checks.results)
    adviseOnChecks(this.#parts.log, definitions, { asked, given, held: this.checks.results })
    return given
  }

  /** Sets the services of the configuration files. `copies` have their last tags. Returns the service IDs whose files may change. */
  #define(
    definitions: Definitions,
    { services, checks }: Defined,
    copies: ReadonlyMap<string, { readonly tags: readonly string[] }>,
  ): readonly string[] {
    for (const [kind, ids] of [
      ['service', services],
      ['check', checks],
    ] as const) {
      this.#defined[kind].clear()
      for (const id of ids.keys()) this.#defined[kind].add(id)
    }
    this.tokens.define(definitions)
    return [...services.values()].flatMap((service) => {
      this.table.set(this.tags.define(service, copies.get(service.id)?.tags))
      return [service.id, ...this.expired.dropReplacedBy(service, this.#node.address)]
    })
  }

  /** Definitions in configuration files override earlier registrations with the same ID. */
  #load({ services, checks, states, definedTags, expired, sidecarPorts }: Saved, inFiles: Definitions): void {
    for (const service of services) this.table.set(service)
    for (const each of expired.toSorted((a, b) => a.removedAtMs - b.removedAtMs)) this.expired.add(each)
    // The process may have exited between saving a registration and deleting the instance that it replaces.
    const replaced = services.flatMap(({ id }) => (this.expired.get(id) ? id : []))
    for (const id of replaced) this.expired.delete(id)
    const definitions = withSidecars(inFiles, this.table.shown, this.#sidecarPorts, sidecarPorts)
    const defined = hold(definitions, new Map(checks.map(({ data }) => [data.id, data])))
    const copies = new Map(definedTags.map(({ id, inFile }) => [id, { tags: inFile }]))
    const changed = this.#define(definitions, defined, copies)
    const reason = definitionFault(defined, new Set(this.table.shown.keys()), this.checks.settings)
    if (reason !== undefined) throw failure('agent.cannot-start', { reason })
    const undefinedIds = definedTags.flatMap(({ id }) => (defined.services.has(id) ? [] : id))
    for (const id of undefinedIds) this.tags.forget(id)
    const all = [...checks.filter(({ data }) => !defined.checks.has(data.id)), ...defined.checks.values()]
    // The process may have exited after saving the checks of a service, and before saving the service.
    this.checks.load(
      all.filter(({ data: { serviceId } }) => serviceId === '' || this.table.shown.has(serviceId)),
      states,
    )
    // Overridden registrations must not return at a later start.
    const dropped = checks.map(({ data }) => data.id).filter((id) => !this.#isRegistered(id))
    const formerSidecars = [...sidecarPorts.keys()].filter((id) => !defined.services.has(id))
    this.#inBackground(
      this.#save({ services: [...changed, ...replaced, ...undefinedIds, ...formerSidecars], dropped }),
    )
  }

  /** For changes without a request, where no caller can receive the error. */
  #inBackground(change: Promise<unknown>): void {
    change.catch((error: unknown) => {
      this.#parts.log.error('could not save a change; until that succeeds, a restart would undo it', {
        error,
      })
    })
  }

  #save(changed: Changed): Promise<void> {
    for (const id of [...(changed.checks ?? []), ...(changed.dropped ?? [])]) this.checks.saveState(id)
    return this.#saver.save(changed)
  }

  /** Registered over the API, not defined in a file and not removed. */
  #isRegistered(checkId: string): boolean {
    return this.checks.results.has(checkId) && !this.#defined.check.has(checkId)
  }

  #recordOf(folder: Folder, id: string): unknown {
    if (folder === 'checks') {
      const held = this.#isRegistered(id) ? this.checks.held(id) : undefined
      return held && checkRecord(held, this.tokens.saved('check', id))
    }
    const [service, expired] = [this.table.registered.get(id), this.expired.get(id)]
    if (folder === 'tags') return service && this.tags.recordOf(id)
    const isDefined = this.#defined.service.has(id)
    if (folder === 'sidecarPorts') return service && isDefined ? sidecarPortRecord(service) : undefined
    if (isDefined) return undefined
    if (folder === 'expired') return expired && expiredRecord(expired)
    return service && serviceRecord(service, this.tokens.saved('service', id), this.tags.pending.has(id))
  }
}
