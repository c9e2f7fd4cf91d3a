/**
 * Follows the history's entries to find what no timeline shows: lost instances that were not replaced, and restart loops in
 * which each instance has a new ID. A new leader replays the entries, so nothing here is replicated. Pure.
 */
import type { Steps } from '../../base/steps.ts'
import { foldCase } from '../../state/topics.ts'
import { flappingFailures, flappingWindow, steadyAfter } from '../history/flapping.ts'
import type { Entry } from '../history/records.ts'

/** An instance that fails or was lost, and has no successor. Times are in seconds since 1970. */
export interface Vacancy {
  readonly node: string
  readonly serviceId: string
  readonly since: number
  /** The instance's deregistration entry. */
  readonly loss?: Entry
  /** The service's `departures`, up to and including that entry. */
  readonly departures?: number
  /** A newer instance had registered shortly before the loss, as in a deployment. */
  readonly isSuperseded?: boolean
}

/** The instance that replaces a lost one belongs to the next generation. */
interface Generation {
  readonly number: number
  /** When its predecessor was lost. */
  readonly time: number
}

export interface ServiceLosses {
  readonly name: string
  /** Keyed by instance, oldest first. */
  readonly vacancies: Map<string, Vacancy>
  readonly generations: Map<string, Generation>
  /** How many instances have left, in any way. */
  departures: number
  next?: Generation
  /** When the service's restart loop began, and its latest loss. */
  loop?: { readonly since: number; readonly last: Entry }
}

/** In seconds. It exceeds the longest `recovery_for`. */
const retentionSeconds = 25 * 3_600
/** In seconds. A service that stays smaller for longer counts as scaled in. */
const lostSeconds = 3_600
const pruneSeconds = 60
const burstSecondsMin = 60
/** For this long, a new instance supersedes those that are older by at least `ageGapSecondsMin`. */
const deploymentSeconds = 600
const ageGapSecondsMin = 60
const limits = { services: 10_000, instances: 1_000 }

export const lostAmong = (service: ServiceLosses | undefined): readonly Required<Vacancy>[] =>
  [...(service?.vacancies.values() ?? [])].flatMap(
    ({ loss, departures = 0, isSuperseded = false, ...rest }) =>
      loss ? [{ ...rest, loss, departures, isSuperseded }] : [],
  )

/**
 * The recent losses without a successor, of instances that had not failed for long. Deployments also remove failing instances, so other
 * losses than crashes count only if those of one burst outnumber its survivors: the `remaining` instances, and those that have left
 * since. A burst in which all were superseded is a deployment to fewer instances.
 */
export function suddenLosses(
  service: ServiceLosses,
  {
    after,
    time,
    failingSecondsMax,
    remaining,
  }: Readonly<Record<'after' | 'time' | 'failingSecondsMax', number>> & { readonly remaining: () => number },
): readonly Required<Vacancy>[] {
  const sudden = lostAmong(service).filter(
    ({ since, loss }) =>
      loss.time > after && loss.time - since <= failingSecondsMax && Math.abs(time - loss.time) < lostSeconds,
  )
  if (sudden.length === 0) return sudden
  const total = remaining() + service.departures
  const inOrder = sudden.toSorted((a, b) => a.departures - b.departures)
  const seconds = Math.max(burstSecondsMin, failingSecondsMax)
  let unexplainedAt = -Infinity
  const isBurst = inOrder.some(({ loss, departures, isSuperseded }, at) => {
    if (!isSuperseded) unexplainedAt = loss.time
    const first = inOrder[at - (total - departures)]
    return first !== undefined && loss.time - Math.min(first.loss.time, unexplainedAt) <= seconds
  })
  return isBurst ? sudden : sudden.filter(({ loss }) => loss.cause === 'crashed')
}

export const loopOf = ({ loop }: ServiceLosses, time: number): ServiceLosses['loop'] =>
  loop && Math.abs(time - loop.last.time) < steadyAfter ? loop : undefined

export class Losses {
  /** The ID of the last entry that was read. */
  lastId = 0
  readonly #services = new Map<string, ServiceLosses>()
  /** When the recently registered instances did so, by service and instance. */
  readonly #arrivals = new Map<string, Map<string, number>>()
  #prunedAt = 0

  of(service: string): ServiceLosses | undefined {
    return this.#services.get(foldCase(service))
  }

