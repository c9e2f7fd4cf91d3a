import { setsReason } from '../../domain/maintenance.ts'
import { failure } from '../../base/failure.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import { isSameSecret } from '../../net/tls/same-secret.ts'
import type { Ending } from '../../domain/ending.ts'
import {
  type CheckDefinition,
  type LocalAgent,
  type RestorableInstance,
  type RunResult,
  type ServiceRegistration,
  type UpdateOutcome,
  updateOutcomes,
} from '../../ports/local-services.ts'
import type { CheckData, CheckStatus, ServiceData } from '../../state/records.ts'
import type { CheckTable } from './checks/check-table.ts'
import { refuseScripts } from './checks/check-terms.ts'
import { type HeldCheck, holdMaintenance } from './checks/held-check.ts'
import type { Memory } from './files/registration-files.ts'
import type { RegistrationTokens } from './registration-tokens.ts'
import { Registrations } from './registrations.ts'
import type { ServiceTable } from './service-table.ts'
import { type LocalAgentParts, type LocalAgentSettings, type LocalAgentTerms, nodeOf } from './settings.ts'
import { withSidecar } from './sidecars.ts'
import { AntiEntropy, type CatalogSync } from './sync/anti-entropy.ts'
import { NodeCatalog } from './sync/node-catalog.ts'

/** Handles requests about this agent's services and checks: changes the registrations, and waits for the sync that follows them. */
export class LocalServices implements LocalAgent {
  readonly table: ServiceTable
  readonly tokens: RegistrationTokens
  readonly catalogSync: CatalogSync
  /** In `default`: the services of this host in other namespaces. What concerns the whole host reaches them too. */
  readonly others = new Set<LocalServices>()
  readonly #clock: LocalAgentParts['clock']
  readonly #sidecarPorts: LocalAgentSettings['sidecarPorts']
  readonly #files: Memory['files']
  readonly #registrations: Registrations
  readonly #checks: CheckTable
  readonly #sync: AntiEntropy

