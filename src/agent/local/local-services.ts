import { failure } from '../../base/failure.ts'
import type { CheckData, CheckStatus, NodeData, ServiceData } from '../../state/records.ts'
import type { ChecksConfig } from '../../config/checks.ts'
import type { Definitions } from '../../config/definitions.ts'
import { adviseOnChecks, adviseOnService } from './advice.ts'
import { Aliases } from './checks/alias.ts'
import { AntiEntropy, type CatalogSync } from './sync/anti-entropy.ts'
import { cutOutput, expiredOutput, givenUp } from './checks/check-output.ts'
import { mayRun, outputLimit, probeFor, refuseScripts } from './checks/check-terms.ts'
import { definitionFault, hold, idsOf, withSidecars } from './defined.ts'
import type { Ending } from '../../base/rules/ending.ts'
import { maintenanceCheckId } from '../../base/rules/check-ids.ts'
import { retentionMsMax } from '../../base/rules/protection-options.ts'
import {
  type HeldCheck,
  hasSameAction,
  holdCheck,
  holdMaintenance,
  holdServiceChecks,
} from './checks/held-check.ts'
import { LiveCheck } from './checks/live-check.ts'
import { SavedStates } from './checks/saved-states.ts'
import { NodeCatalog } from './sync/node-catalog.ts'
import { SharedIds, withOwnIds } from './checks/own-check-ids.ts'
import {
  type CheckDefinition,
  type LocalAgent,
  type RunResult,
  type ServiceRegistration,
  type UpdateOutcome,
  updateOutcomes,
} from '../../ports/local-services.ts'
import {
  type Memory,
  nothingRegistered,
  type Registered,
  type RegistrationFiles,
  checkRecord,
  serviceRecord,
} from './files/registration-files.ts'
import type { CheckState } from './files/state-journal.ts'
import { type Changed, RegistrationSaver } from './files/registration-saver.ts'
import { type Kind, RegistrationTokens } from './registration-tokens.ts'
import { ServiceTable } from './service-table.ts'
import { sidecarOf, withSidecar } from './sidecars.ts'
import { type LocalAgentParts, type LocalAgentSettings, type LocalAgentTerms, nodeOf } from './settings.ts'
import { Witness } from './witness.ts'

/**
 * Changes apply to memory first, then to files and the catalog. Each write contains what is in memory at that moment, so that overlapping
 * changes leave nothing stale behind.
 */