  all(): readonly ServiceLosses[] {
    return [...this.#services.values()]
  }

  *read(entries: readonly Entry[], time: number): Steps<void> {
    for (const entry of entries) {
      if (entry.serviceId !== '') yield this.#add(entry)
      this.lastId = entry.id
    }
    if (Math.abs(time - this.#prunedAt) >= pruneSeconds) this.#prune(time)
  }

  #add(entry: Entry): void {
    const { kind, node, serviceId, serviceName: name, status, statusBefore, cause, time } = entry
    const isLost =
      kind === 'deregistration' &&
      cause !== undefined &&
      cause !== 'stopped' &&
      statusBefore !== 'maintenance'
    const beginsToFail = (isLost || status === 'critical') && statusBefore !== 'critical'
    const key = JSON.stringify([foldCase(node), serviceId])
    const isSuperseded = isLost && this.#isSuperseded(key, entry)
    this.#noteArrival(key, entry)
    const known = this.of(name)
    if (!known && !isLost && !beginsToFail) return
    const service: ServiceLosses = known ?? {
      name,
      vacancies: new Map(),
      generations: new Map(),
      departures: 0,
    }
    if (!known) put(this.#services, foldCase(name), service, limits.services)
    const { vacancies, generations, next } = service
    if (kind === 'registration') {
      vacancies.delete(vacancies.has(key) ? key : ([...vacancies.keys()].at(-1) ?? ''))
      if (next && time - next.time < flappingWindow) put(generations, key, next, limits.instances)
    }
    if (kind === 'deregistration') service.departures++
    if (beginsToFail) put(vacancies, key, { node, serviceId, since: time }, limits.instances)
    if (isLost) return noteLoss(service, key, entry, isSuperseded)
    if (status !== 'critical') vacancies.delete(key)
    if (status === '') generations.delete(key)
  }

  #noteArrival(key: string, { kind, serviceName, time }: Entry): void {
    if (kind === 'deregistration') this.#arrivals.get(foldCase(serviceName))?.delete(key)
    if (kind !== 'registration') return
    const arrivals = this.#arrivals.get(foldCase(serviceName)) ?? new Map<string, number>()
    put(arrivals, key, time, limits.instances)
    put(this.#arrivals, foldCase(serviceName), arrivals, limits.services)
  }

  #isSuperseded(key: string, { serviceName, time }: Entry): boolean {
    const arrivals = this.#arrivals.get(foldCase(serviceName))
    const earliest = Math.max(time - deploymentSeconds, (arrivals?.get(key) ?? -Infinity) + ageGapSecondsMin)
    return arrivals?.values().some((arrival) => arrival >= earliest) ?? false
  }

  #prune(time: number): void {
    this.#prunedAt = time
    for (const [name, arrivals] of this.#arrivals) {
      for (const [key, arrival] of arrivals)
        if (time - arrival > deploymentSeconds + ageGapSecondsMin) arrivals.delete(key)
      if (arrivals.size === 0) this.#arrivals.delete(name)
    }
    for (const [name, { vacancies, generations, next }] of this.#services) {
      for (const [key, { loss }] of vacancies)
        if (loss && time - loss.time > retentionSeconds) vacancies.delete(key)
      if (next && time - next.time < flappingWindow) continue
      generations.clear()
      if (vacancies.size === 0) this.#services.delete(name)
    }
  }
}

/** A deployment that kills its instances loses many, but all of one generation. An autoscaler may power off every host that it adds. */
function noteLoss(service: ServiceLosses, key: string, loss: Entry, isSuperseded: boolean): void {
  const { vacancies, generations, departures } = service
  const { time } = loss
  const vacancy = vacancies.get(key)
  if (vacancy) vacancies.set(key, { ...vacancy, loss, departures, isSuperseded })
  const own = generations.get(key)
  generations.delete(key)
  if (loss.cause === 'node-failed') return
  const number = own && time - own.time < flappingWindow / 2 ? own.number : 1
  service.next = { number: number + 1, time }
  const loop = loopOf(service, time)
  if (number >= flappingFailures) service.loop = { since: loop?.since ?? time, last: loss }
}

/** Drops the oldest at the limit. */
function put<Value>(map: Map<string, Value>, key: string, value: Value, sizeMax: number): void {
  map.set(key, value)
  if (map.size > sizeMax) map.delete(map.keys().next().value ?? '')
}