  constructor(parts: LocalAgentParts, settings: LocalAgentSettings, memory: Memory) {
    const { datacenter, processSecret = '' } = settings
    const registrations = new Registrations(parts, settings, memory)
    this.#clock = parts.clock
    this.#sidecarPorts = settings.sidecarPorts
    this.#files = memory.files
    this.#registrations = registrations
    this.table = registrations.table
    this.tokens = registrations.tokens
    this.#checks = registrations.checks
    this.catalogSync = this.#sync = new AntiEntropy({
      ...parts,
      registrations,
      outputsEveryMs: settings.checks.outputsEveryMs,
      files: memory.files?.removals,
      catalog: new NodeCatalog({ ...parts, node: nodeOf(settings), datacenter, processSecret }),
      hasLostData: memory.files?.wereAbsent ?? false,
    })
  }

  /** Applies changed settings and definitions. If a definition is invalid, rejects with `api.bad-request` and changes nothing. */
  async reconfigure(terms: LocalAgentTerms): Promise<void> {
    await this.#published(this.#registrations.reconfigure(terms))
  }

  get registrations(): Pick<
    Registrations,
    'hostChecks' | 'isSaved' | 'planReload' | 'changes' | 'removals' | 'checks'
  > {
    return this.#registrations
  }

  start(): void {
    this.#checks.start()
    this.#sync.start()
    this.tokens.recognizeDefault()
  }

  /** Resolves when the last change is on disk. Registrations stay in the catalog. */
  async stop(): Promise<void> {
    this.#sync.stop()
    await this.#registrations.stop()
    await this.#files?.idle()
  }

  /**
   * Applications cannot renew their TTL checks while the agent is down. If it returns within `restartMs`, each check that has not expired
   * begins a full TTL.
   */
  prepareRestart(restartMs: number): void {
    this.#checks.prepareRestart(restartMs)
    for (const other of this.others) other.prepareRestart(restartMs)
  }

  /** Compares everything soon. Call when the catalog may differ from what it has acknowledged. */
  syncSoon({ isPrecaution = false } = {}): void {
    this.tokens.recognizeDefault()
    this.#sync.syncSoon(isPrecaution)
    for (const other of this.others) other.syncSoon({ isPrecaution })
  }

  /** The leader asks for a full sync. */
  syncOnRequest(): void {
    this.#sync.syncOnRequest()
  }

  /** Compares everything with the catalog now. Resolves like `settled`. */
  syncAll(): Promise<void> {
    return this.#sync.syncAll()
  }

  async settled(): Promise<void> {
    await Promise.all([this.#files?.states.written(), this.#sync.settled()])
  }

  listed(serviceId: string): Promise<void> {
    return this.#sync.listed(serviceId)
  }

  denials(): ReadonlyMap<string, string> {
    return new Map([...this.#sync.denials(), ...this.table.reasons()])
  }

  heldChecksOf(serviceId: string): HeldCheck[] {
    return this.#checks.idsOf(serviceId).flatMap((id) => this.#checks.held(id) ?? [])
  }

  services(): ReadonlyMap<string, ServiceData> {
    return this.table.shown
  }

  checks(): ReadonlyMap<string, CheckData> {
    return this.#registrations.contents().checks
  }

  onServicesChanged(run: () => void): () => void {
    return this.table.watch(run)
  }

  async registerService(
    service: ServiceData,
    checks: readonly CheckDefinition[],
    replaceChecks: boolean,
    token = '',
    sidecar?: ServiceRegistration,
  ): Promise<void> {
    const all = withSidecar({ service, checks, token, sidecar }, this.table.shown, this.#sidecarPorts)
    for (const each of all) refuseScripts(this.#checks.settings, each.checks)
    await Promise.all(
      all.map((each) =>
        this.#registrations.addService(each, {
          replaceChecks,
          mayBeHidden: this.#sync.mayBeHidden(each.service.id),
        }),
      ),
    )
    if (await this.table.completed(all, this.#clock)) await this.#sync.settled()
  }

  async deregisterService(id: string, ending?: Ending): Promise<boolean> {
    return this.table.shown.has(id) && this.#published(this.#registrations.removeService(id, ending))
  }

  async registerCheck(definition: CheckDefinition, token = ''): Promise<void> {
    const { serviceId } = definition
    if (serviceId && !this.table.shown.has(serviceId))
      throw failure('api.not-found', { reason: `ServiceID "${serviceId}" does not exist` })
    refuseScripts(this.#checks.settings, [definition])
    await this.#published(this.#registrations.addCheck(definition, token))
  }

  async deregisterCheck(id: string): Promise<boolean> {
    return this.#checks.shown.has(id) && this.#published(this.#registrations.removeCheck(id))
  }

  checksForUpdate(id: string): readonly CheckData[] {
    return this.#checks.sharersOf(id)
  }

  updateCheck(id: string, status: CheckStatus, output: string, only?: readonly string[]): UpdateOutcome {
    const ids = only ?? this.#checks.sharersOf(id).map((check) => check.id)
    const outcomes = ids.map((each) => this.#checks.report(each, status, output))
    return updateOutcomes.find((outcome) => outcomes.includes(outcome)) ?? 'unknown'
  }

  offerToken(check: Pick<CheckData, 'id' | 'serviceId'>, secret: string): void {
    this.tokens.offer(check, secret, () => this.#sync.denials())
  }

  isTokenOf(check: Pick<CheckData, 'id' | 'serviceId'>, secret: string): boolean {
    return isSameSecret(secret, this.tokens.forCheck(check))
  }

  restorable(kind: 'service' | 'check', id: string): readonly RestorableInstance[] {
    const registrations = this.#registrations
    const { expired } = registrations
    // The heartbeat for a shared ID may come from the instance that is still registered.
    if (kind === 'check' && this.#checks.sharersOf(id).length > 0) return []
    const found = kind === 'check' ? expired.withCheck(id) : [expired.get(id) ?? []].flat()
    const ownAddress = this.catalogSync.registrations().node?.address
    return found.map((instance) => ({
      services: instance.services,
      checkIds: instance.checks.map(({ data }) => data.id),
      address: instance.services[0].address === ownAddress ? '' : instance.services[0].address,
      restore: (secret) => registrations.restore(instance, secret),
      forget: () => registrations.forgetExpired(instance.services[0].id),
    }))
  }

  async runCheck(id: string): Promise<RunResult | undefined> {
    const result = await this.#checks.runNow(id)
    if (result) await this.#sync.publishOutput(id)
    return result
  }

  async setMaintenance(
    serviceId: string | undefined,
    reason: string | undefined,
    token = '',
  ): Promise<boolean> {
    if (serviceId !== undefined && !this.table.shown.has(serviceId)) return false
    const id = maintenanceCheckId(serviceId)
    const current = this.#checks.shown.get(id)
    if (serviceId === undefined) this.tokens.ofMaintenance = token
    const others = serviceId === undefined ? [...this.others] : []
    for (const { tokens } of others) tokens.ofMaintenance = token
    if (reason === undefined && current) return this.#published(this.#registrations.removeCheck(id), others)
    if (reason !== undefined && setsReason(current, reason))
      return this.#published(this.#registrations.addHeldCheck(holdMaintenance(serviceId, reason)), others)
    // A repeated request may bring the token that the catalog accepts.
    if (serviceId === undefined && token !== '' && this.#sync.denials().size > 0) await this.#sync.syncAll()
    return true
  }

  async #published(saved: Promise<void>, others: readonly LocalServices[] = []): Promise<true> {
    await saved
    await Promise.all([this, ...others].map((each) => each.#sync.settled()))
    return true
  }
}
