/**
 * Tracks where the catalog may show an instance healthier than it is.
 *
 * The sync's known contents cannot tell that. They are emptied when a token is rejected, and lack the effect of
 * a write without a reply. So this keeps only what is certain, and in doubt takes an instance for listed and healthy.
 */
import { isMaintenanceId } from '../../../../domain/check-ids.ts'
import { shutdownReason } from '../../../../domain/maintenance.ts'
import type { OutKind } from '../../../../domain/marks.ts'
import type { CheckData, ServiceData } from '../../../../state/records.ts'
import type { CatalogChange, NodeContents } from './compare.ts'
import type { Reading, Removal, SyncInputs } from './types.ts'

/** By service ID. The empty ID stands for all instances of the node. */
export type OutInstances = ReadonlyMap<string, OutKind>

export class Unwritten {
  readonly #inputs: Pick<SyncInputs, 'local' | 'isPresumed'>
  /** The services of this agent, present or removed, that the catalog may have. */
  readonly #listed = new Set<string>()
  /** The services whose registration has had no answer. */
  readonly #sent = new Set<string>()
  readonly #removed = new Map<string, { readonly kind: OutKind; readonly endpoint?: string | undefined }>()
  /** The IDs of the checks that the catalog certainly has as critical, if it has their service. */
  readonly #critical = new Set<string>()
  /** The services that this process has had in the catalog, no healthier than they were. */
  readonly #confirmed = new Set<string>()

  constructor(inputs: Pick<SyncInputs, 'local' | 'isPresumed'>, saved: readonly Removal[]) {
    this.#inputs = inputs
    for (const removal of saved) {
      if (removal.kind !== 'service') continue
      this.#listed.add(removal.id)
      this.#removed.set(removal.id, { kind: hasCrashed(removal) ? 'failed' : 'withdrawn' })
    }
  }

  /** An earlier process may have written all that this one starts with. */
  start(): void {
    for (const id of this.#inputs.local().services.keys()) this.#listed.add(id)
  }

  /** Call while the service still has its checks. */
  noteRemoval(removal: Removal): void {
    const { id } = removal
    if (removal.kind !== 'service') return
    this.#confirmed.delete(id)
    // Containers that come and go during an outage were never listed, and would soon fill the announcement.
    if (!this.#mayBeListed(id)) return
    const isFailing = hasCrashed(removal) || kindOf(this.#failures().get(id) ?? []) === 'failed'
    const endpoint = this.#removed.get(id)?.endpoint ?? endpointOf(this.#inputs.local().services.get(id))
    this.#removed.set(id, { kind: isFailing ? 'failed' : 'withdrawn', endpoint })
  }

  noteReading({ contents, isPartial }: Reading): void {
    const { services, checks } = this.#inputs.local()
    for (const id of [...this.#listed, ...this.#sent]) {
      if (contents.services.has(id)) this.#listed.add(id)
      else if (!isPartial) this.#forget(id)
    }
    // What others have registered on this node is not this agent's to announce.
    for (const [id, found] of contents.services) {
      if (services.has(id)) this.#listed.add(id)
      if (endpointOf(found) === endpointOf(services.get(id))) this.#removed.delete(id)
    }
    for (const id of this.#critical) if (!isPartial || !checks.has(id)) this.#critical.delete(id)
    for (const { id, status } of contents.checks.values()) {
      if (status === 'critical') this.#critical.add(id)
      else this.#critical.delete(id)
    }
  }

  noteSent(change: CatalogChange): void {
    if (change.kind === 'deregister-check') this.#critical.delete(change.id)
    if (change.kind !== 'register') return
    const isNew = change.service !== undefined && !this.#mayBeListed(change.service.id)
    if (change.service) this.#sent.add(change.service.id)
    for (const { id, status } of change.checks) {
      if (status !== 'critical') this.#critical.delete(id)
      else if (isNew) this.#critical.add(id)
    }
  }

  noteAnswer(change: CatalogChange, { isAccepted }: { readonly isAccepted: boolean }): void {
    if (change.kind === 'register' && change.service) this.#sent.delete(change.service.id)
    if (!isAccepted) return
    if (change.kind === 'deregister-service') this.#forget(change.id)
    if (change.kind !== 'register') return
    if (change.service) {
      this.#listed.add(change.service.id)
      this.#removed.delete(change.service.id)
    }
    for (const { id, status } of change.checks) if (status === 'critical') this.#critical.add(id)
  }

  /** The instances that should get no traffic, but may still get some. */
  outInstances(): OutInstances {
    const { services } = this.#inputs.local()
    const out = new Map<string, OutKind>()
    for (const [id, { kind, endpoint }] of this.#removed) {
      // An instance that is registered again on another port does not bring the old one back.
      const isBack = services.has(id) && (endpoint === undefined || endpoint === endpointOf(services.get(id)))
      if (!isBack && this.#mayBeListed(id)) out.set(id, kind)
    }
    for (const [id, failures] of this.#failures()) {
      const kind = kindOf(failures)
      // Protection can keep a failed instance in service, so a written failure does not replace a drain.
      const isWritten = failures.some(
        (check) => this.#critical.has(check.id) && (kind === 'failed' || isMaintenanceId(check.id)),
      )
      if (kind && !isWritten && (id === '' || this.#mayBeListed(id))) out.set(id, kind)
    }
    return out
  }

  /** Call when all writes of a pass are answered. `denied` has names like `service web`. Returns the services that are not confirmed yet. */
  confirm(known: NodeContents | undefined, denied: ReadonlyMap<string, string>): readonly string[] {
    const { services, checks } = this.#inputs.local()
    const open = new Set(services.keys().filter((id) => !this.#confirmed.has(id)))
    if (open.size === 0) return []
    const tooHealthy = new Set(
      checks
        .values()
        .filter(({ id, status }) => status === 'critical' && !this.#critical.has(id))
        .map(({ serviceId }) => serviceId),
    )
    for (const id of open)
      if (known?.services.has(id) && !tooHealthy.has(id) && !denied.has(`service ${id}`))
        this.#confirmed.add(id)
    return [...open.difference(this.#confirmed)]
  }

  /** The checks that this agent has seen fail, and those of maintenance, by service ID. */
  #failures(): ReadonlyMap<string, readonly CheckData[]> {
    const { local, isPresumed } = this.#inputs
    const failed = local()
      .checks.values()
      .filter(({ id, status }) => status === 'critical' && (isMaintenanceId(id) || !isPresumed?.(id)))
    return Map.groupBy(failed, ({ serviceId }) => serviceId)
  }

  #mayBeListed(id: string): boolean {
    return this.#listed.has(id) || this.#sent.has(id)
  }

  #forget(id: string): void {
    for (const each of [this.#listed, this.#sent, this.#removed]) each.delete(id)
  }
}

const endpointOf = (service: ServiceData | undefined): string | undefined =>
  service && `${service.name} ${service.address} ${service.port}`

const hasCrashed = ({ ending }: Extract<Removal, { kind: 'service' }>): boolean =>
  ending !== undefined && ending.cause !== 'stopped'

/** An operator's drain excuses a failure. The drain with which a failing program shuts down does not. */
function kindOf(failures: readonly CheckData[]): OutKind | undefined {
  if (failures.length === 0) return undefined
  const drains = failures.filter(({ id }) => isMaintenanceId(id))
  const isExcused = drains.length === failures.length || drains.some(({ notes }) => notes !== shutdownReason)
  return isExcused ? 'withdrawn' : 'failed'
}
