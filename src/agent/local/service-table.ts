/** The services of this agent, as they were registered and as they are shown. The two differ for proxies and gateways. */
import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { CheckAction, ProxyProgress, ServiceRegistration } from '../../ports/local-services.ts'
import { isProxy } from '../../records/proxy.ts'
import type { ServiceData } from '../../state/records.ts'
import type { LocalService } from './sidecars.ts'

/** A feature that adds settings from elsewhere to proxies and gateways. */
export interface Completer {
  /** Returns the service as it is shown, or why that is not known yet. `ServiceTable.refresh` calls this again. */
  complete(service: ServiceData): ServiceData | string
  /** The service is gone, or is no longer a proxy. */
  forget(id: string): void
  /** A check of this service was added, replaced or removed. */
  checksChanged(serviceId: string): void
  redirect(checkId: string): Redirect | undefined
}

/** A check that goes through a port of a proxy. */
export interface Redirect {
  readonly port: number
  /** Replaces the check's own action. */
  readonly action: CheckAction
}

/** Maximum time that a registration waits for its completion. */
const completionMsMax = 2_000

export class ServiceTable implements ProxyProgress {
  readonly #registered = new Map<string, LocalService>()
  readonly #shown = new Map<string, ServiceData>()
  readonly #incomplete = new Map<string, string>()
  readonly #watchers = new Set<() => void>()
  #completer: Completer | undefined

  get registered(): ReadonlyMap<string, LocalService> {
    return this.#registered
  }

  get shown(): ReadonlyMap<string, ServiceData> {
    return this.#shown
  }

  /** By ID: why a service is shown only as it was registered. No proxy may be configured from that. */
  get incomplete(): ReadonlyMap<string, string> {
    return this.#incomplete
  }

  /** Like `incomplete`, but keyed by names such as `service web`. */
  reasons(): (readonly [string, string])[] {
    return [...this.#incomplete].map(([id, reason]) => [`service ${id}`, reason])
  }

  get completer(): Completer | undefined {
    return this.#completer
  }

  exposedPort(checkId: string): number {
    return this.#completer?.redirect(checkId)?.port ?? 0
  }

  completeWith(completer: Completer): void {
    this.#completer = completer
    for (const service of this.#registered.values()) if (isProxy(service)) this.refresh(service.id)
  }

  /** Call `notify` after a series of `set` and `delete`. */
  set(service: LocalService): void {
    if (!isProxy(service)) this.#forget(service.id)
    this.#registered.set(service.id, service)
    this.#show(service)
  }

  setTags(id: string, tags: readonly string[]): void {
    this.set({ ...(this.#registered.get(id) as LocalService), tags })
    this.notify()
  }

  delete(id: string): boolean {
    this.#forget(id)
    this.#shown.delete(id)
    return this.#registered.delete(id)
  }

  /** The completer has a new result for this service. */
  refresh(id: string): void {
    const service = this.#registered.get(id)
    if (!service) return
    this.#show(service)
    this.notify()
  }

  #show(registered: LocalService): void {
    const service =
      registered.isSidecar || registered.registeredTags ? withoutLocalFields(registered) : registered
    const completed = (isProxy(service) && this.#completer?.complete(service)) || service
    if (typeof completed === 'string') this.#incomplete.set(service.id, completed)
    else this.#incomplete.delete(service.id)
    this.#shown.set(service.id, typeof completed === 'string' ? service : completed)
  }

  #forget(id: string): void {
    this.#incomplete.delete(id)
    const before = this.#registered.get(id)
    if (before && isProxy(before)) this.#completer?.forget(id)
  }

  watch(run: () => void): () => void {
    this.#watchers.add(run)
    return () => void this.#watchers.delete(run)
  }

  notify(): void {
    invariant(this.#shown.size <= this.#registered.size, 'only registered services are shown')
    for (const run of this.#watchers) run()
  }

  /** Resolves with true when these services are complete, and with false if that takes too long. */
  completed(registrations: readonly ServiceRegistration[], clock: Clock): Promise<boolean> | true {
    const isComplete = (): boolean => !registrations.some(({ service }) => this.#incomplete.has(service.id))
    if (isComplete()) return true
    return new Promise((resolve) => {
      const end = (): void => {
        for (const stop of stops) stop()
        resolve(isComplete())
      }
      const stops = [clock.after(completionMsMax, end), this.watch(() => isComplete() && end())]
    })
  }
}

function withoutLocalFields(registered: LocalService): ServiceData {
  const { isSidecar: _, registeredTags: _tags, ...service } = registered
  return service
}
