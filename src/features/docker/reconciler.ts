/** Reconciles the agent's services with its containers, and leaves all other services alone. */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Ending } from '../../domain/ending.ts'
import type { Stop } from '../../base/stop.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import type { ServiceData } from '../../state/records.ts'
import type { Site } from './addresses.ts'
import { crashCheck, crashCheckName, healthCheckId } from './checks.ts'
import type { Container } from './container.ts'
import { Crashes } from './crashes.ts'
import { isNamed } from './labels.ts'
import type { KeptMaintenance } from './maintenance.ts'
import { ownerOf } from '../../state/container-marks.ts'
import { type Plan, type PlannedService, planOf } from './plan.ts'

export interface ReconcilerParts {
  readonly local: LocalAgent
  readonly clock: Clock
  readonly log: Logger
  readonly token: () => string
  readonly maintenance: KeptMaintenance
  /** Whether a configuration file defines the service with this ID. */
  readonly isDefined: (id: string) => boolean
}

interface Entry {
  readonly container: Container
  readonly plan: Plan
  /** The problems that have already been logged. */
  problems: ReadonlySet<string>
}

/** What the agent last registered under an ID. */
interface Applied {
  readonly container: Container
  readonly planned: PlannedService
  readonly token: string
  /** Whether the catalog has yet to see the service. */
  readonly listing: { isPending: boolean }
}

/** Changes within this time share one pass over all services. */
export const batchMs = 20

export class Reconciler {
  readonly #parts: ReconcilerParts
  readonly #entries = new Map<string, Entry>()
  readonly #applied = new Map<string, Applied>()
  /** The exit reasons of the containers that have exited since the last pass. */
  readonly #endings = new Map<string, Ending>()
  readonly #crashes = new Crashes(() => this.#schedule())
  /** Containers whose services predate the agent's start. The services remain until the container has been inspected. */
  readonly unconfirmed: Set<string>
  readonly #stopListening: Stop
  #site: Site
  #cancelPass: Stop | undefined
  #isStopped = false

  constructor(parts: ReconcilerParts, site: Site) {
    this.#parts = parts
    this.#site = site
    this.unconfirmed = new Set(
      [...parts.local.services().values()].flatMap((service) => ownerOf(service) ?? []),
    )
    this.#stopListening = parts.local.onServicesChanged(() => this.#schedule())
    this.#resumeCrashes()
  }

  /** The agent has restarted before the catalog saw them. After a reboot, the same check has no output. */
  #resumeCrashes(): void {
    const { local } = this.#parts
    const checks = local.checks()
    for (const service of local.services().values()) {
      const { name, output } = checks.get(healthCheckId(service.id)) ?? {}
      if (ownerOf(service) && name === crashCheckName && output)
        this.#holdAsCrashed(service, { cause: 'crashed', output })
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#stopListening()
    this.#cancelPass?.()
  }

