/** Finds what one watch has to announce at one moment: failing checks, and what is wrong with whole services and nodes. */
import { seesNode, seesService } from '../../api/reading/visibility.ts'
import type { Steps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { StateReader } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import type { Timeline } from '../history/records.ts'
import { isFlapping, isGone, isHealthy, stateSince } from '../history/states.ts'
import { historyTimelines } from '../history/tables.ts'
import { checkEvidence, filterRow, healthOf, lossEvidence, memberEvidence } from './evidence.ts'
import { noCheck, noLabels, outageOf, recordOf, timelineOf, type Evidence } from './evidence.ts'
import { endingOf, isFailing, isHeld, isLeftOver, type Troubles } from './failures.ts'
import type { WatchFilter } from './filter.ts'
import type { Situation } from './planner.ts'
import { factsLevel, failureKey, ownerKey, serviceOf, wholeChecks, type Failure } from './records.ts'
import { isSilenced } from './silences/table.ts'

export interface Standpoint {
  readonly state: StateReader
  /** By the wall clock. */
  readonly nowMs: number
  readonly filter: WatchFilter
  /** Undefined if access control is disabled. */
  readonly viewer: Authorizer | undefined
  readonly announced: readonly Failure[]
}

type Kind = keyof typeof wholeChecks

const isCritical = ({ status }: Pick<Timeline, 'status'>): boolean => status === 'critical'

export function isVisible(
  viewer: Authorizer | undefined,
  { node, serviceName }: Timeline | Failure,
): boolean {
  return !viewer || ((node === '' || seesNode(viewer, node)) && seesService(viewer, serviceName))
}

export function isUnderSilence(state: StateReader, failure: Failure | Evidence, nowMs: number): boolean {
  const names = [failure.serviceName, 'service' in failure ? failure.service : serviceOf(failure)]
  return (
    isSilenced(state, { node: failure.node, service: '' }, nowMs) ||
    names.some((service) => service !== '' && isSilenced(state, { node: '', service }, nowMs))
  )
}

/** An announced failure with the present health of its service. Its labels stay, because they identify alerts. */
export function refreshed(
  { state, viewer }: Pick<Standpoint, 'state' | 'viewer'>,
  failure: Failure,
): Failure {
  if (state.formatLevel < factsLevel || !isVisible(viewer, failure)) return failure
  const facts = failure.facts ?? { service: failure.serviceName, notes: '', ...noLabels }
  return { ...failure, facts: { ...facts, ...healthOf(state, failure.serviceName) } }
}

export class Selection {
  readonly #at: Standpoint
  readonly #announced = new Map<string, Failure>()
  /** The critical ones among them, by `ownerKey`. */
  readonly #critical = new Map<string, Failure[]>()
  readonly #failing: Failure[] = []
  readonly #fallbacks: Failure[] = []

  constructor(standpoint: Standpoint) {
    this.#at = standpoint
  }

  *situation(troubles: Troubles): Steps<Situation> {
    const { state, nowMs, announced, viewer, filter } = this.#at
    for (const each of announced) yield this.#index(each)
    for (const each of troubles.members) yield this.#selectChecks(each)
    if (state.formatLevel >= factsLevel) yield* this.#selectWholes(troubles)
    return {
      nowMs,
      announced,
      failing: this.#failing,
      fallbacks: this.#fallbacks,
      isTimedByMatch: filter.readsHealth,
      isSilenced: (failure) => isUnderSilence(state, failure, nowMs),
      refreshed: (failure) => refreshed(this.#at, failure),
      endingOf(failure) {
        const ending = endingOf(state, failure)
        return ending && !isVisible(viewer, failure) ? { reason: 'excluded', since: 0 } : ending
      },
    }
  }

  #index(failure: Failure): void {
    this.#announced.set(failureKey(failure), failure)
    if (failure.status !== 'critical') return
    const key = ownerKey(failure)
    const others = this.#critical.get(key)
    if (others) others.push(failure)
    else this.#critical.set(key, [failure])
  }

  #selectChecks(member: Timeline): void {
    const { state, viewer, filter } = this.#at
    if (!isVisible(viewer, member)) return
    for (const evidence of checkEvidence(state, member, isFailing)) {
      const known = this.#announced.get(failureKey(evidence))
      const other = evidence.status === 'critical' ? 'warning' : 'critical'
      // A check that only changes its status has not recovered, so the watch follows it until it passes.
      const isFollowed = known && filter.matches(filterRow({ ...evidence, status: other }))
      if (isFollowed || filter.matches(filterRow(evidence)))
        this.#failing.push(this.#continued(evidence, known))
    }
  }

  #continued(evidence: Evidence, known: Failure | undefined): Failure {
    const { state } = this.#at
    if (known?.status === evidence.status || (known?.status === 'critical' && isHeld(state, known)))
      return known
    const { facts, ...bare } = recordOf(evidence)
    if (state.formatLevel < factsLevel) return bare
    return known
      ? refreshed(this.#at, { ...bare, ...(known.facts && { facts: known.facts }) })
      : { ...bare, facts }
  }

  *#selectWholes({ members, services, samples }: Troubles): Steps<void> {
    const byOwner = Map.groupBy(members, ownerKey)
    for (const service of services) {
      const sample = samples.get(foldCase(service.serviceName))
      yield this.#selectService(service, byOwner.get(ownerKey(service)) ?? [], sample)
    }
    for (const node of members.filter((each) => each.serviceId === '' && isFlapping(each))) {
      if (this.#critical.has(ownerKey(node))) continue
      const row = this.#whole('flapping', stateSince(node), this.#flappingEvidence(node))
      yield row && this.#fallbacks.push({ ...row, node: node.node })
    }
    if (!this.#at.filter.countsHealthy) return
    for (const sample of samples.values()) yield this.#selectTooFew(sample.serviceName, sample)
    for (const name of new Set(this.#at.filter.services))
      if (!samples.has(foldCase(name))) this.#selectTooFew(name)
  }

  #selectService(service: Timeline, instances: readonly Timeline[], sample: Timeline | undefined): void {
    const { state } = this.#at
    const { serviceName, loss } = service
    const lost = loss && !isHealthy(service) ? [lossEvidence(state, serviceName, loss)] : []
    if (lost[0] && isLeftOver(state, service, lost[0].service)) return
    const open = this.#critical.get(ownerKey(service)) ?? []
    const has = (kind: Kind): boolean =>
      open.some(({ node, checkId }) => node === '' && checkId === wholeChecks[kind].id)
    // The receiver's last news is that no instance is healthy. Earlier releases did not record that.
    const isTold = has('down') || has('gone') || open.some(({ facts }) => !facts?.healthy)
    const outage = outageOf(service)
    const offer = (kind: Kind, since: number, evidence: readonly Evidence[]): boolean => {
      const row = this.#whole(kind, since, evidence)
      if (row) (kind === 'gone' ? this.#failing : this.#fallbacks).push(row)
      return row !== undefined
    }
    const isFlappingNews = isFlapping(service) && !isTold && !has('flapping')
    const loopSince = isFlappingNews ? service.flappingSince : undefined
    // Between two rounds of a restart loop, a service is gone for a moment.
    if (isGone(service) && !has('gone'))
      offer('gone', isTold || loopSince !== undefined ? service.since : (outage ?? service.since), lost)
    if (isTold) return
    const failed = [...instances.flatMap((each) => checkEvidence(state, each, isCritical)), ...lost]
    const asOutage = (all: readonly Evidence[]): readonly Evidence[] =>
      all.map((each) => ({ ...each, state: isGone(service) ? 'gone' : 'down', healthy: 0 }))
    const asFlapping = (): readonly Evidence[] => {
      const known = [
        ...instances.filter(isFlapping).flatMap((each) => this.#flappingEvidence(each)),
        ...(outage === undefined ? [] : failed),
      ]
      const all = known.length === 0 && sample ? [memberEvidence(state, sample)] : known
      return all.map((each) => ({ ...each, state: 'flapping' }))
    }
    if (loopSince !== undefined) {
      // Each of its failures is an outage, so a filter for outages selects it too.
      const evidence = asFlapping()
      if (offer('flapping', Math.min(loopSince, outage ?? Infinity), [...evidence, ...asOutage(evidence)]))
        return
    }
    if (outage !== undefined && (isGone(service) || offer('down', outage, asOutage(failed)))) return
    if (isFlappingNews && service.flappingInstance && !open.some((each) => this.#isOfFlapping(each)))
      offer('flapping', service.flappingInstance.since, asFlapping())
  }

  /** An instance in a restart loop is absent much of the time. */
  #isOfFlapping({ node, serviceId }: Failure): boolean {
    if (node === '') return false
    const instance = this.#at.state.store(historyTimelines).current().on(node)?.get(serviceId)
    return !instance || isFlapping(instance)
  }

  /** The checks that have changed since the failures began. A crash changes none. */
  #flappingEvidence(member: Timeline): readonly Evidence[] {
    const from = member.failures?.[0]?.from ?? 0
    const checks = checkEvidence(
      this.#at.state,
      member,
      ({ since, status }) => since >= from || status === 'critical',
    )
    const all = checks.length > 0 ? checks : [memberEvidence(this.#at.state, member)]
    return all.map((each) => {
      const passes = this.#at.state.catalog.check(each.node, each.checkId)?.status === 'passing'
      const output = passes ? `check "${each.checkName}" passes at the moment` : each.output
      return { ...each, status: 'critical', output }
    })
  }

  /** Instances can also become too few by leaving, without any failing check. */
  #selectTooFew(serviceName: string, sample?: Timeline): void {
    const { state, filter, viewer, nowMs } = this.#at
    const timeline = timelineOf(state, serviceName)
    if (timeline?.status === 'maintenance' || (timeline && outageOf(timeline) !== undefined)) return
    const absent = {
      serviceName,
      service: serviceName,
      ...noCheck,
      ...noLabels,
      ...healthOf(state, serviceName),
    }
    const { id: checkId, name: checkName } = wholeChecks.tooFew
    const whole = {
      node: '',
      serviceId: '',
      nodeMeta: {},
      checkId,
      checkName,
      since: Math.floor(nowMs / 1_000),
    }
    const evidence = { ...(sample ? memberEvidence(state, sample) : absent), ...whole }
    const matchesWith = (healthy: number): boolean => filter.matches(filterRow({ ...evidence, healthy }))
    if (!isVisible(viewer, evidence) || !matchesWith(evidence.healthy) || matchesWith(Infinity)) return
    const known = this.#announced.get(failureKey(evidence))
    if (known) this.#failing.push(known)
    else if (!this.#critical.has(ownerKey(evidence))) this.#fallbacks.push(recordOf(evidence))
  }

  /** The row for a whole service, if the watch selects any of the evidence for it. */
  #whole(kind: Kind, since: number, evidence: readonly Evidence[]): Failure | undefined {
    const { state, viewer, filter, nowMs } = this.#at
    const chosen = evidence.find(
      (each) =>
        isVisible(viewer, each) && filter.matches(filterRow(each)) && !isUnderSilence(state, each, nowMs),
    )
    if (!chosen) return undefined
    const { id: checkId, name: checkName } = wholeChecks[kind]
    const where = chosen.serviceId === '' ? '' : `${chosen.serviceId} on ${chosen.node}`
    const output = [where, chosen.output].filter(Boolean).join(': ')
    const word =
      kind === 'flapping' && chosen.serviceName !== '' ? { state: kind } : healthOf(state, chosen.serviceName)
    const whole = { node: '', serviceId: '', checkId, checkName, isInherited: false, since, output }
    return recordOf({ ...chosen, ...whole, ...word })
  }
}
