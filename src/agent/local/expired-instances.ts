/**
 * The instances that were deregistered because their TTL had expired. Many clients ignore the error that their next heartbeat would get, and
 * never register again, so that heartbeat restores them.
 */
import { BoundedMap } from '../../base/bounded-map.ts'
import { Listeners } from '../../base/listeners.ts'
import { endpointOf, restorableMs } from '../../domain/expired-instances.ts'
import type { ServiceData } from '../../state/records.ts'
import type { HeldCheck } from './checks/held-check.ts'
import { askedId } from './checks/own-check-ids.ts'
import type { SavedToken } from './registration-tokens.ts'
import type { LocalService } from './sidecars.ts'

export interface ExpiredInstance {
  /** In milliseconds since 1970. */
  readonly removedAtMs: number
  /** The check whose TTL expired. */
  readonly checkId: string
  /** The instance, and its sidecar if it has one. */
  readonly services: readonly [LocalService, ...LocalService[]]
  readonly checks: readonly HeldCheck[]
  /** By `keyOf`. */
  readonly tokens: ReadonlyMap<string, SavedToken>
}

const countMax = 1_024

export class ExpiredInstances {
  /** Notified with the ID of each instance that is dropped for its age, or to make room. */
  readonly evictions = new Listeners<[serviceId: string]>()
  /** By service ID, oldest first. */
  readonly #all = new BoundedMap<string, ExpiredInstance>({
    countMax,
    onEvict: (id) => this.evictions.notify(id),
  })
  readonly #wallNowMs: () => number

  constructor(wallNowMs: () => number) {
    this.#wallNowMs = wallNowMs
  }

  add(instance: ExpiredInstance): void {
    this.#all.set(instance.services[0].id, instance)
    this.#evictOld()
  }

  get(serviceId: string): ExpiredInstance | undefined {
    return this.#all.get(serviceId)
  }

  delete(serviceId: string): void {
    this.#all.delete(serviceId)
  }

  /** Those that a heartbeat for this check ID restores. Several instances may share an ID. */
  withCheck(id: string): readonly ExpiredInstance[] {
    this.#evictOld()
    return [...this.#all.values()].filter((each) => answersTo(each, id))
  }

  /** Drops the instances whose ID or endpoint a registration takes. Returns their IDs. */
  dropReplacedBy(service: ServiceData, nodeAddress: string): readonly string[] {
    const endpoint = endpointOf(service, nodeAddress)
    return this.#drop(
      ({ services: [old] }) =>
        old.id === service.id || (endpoint !== undefined && endpointOf(old, nodeAddress) === endpoint),
    )
  }

  /** Heartbeats for this check ID now come from another application. Returns the IDs of the dropped instances. */
  dropWithCheck(id: string): readonly string[] {
    return this.#drop((each) => answersTo(each, id))
  }

  #evictOld(): void {
    const oldestMs = this.#wallNowMs() - restorableMs
    for (const id of this.#drop(({ removedAtMs }) => removedAtMs < oldestMs)) this.evictions.notify(id)
  }

  #drop(isOver: (instance: ExpiredInstance) => boolean): readonly string[] {
    const ids = [...this.#all].flatMap(([id, instance]) => (isOver(instance) ? id : []))
    for (const id of ids) this.#all.delete(id)
    return ids
  }
}

const answersTo = ({ checkId, services }: ExpiredInstance, id: string): boolean =>
  id === checkId || id === askedId(checkId, services[0].id)