  containerCount(): number {
    return [...this.#entries.values()].filter(({ container }) => isNamed(container)).length
  }

  problemCount(): number {
    return [...this.#entries.values()].reduce((sum, { problems }) => sum + problems.size, 0)
  }

  /** The names of the containers that the guard refuses. */
  refusedNames(): readonly string[] {
    return [...this.#entries.values()].flatMap(({ container, plan }) =>
      plan.isRefused ? container.name : [],
    )
  }

  setContainer(id: string, container: Container | undefined, ending?: Ending): void {
    // A container that was stopped may still exit with an error.
    if (ending && !this.#endings.has(id)) this.#endings.set(id, ending)
    this.unconfirmed.delete(id)
    const problems = this.#entries.get(id)?.problems ?? new Set()
    if (container) this.#entries.set(id, { container, plan: planOf(container, this.#site), problems })
    else this.#entries.delete(id)
    this.#schedule()
  }

  hasServices(containerId: string): boolean {
    return [...this.#applied.values()].some(({ container }) => container.id === containerId)
  }

  /** For a container that has crashed before it was registered. */
  reportCrash(container: Container, ending: Ending): void {
    const { local } = this.#parts
    for (const { service } of planOf(container, this.#site).services) {
      const isTaken = local.services().has(service.id) || local.checks().has(healthCheckId(service.id))
      if (!isTaken) this.#holdAsCrashed(service, ending)
    }
  }

  #holdAsCrashed(service: ServiceData, ending: Ending): void {
    const { local, token } = this.#parts
    const check = crashCheck(service.id, ending.output)
    const settled = this.#inBackground(local.registerService(service, [check.definition], true, token()))
    void this.#inBackground(this.#parts.maintenance.restore(service))
    this.#reportResults({ checks: [check] })
    this.#crashes.add(service.id, ending, { settled, listed: local.listed(service.id) })
  }

  /** Also picks up a changed token. */
  setSite(site: Site): void {
    const isNew = JSON.stringify(site) !== JSON.stringify(this.#site)
    this.#site = site
    if (isNew) for (const [id, { container }] of this.#entries) this.setContainer(id, container)
    this.#schedule()
  }

  /** Call when the engine has responded. */
  renewResults(): void {
    for (const { planned } of this.#applied.values()) this.#reportResults(planned)
  }

  #schedule(): void {
    if (this.#isStopped) return
    this.#cancelPass ??= this.#parts.clock.after(batchMs, () => {
      this.#removeUnwanted()
      this.#endings.clear()
      const foreignServices = this.#servicesOfRegistrator()
      for (const entry of this.#entries.values()) this.#apply(entry, foreignServices)
      this.#cancelPass = undefined
    })
  }

  #removeUnwanted(): void {
    const { local, isDefined } = this.#parts
    const wanted = new Set<string>()
    for (const [owner, { plan }] of this.#entries)
      for (const { service } of plan.services) wanted.add(`${owner} ${service.id}`)
    const seenCrashes = this.#crashes.takeDue((id) => this.#isPlanned(id))
    for (const service of local.services().values()) {
      const { id } = service
      const applied = this.#applied.get(id)
      const owner = ownerOf(service) ?? (applied?.planned.hasDefaultId ? applied.container.id : undefined)
      if (!owner || isDefined(id)) this.#crashes.forget(id)
      else if (seenCrashes.has(id)) this.#remove(service, seenCrashes.get(id))
      else if (!this.unconfirmed.has(owner) && !wanted.has(`${owner} ${id}`) && !this.#crashes.has(id))
        this.#retire(service, this.#endings.get(owner))
    }
    for (const [id, { container }] of this.#applied)
      if (!wanted.has(`${container.id} ${id}`) || this.#crashes.has(id)) this.#applied.delete(id)
  }

  #isPlanned(serviceId: string): boolean {
    return this.#entries
      .values()
      .some(({ plan }) => plan.services.some(({ service }) => service.id === serviceId))
  }

  #retire(service: ServiceData, ending: Ending | undefined): void {
    const isUnseen = this.#applied.get(service.id)?.listing.isPending === true
    if (isUnseen && ending?.cause === 'crashed') this.#holdAsCrashed(service, ending)
    else this.#remove(service, ending)
  }

  #remove(service: ServiceData, ending: Ending | undefined): void {
    this.#parts.maintenance.keep(service)
    void this.#inBackground(this.#parts.local.deregisterService(service.id, ending))
  }

  /** Returns the services with registrator's IDs (`host:container:port`), keyed by container name. */
  #servicesOfRegistrator(): ReadonlyMap<string, string> {
    const found = new Map<string, string>()
    for (const service of this.#parts.local.services().values()) {
      const [, name] = ownerOf(service) ? [] : (/^[^:]+:([^:]+):\d+(?::udp)?$/.exec(service.id) ?? [])
      if (name && !this.#parts.isDefined(service.id)) found.set(name, service.id)
    }
    return found
  }

  #apply(entry: Entry, foreignServices: ReadonlyMap<string, string>): void {
    const { local, log } = this.#parts
    const { container, plan } = entry
    const problems = new Set(plan.problems)
    for (const planned of plan.services) {
      const conflict = this.#applyService(container, planned)
      if (conflict) problems.add(conflict)
    }
    const twin = local.services().get(foreignServices.get(container.name) ?? '')
    if (twin && !ownerOf(twin)) {
      problems.add(
        `registrator seems to register it too; stop registrator, then run "proconsul services deregister -id=${twin.id}"`,
      )
    }
    for (const problem of problems) {
      if (!entry.problems.has(problem))
        log.warn('a container has a problem with its service', { container: container.name, problem })
    }
    entry.problems = problems
  }

  /** Returns the conflict that prevents the registration, if there is one. */
  #applyService(container: Container, planned: PlannedService): string | undefined {
    const { local, token: currentToken } = this.#parts
    const { id } = planned.service
    const existing = local.services().get(id)
    const owner = existing && ownerOf(existing)
    if ((existing && this.#crashes.has(id)) || (owner && this.unconfirmed.has(owner))) return undefined
    const holder = this.#holderOf(container, planned, existing)
    if (holder) {
      if (!owner) this.#release(id)
      return `the ID ${JSON.stringify(id)} is taken by ${holder}; change or remove SERVICE_ID`
    }
    const applied = this.#applied.get(id)
    const token = currentToken()
    if (!existing && applied?.container.startedAt === container.startedAt && mayExpire(planned))
      return undefined
    if (existing && applied?.planned === planned && applied.token === token) return undefined
    this.#crashes.forget(id)
    // The host has rebooted.
    if (local.checks().get(healthCheckId(id))?.name === crashCheckName) this.#release(id)
    const listing = existing && applied ? applied.listing : { isPending: true }
    this.#applied.set(id, { container, planned, token, listing })
    const definitions = planned.checks.map(({ definition }) => definition)
    void this.#inBackground(local.registerService(planned.service, definitions, false, token))
    void this.#inBackground(this.#parts.maintenance.restore(planned.service))
    if (listing.isPending) void local.listed(id).then(() => (listing.isPending = false))
    this.#reportResults(planned)
    return undefined
  }

  #holderOf(
    container: Container,
    planned: PlannedService,
    existing: ServiceData | undefined,
  ): string | undefined {
    const { local, isDefined } = this.#parts
    const { id } = planned.service
    if (isDefined(id)) return 'a service in a configuration file'
    const owner = existing && ownerOf(existing)
    if (owner && owner !== container.id)
      return `the container ${this.#entries.get(owner)?.container.name ?? owner}`
    // Under the default ID, only registrator can have registered the same container.
    if (existing && !owner && !planned.hasDefaultId) return 'a service that was registered over the API'
    const check = planned.checks.find(
      ({ definition }) => (local.checks().get(definition.id)?.serviceId ?? id) !== id,
    )
    return check && `the check ${JSON.stringify(check.definition.id)}`
  }

  /** Another service has replaced the container's service, and must not inherit the container's health check. */
  #release(id: string): void {
    const { local } = this.#parts
    this.#applied.delete(id)
    if (local.checks().get(healthCheckId(id))?.serviceId === id)
      void this.#inBackground(local.deregisterCheck(healthCheckId(id)))
  }

  #reportResults({ checks }: Pick<PlannedService, 'checks'>): void {
    for (const { definition, result } of checks)
      if (result) this.#parts.local.updateCheck(definition.id, result.status, result.output, [definition.id])
  }

  /** The change takes effect in memory immediately, and the agent retries a failed write automatically. */
  #inBackground(change: Promise<unknown>): Promise<unknown> {
    return change.catch((error: unknown) =>
      this.#parts.log.error("could not save a container's service", { error }),
    )
  }
}

/** Such a service stays deregistered until its container restarts. Any other is re-registered immediately if someone removes it. */
function mayExpire({ checks }: PlannedService): boolean {
  return checks.some(({ definition }) => definition.deregisterCriticalAfterMs !== undefined)
}