export class LocalServices implements LocalAgent {
  readonly #parts: LocalAgentParts
  #settings: ChecksConfig
  #node: NodeData
  /** The IDs that come from configuration files and were not re-registered through the API. */
  #defined = { services: new Set<string>(), checks: new Set<string>() }
  readonly #files: RegistrationFiles | undefined
  readonly #saver: RegistrationSaver
  readonly #entropy: AntiEntropy
  readonly catalogSync: CatalogSync
  readonly witness: Witness
  readonly tokens: RegistrationTokens
  readonly #sidecarPorts: LocalAgentSettings['sidecarPorts']
  readonly table = new ServiceTable(() => this.#changed())
  readonly #services = this.table.shown
  readonly #checks = new Map<string, CheckData>()
  readonly #live = new Map<string, LiveCheck>()
  readonly #shared = new SharedIds()
  readonly #aliases: Aliases
  readonly #states: SavedStates
  #started = false

  constructor(parts: LocalAgentParts, settings: LocalAgentSettings, { files, registered }: Memory) {
    this.#parts = parts
    this.#settings = settings.checks
    this.#sidecarPorts = settings.sidecarPorts
    this.#files = files
    this.#states = new SavedStates(files?.states, parts)
    const { clock, random, log, catalog, clusterSize } = parts
    this.tokens = new RegistrationTokens(
      {
        isDefined: (kind, id) => this.#defined[`${kind}s`].has(id),
        agentToken: (purpose) => parts.tokens?.get(purpose) ?? '',
        denials: () => this.#entropy.denials(),
        onChange: (kind, id) => {
          if (kind === 'service') this.table.refresh(id)
          this.#saver.saveLater(kind, id)
          this.#changed()
        },
      },
      registered?.tokens,
    )
    this.#saver = new RegistrationSaver({ clock, files, compose: (kind, id) => this.#recordOf(kind, id) })
    this.#node = nodeOf(settings)
    this.catalogSync = this.#entropy = new AntiEntropy({
      clock,
      random,
      log,
      clusterSize,
      outputsEveryMs: settings.checks.outputsEveryMs,
      tokens: this.tokens,
      files: files?.removals,
      catalog: new NodeCatalog({ clock, catalog, node: this.#node, datacenter: settings.datacenter }),
      local: () => ({ node: this.#node, services: this.#services, checks: this.#checks }),
      heldBack: this.table.incomplete,
      confirmed: () => this.witness.healthy(),
      hasLostData: files?.wereAbsent ?? false,
      onEarlierResult: (check) => this.#states.mayInherit && this.#live.get(check.id)?.inherit(check),
      onFirstRead: (result) => this.witness.recheckUnlisted(result),
      onTagsOverridden: (id, tags) => {
        this.table.setTags(id, tags)
        this.#saver.saveLater('service', id)
      },
    })
    this.witness = new Witness({ clock, live: this.#live, sync: this.#entropy })
    this.#aliases = new Aliases({ ...parts, local: this, nodeName: settings.nodeName })
    this.#restore(registered ?? nothingRegistered, settings.definitions)
  }

  /**
   * Applies changed settings. Removes what configuration files no longer define, and keeps what was registered. If a
   * definition is invalid, rejects with `api.bad-request` and changes nothing.
   */
  async reconfigure({ nodeMeta, checks, ...terms }: LocalAgentTerms): Promise<void> {
    const definitions = withSidecars(terms.definitions, this.#services, this.#sidecarPorts)
    const registered = [...this.#checks].filter(([id]) => this.#isRegistered(id))
    const next = hold(definitions, new Map(registered))
    const before = this.#defined
    const staying = new Set([...this.#services.keys()].filter((id) => !before.services.has(id)))
    const reason = definitionFault(next, staying, checks)
    if (reason !== undefined) throw failure('api.bad-request', { reason })
    const overruled = {
      services: [...next.services.keys()].filter((id) => staying.has(id)),
      checks: [...next.checks.keys()].filter((id) => this.#isRegistered(id)),
    }
    this.#settings = checks
    this.#node = { ...this.#node, meta: nodeMeta }
    this.#defined = idsOf(next)
    this.tokens.define(definitions)
    for (const service of next.services.values()) this.table.set(service)
    for (const check of next.checks.values()) this.#hold(check)
    this.#changed()
    this.table.notify()
    const services = [...before.services].filter((id) => !next.services.has(id))
    const others = [...before.checks].filter((id) => !next.checks.has(id))
    // Each removal waits for the catalog, which may be slow.
    await Promise.all([
      ...services.map((id) => this.#removeService(id)),
      ...others.map((id) => this.deregisterCheck(id)),
      this.#save({ services: overruled.services, dropped: overruled.checks }),
      this.#entropy.settled(),
    ])
  }

  start(): void {
    this.#started = true
    for (const [id, check] of this.#live) check.start(this.#statusOf(id), this.#states.ttlLeftMs.get(id))
    this.#states.ttlLeftMs.clear()
    this.#entropy.start()
    this.tokens.recognizeDefault()
  }

  /** Resolves when the last change is on disk. Registrations stay in the catalog. */
  async stop(): Promise<void> {
    this.#started = false
    for (const check of this.#live.values()) check.stop()
    this.#entropy.stop()
    await this.#saver.stop()
    await this.#files?.idle()
  }

  /**
   * Applications cannot renew their TTL checks while the agent is down. If it returns within `restartMs`, each check that has not expired
   * begins a full TTL.
   */
  prepareRestart(restartMs: number): void {
    this.#states.restartMs = restartMs
    for (const id of this.#live.keys()) this.#saveState(id)
  }

  /** Compares everything soon. Call when the catalog may differ from what it has acknowledged. */
  syncSoon(): void {
    this.tokens.recognizeDefault()
    this.#entropy.syncSoon()
  }

  /** Compares everything with the catalog now. Resolves like `settled`. */
  syncAll(): Promise<void> {
    return this.#entropy.syncAll()
  }

  async settled(): Promise<void> {
    await Promise.all([this.#files?.states.written(), this.#entropy.settled()])
  }

  denials(): ReadonlyMap<string, string> {
    return new Map([...this.#entropy.denials(), ...this.table.reasons()])
  }

  heldChecksOf(serviceId: string): HeldCheck[] {
    return this.#checksOf(serviceId).flatMap((id) => this.#live.get(id)?.held ?? [])
  }

  services(): ReadonlyMap<string, ServiceData> {
    return this.#services
  }

  checks(): ReadonlyMap<string, CheckData> {
    return this.#checks
  }

  async registerService(
    service: ServiceData,
    checks: readonly CheckDefinition[],
    replaceChecks: boolean,
    token = '',
    sidecar?: ServiceRegistration,
  ): Promise<void> {
    const all = withSidecar({ service, checks, token, sidecar }, this.#services, this.#sidecarPorts)
    for (const each of all) refuseScripts(this.#settings, each.checks)
    await Promise.all(all.map((each) => this.#addService(each, replaceChecks)))
    if (await this.table.completed(all, this.#parts.clock)) await this.#entropy.settled()
  }

  #addService(registration: ServiceRegistration, replaceChecks: boolean): Promise<void> {
    const { service, checks: definitions, token = '' } = registration
    const checks = this.#withOwnIds(definitions, holdServiceChecks(service, definitions))
    this.#defined.services.delete(service.id)
    for (const { data } of checks) this.#defined.checks.delete(data.id)
    const kept = new Set(checks.map(({ data }) => data.id))
    adviseOnService(this.#parts.log, service, this.#services.get(service.id))
    if (!this.#services.has(service.id)) this.#parts.log.info('service registered', { service: service.id })
    this.tokens.set('service', service.id, token)
    this.table.set(service)
    for (const id of kept) this.tokens.set('check', id, '')
    this.#changed()
    this.table.notify()
    for (const check of checks) this.#hold(check)
    const dropped = replaceChecks ? this.#checksOf(service.id).filter((id) => !kept.has(id)) : []
    // An operator enabled maintenance mode, so only an operator ends it.
    const gone = dropped.filter((id) => id !== maintenanceCheckId(service.id))
    for (const id of gone) this.#drop(id)
    return this.#save({ checks: [...kept], services: [service.id], dropped: gone })
  }

  #withOwnIds(definitions: readonly CheckDefinition[], asked: readonly HeldCheck[]): HeldCheck[] {
    const given = withOwnIds(asked, this.#checks)
    adviseOnChecks(this.#parts.log, definitions, { asked, given, held: this.#checks })
    return given
  }

  async deregisterService(id: string, ending?: Ending): Promise<boolean> {
    if (!this.#services.has(id)) return false
    const sidecars = sidecarOf(id, this.table.registered).map((each) => this.#removeService(each))
    await Promise.all([...sidecars, this.#removeService(id, ending)])
    return true
  }

  async #removeService(id: string, given?: Ending): Promise<void> {
    const ending = this.witness.endingOf(id, given)
    if (!this.table.delete(id)) return
    this.#entropy.removed({ kind: 'service', id, ending })
    this.tokens.set('service', id, '')
    this.#parts.log.info('service deregistered', { service: id })
    const checks = this.#checksOf(id)
    for (const check of checks) this.#drop(check)
    this.#changed()
    this.table.notify()
    await this.#save({ services: [id], dropped: checks })
    await this.#entropy.settled()
  }

  async registerCheck(definition: CheckDefinition, token = ''): Promise<void> {
    const { serviceId } = definition
    if (serviceId && !this.#services.has(serviceId)) {
      throw failure('api.not-found', { reason: `ServiceID "${serviceId}" does not exist` })
    }
    refuseScripts(this.#settings, [definition])
    const [check] = this.#withOwnIds([definition], [holdCheck(definition)]) as [HeldCheck]
    this.#defined.checks.delete(check.data.id)
    this.tokens.set('check', check.data.id, token)
    await this.#add(check)
  }

  async deregisterCheck(id: string): Promise<boolean> {
    if (!this.#checks.has(id)) return false
    this.#drop(id)
    await this.#save({ dropped: [id] })
    await this.#entropy.settled()
    return true
  }

  checksForUpdate(id: string): readonly CheckData[] {
    return [...this.#shared.of(id)].flatMap((each) => this.#checks.get(each) ?? [])
  }

  updateCheck(id: string, status: CheckStatus, output: string, only?: readonly string[]): UpdateOutcome {
    const outcomes = (only ?? [...this.#shared.of(id)]).map((each) => this.#updateOne(each, status, output))
    return updateOutcomes.find((outcome) => outcomes.includes(outcome)) ?? 'unknown'
  }

  #updateOne(id: string, status: CheckStatus, output: string): UpdateOutcome {
    const live = this.#live.get(id)
    if (!live) return 'unknown'
    if (live.held.action?.kind !== 'ttl') return 'not-ttl'
    live.noteReport()
    const isNews = this.#note(id, status, cutOutput(output, outputLimit(this.#settings, live.held)))
    this.#saveState(id)
    return isNews ? 'updated' : 'renewed'
  }

  async runCheck(id: string): Promise<RunResult | undefined> {
    const result = this.#started ? await this.#live.get(id)?.runNow() : undefined
    if (result) await this.#entropy.publishOutput(id)
    return result && { status: result.status, output: this.#settings.discardOutput ? '' : result.output }
  }

  async setMaintenance(serviceId: string | undefined, reason: string | undefined): Promise<boolean> {
    if (serviceId !== undefined && !this.#services.has(serviceId)) return false
    const id = maintenanceCheckId(serviceId)
    if (reason === undefined) await this.deregisterCheck(id)
    // The first reason is kept until maintenance ends.
    else if (!this.#checks.has(id)) await this.#add(holdMaintenance(serviceId, reason))
    return true
  }

  async #add(check: HeldCheck): Promise<void> {
    this.#hold(check)
    await this.#save({ checks: [check.data.id] })
    await this.#entropy.settled()
  }

  /** An existing check keeps its status. If its definition is unchanged, it continues to run, with new timeouts. */
  #hold(held: HeldCheck): void {
    const { id } = held.data
    const before = this.#checks.get(id)
    const running = this.#live.get(id)
    if (before) this.#shared.remove(before)
    this.#shared.add(held.data)
    this.#checks.set(id, before ? { ...held.data, status: before.status, output: before.output } : held.data)
    this.#changed()
    if (running && hasSameAction(running.held, held)) return running.restartTimers()
    running?.stop()
    const live = this.#liveCheck(held)
    this.#live.set(id, live)
    this.table.completer?.checksChanged(held.data.serviceId)
    if (this.#started) live.start(this.#statusOf(id))
  }

  #liveCheck(held: HeldCheck): LiveCheck {
    const { clock, random } = this.#parts
    const { action, data } = held
    const { id } = data
    return new LiveCheck(
      {
        clock,
        random,
        probe: probeFor(this.#settings, held, {
          isAllowed: () => mayRun(this.#settings, held, this.#defined.checks.has(id)),
          redirected: () => this.table.completer?.redirect(id)?.action,
          ownTls: this.#parts.ownTls,
        }),
        ...(action?.kind === 'alias' && {
          watch: (report) => this.#aliases.follow(id, action, report),
        }),
        onResult: ({ status, output }) => {
          if (this.#note(id, status, output)) this.#saveState(id)
        },
        onExpired: () => this.#note(id, 'critical', expiredOutput(this.#checks.get(id)?.output ?? '')),
        onGivenUp: () => this.#giveUp(id),
        criticalMsMin: () => retentionMsMax(this.#services.get(data.serviceId)),
      },
      held,
    )
  }

  #drop(id: string): void {
    const check = this.#checks.get(id)
    if (!check) return
    this.#shared.remove(check)
    this.#entropy.removed({ kind: 'check', id, serviceId: check.serviceId })
    this.tokens.set('check', id, '')
    this.#live.get(id)?.stop()
    this.#live.delete(id)
    this.#checks.delete(id)
    this.table.completer?.checksChanged(check.serviceId)
    this.#changed()
  }

  #changed(): void {
    this.#entropy.changed()
    this.#aliases.changed()
  }

  onServicesChanged(run: () => void): () => void {
    return this.table.watch(run)
  }

  /** True if there is something to publish now: a new status or the first output. Later output can wait. */
  #note(id: string, status: CheckStatus, said: string): boolean {
    const before = this.#checks.get(id)
    const output = this.#settings.discardOutput ? '' : said
    if (!before || (before.status === status && before.output === output)) return false
    this.#checks.set(id, { ...before, status, output })
    if (before.status !== status) {
      this.#parts.log.info('check status changed', { check: id, from: before.status, to: status })
      this.#live.get(id)?.follow(status)
    } else if (before.output !== '' && this.#settings.outputsEveryMs > 0) {
      this.#aliases.changed()
      return false
    }
    this.#changed()
    return true
  }

  #giveUp(checkId: string): void {
    const service = this.#checks.get(checkId)?.serviceId
    if (!service) return
    this.#parts.log.info('deregistering a critical service', { service, check: checkId })
    this.#inBackground(this.deregisterService(service, givenUp))
  }

  /** For changes without a request, where no caller can receive the error. */
  #inBackground(change: Promise<unknown>): void {
    change.catch((error: unknown) => {
      this.#parts.log.error('could not save a change; until that succeeds, a restart would undo it', {
        error,
      })
    })
  }

  #checksOf(serviceId: string): string[] {
    return [...this.#checks.values()].filter((check) => check.serviceId === serviceId).map(({ id }) => id)
  }

  #statusOf(id: string): CheckStatus {
    return this.#checks.get(id)?.status ?? 'critical'
  }

  #save(changed: Changed): Promise<void> {
    for (const id of [...(changed.checks ?? []), ...(changed.dropped ?? [])]) this.#saveState(id)
    return this.#saver.save(changed)
  }

  /** Registered over the API, not defined in a file and not removed. */
  #isRegistered(checkId: string): boolean {
    return this.#checks.has(checkId) && !this.#defined.checks.has(checkId)
  }

  #recordOf(kind: Kind, id: string): unknown {
    const token = this.tokens.saved(kind, id)
    if (kind === 'service') {
      const service = this.#defined.services.has(id) ? undefined : this.table.registered.get(id)
      return service && serviceRecord(service, token)
    }
    const live = this.#isRegistered(id) ? this.#live.get(id) : undefined
    return live && checkRecord({ ...live.held, data: this.#checks.get(id) as CheckData }, token)
  }

  #saveState(id: string): void {
    this.#states.save(id, this.#checks.get(id), this.#live.get(id))
  }

  /** Definitions in configuration files override earlier registrations with the same ID. */
  #restore({ services, checks, states }: Registered, inFiles: Definitions): void {
    for (const service of services) this.table.set(service)
    const definitions = withSidecars(inFiles, this.#services, this.#sidecarPorts)
    const defined = hold(definitions, new Map(checks.map(({ data }) => [data.id, data])))
    this.#defined = idsOf(defined)
    this.tokens.define(definitions)
    for (const service of defined.services.values()) this.table.set(service)
    const reason = definitionFault(defined, new Set(this.#services.keys()), this.#settings)
    if (reason !== undefined) throw failure('agent.cannot-start', { reason })
    const registered = checks.filter(({ data }) => !defined.checks.has(data.id))
    const stateById = new Map(states.map((state) => [state.id, state]))
    for (const held of [...registered, ...defined.checks.values()]) {
      const { id, serviceId } = held.data
      // The process may have exited after saving a service and before saving its checks.
      if (serviceId === '' || this.#services.has(serviceId)) this.#revive(held, stateById.get(id))
    }
    // Overridden registrations must not return at a later start.
    const overruled = services.map(({ id }) => id).filter((id) => defined.services.has(id))
    const dropped = checks.map(({ data }) => data.id).filter((id) => !this.#isRegistered(id))
    this.#inBackground(this.#save({ services: overruled, dropped }))
    for (const each of states)
      if (!this.#checks.has(each.id) || !this.#states.isOfThisBoot(each)) this.#saveState(each.id)
  }

  #revive(held: HeldCheck, saved: CheckState | undefined): void {
    const { id } = held.data
    const state = this.#states.afterBoot(held, saved, this.#services.get(held.data.serviceId))
    const live = this.#liveCheck(held)
    this.#live.set(id, live)
    live.resume(state?.status)
    this.#shared.add(held.data)
    this.#checks.set(id, this.#states.restore(held, state, this.#settings.discardOutput))
  }
}
