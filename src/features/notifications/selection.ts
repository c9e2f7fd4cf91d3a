/** Finds what one watch has to announce at one moment: failing checks, and what is wrong with whole services and nodes. */
import { counted } from '../../base/counted.ts'
import { seesNode, seesService } from '../../api/reading/visibility.ts'
import type { Steps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import { nodeMaintenanceId } from '../../domain/check-ids.ts'
import type { ReportedConditions } from '../../ports/conditions.ts'
import type { StateReader } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import type { Timeline } from '../history/records.ts'
import { isShutdownMark } from '../history/shutdown.ts'
import { isFlapping, isGone, isHealthy, outageOf, stateSince } from '../history/states.ts'
import { historyEntries, historyTimelines } from '../history/tables.ts'
import { conditionRows, hasReceded, hasSpread, isPlanned, seesPeers } from './conditions.ts'
import {
  checkEvidence,
  departureEvidence,
  filterRow,
  flappingEvidence,
  healthOf,
  memberEvidence,
} from './evidence.ts'
import { isCritical, noCheck, noLabels, recordOf, serviceEvidence, timelineOf } from './evidence.ts'
import type { Evidence, ServiceEvidence } from './evidence.ts'
import { endingOf, isFailing, isHeld, isLeftOver, type UnhealthyTimelines } from './failures.ts'
import type { WatchFilter } from './filter.ts'
import { loopOf, lostAmong, suddenLosses, type Losses, type ServiceLosses } from './losses.ts'
import type { Ending, Return, PlanInput } from './planner.ts'
import { conditionOf, conditionPrefix, failureKey, isCondition, isOfPeer, isWhole } from './records.ts'
import { ownerKey, wholeChecks } from './records.ts'
import type { Announced, Failure, WholeKind } from './records.ts'
import { isUnderSilence } from './silences/covering.ts'
import { alarmOf, isOutage, newestOf, announcedBy } from './announced.ts'

export type Selected = Pick<PlanInput, 'failing' | 'fallbacks' | 'returns' | 'endingOf'>

export interface SelectionContext {
  readonly state: StateReader
  /** The state of `default`. */
  readonly root: StateReader
  /** The current wall-clock time. */
  readonly nowMs: number
  readonly filter: WatchFilter
  /** Undefined if ACLs are disabled. */
  readonly viewer: Authorizer | undefined
  readonly announced: readonly Announced[]
  /** The `ownerKey` of each service with an announced outage. */
  readonly outages: ReadonlySet<string>
  readonly forMs: number
  /** The watch's receiver would only learn of its own outage once that is over. */
  readonly hasFailedLately: boolean
  /** How long the watch has run on this leader. A new leader may not have found its own conditions yet. */
  readonly ranForMs: number
  /** Undefined unless the watch subscribes to conditions. */
  readonly conditions: ReportedConditions | undefined
}

export function isVisible(
  viewer: Authorizer | undefined,
  { node, serviceName }: Timeline | Failure,
): boolean {
  return !viewer || ((node === '' || seesNode(viewer, node)) && seesService(viewer, serviceName))
}

/** Updates an announced failure with its service's current health. Its labels are unchanged, because they identify alerts. */
export function refreshed(
  { state, viewer }: Pick<SelectionContext, 'state' | 'viewer'>,
  failure: Failure,
): Failure {
  if (isCondition(failure) || !isVisible(viewer, failure)) return failure
  const facts = failure.facts ?? { service: failure.serviceName, notes: '', ...noLabels }
  return { ...failure, facts: { ...facts, ...healthOf(state, failure.serviceName) } }
}

/** Includes the instances that have left after the entry with this ID, because the state moves on during a pass. */
function instancesAsOf(state: StateReader, service: string, entryId: number): number {
  const later = state.store(historyEntries).current().after(entryId)
  const departed = later.filter(
    ({ kind, serviceName }) => kind === 'deregistration' && foldCase(serviceName) === foldCase(service),
  )
  return healthOf(state, service).instances + departed.length
}

/** With its defaults, the SDK deregisters an instance at most 32 s after it began to drain it. */
const shutdownSecondsMax = 45

/** Whether the SDK drains an instance on a node that no operator has drained. */
function isShuttingDown(state: StateReader, service: string): boolean {
  const instances = state.instances(service).run().value
  return instances.some(
    ({ checks }) => checks.some(isShutdownMark) && checks.every(({ id }) => id !== nodeMaintenanceId),
  )
}

/** A new leader needs up to 50 s to notice that its replication stalls, and 30 s more to report that. */
const ownConditionsMs = 100_000
/** Consul may take 64 s to dial a new leader, which needs a minute to judge a shared name, and 30 s to report it. */
const peerConditionsMs = 180_000

export class Selection {
  readonly #at: SelectionContext
  readonly #announced = new Map<string, Failure>()
  /** The same rows, keyed by `ownerKey`. */
  readonly #open = new Map<string, Announced[]>()
  readonly #failing: Failure[] = []
  readonly #fallbacks: Failure[] = []
  readonly #returns: Return[] = []
  /** The `ownerKey` of each service for which this pass has offered a whole row. */
  readonly #offered = new Set<string>()
  /** The rows of conditions that wait for their first message. */
  readonly #newConditions: Failure[] = []

  constructor(context: SelectionContext) {
    this.#at = context
  }

  *situation(unhealthy: UnhealthyTimelines): Steps<Selected> {
    const { announced } = this.#at
    for (const each of announced) yield this.#index(each)
    for (const each of unhealthy.members) yield this.#selectChecks(each)
    yield* this.#selectWholes(unhealthy)
    return {
      failing: this.#failing,
      fallbacks: this.#fallbacks,
      returns: this.#returns,
      endingOf: (failure) => this.#endingOf(failure, unhealthy.losses),
    }
  }

  #index(row: Announced): void {
    this.#announced.set(failureKey(row), row)
    this.#open.getOrInsert(ownerKey(row), []).push(row)
  }

  #criticalOf(owner: Pick<Failure, 'node' | 'serviceName'>): readonly Failure[] {
    return this.#open.get(ownerKey(owner))?.filter(isCritical) ?? []
  }

  #endingOf(failure: Failure, losses: Losses): Ending | undefined {
    const { state, viewer, conditions } = this.#at
    const excluded = { reason: 'excluded', since: 0 } as const
    if (isCondition(failure)) {
      if (!conditions || (isOfPeer(failure) && !seesPeers(viewer))) return excluded
      return this.#knowsAllAbout(failure) && !this.#awaitsSuccessor(failure)
        ? { reason: 'passing', since: 0 }
        : undefined
    }
    const ending = endingOf(state, failure)
    if (ending && !isVisible(viewer, failure)) return excluded
    const service = timelineOf(state, failure.serviceName)
    if (!ending || !service || !isHealthy(service)) return ending
    const lost = lostAmong(losses.of(failure.serviceName)).filter(({ loss }) => loss.time >= failure.since)
    const isAbout = (each: Pick<Failure, 'node' | 'serviceId'>): boolean =>
      failure.node === '' || (each.serviceId === failure.serviceId && each.node === failure.node)
    if (!lost.some(isAbout)) return ending
    return { ...ending, output: `it has lost ${counted(lost.length, 'instance')} without a successor` }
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
    return known
      ? refreshed(this.#at, { ...bare, ...(known.facts && { facts: known.facts }) })
      : { ...bare, facts }
  }

  *#selectWholes({ members, services, samples, losses }: UnhealthyTimelines): Steps<void> {
    const { state, filter } = this.#at
    const byOwner = Map.groupBy(members, ownerKey)
    const evidenceOf = (service: Timeline): ServiceEvidence =>
      serviceEvidence(
        state,
        service,
        byOwner.get(ownerKey(service)) ?? [],
        samples.get(foldCase(service.serviceName)),
      )
    for (const service of services) yield this.#selectService(service, evidenceOf(service))
    for (const rows of this.#open.values()) yield this.#selectReturn(rows, evidenceOf)
    for (const each of losses.all())
      yield this.#selectLosses(each, samples.get(foldCase(each.name)), losses.lastId)
    for (const node of members.filter((each) => each.serviceId === '' && isFlapping(each))) {
      if (this.#criticalOf(node).length > 0) continue
      const row = this.#whole('flapping', stateSince(node), flappingEvidence(state, node))
      yield row && this.#fallbacks.push({ ...row, node: node.node })
    }
    this.#selectConditions()
    if (!filter.countsHealthy) return
    for (const sample of samples.values()) yield this.#selectTooFew(sample.serviceName, sample)
    for (const name of new Set(filter.services)) if (!samples.has(foldCase(name))) this.#selectTooFew(name)
  }

  /** Offers the row for a service's state, unless the last message already reported that state. */
  #selectService(service: Timeline, evidence: ServiceEvidence): void {
    const { lost } = evidence
    if (lost[0] && isLeftOver(this.#at.state, service, lost[0].service)) return
    const open = this.#criticalOf(service)
    const has = (kind: WholeKind): boolean => open.some((row) => isWhole(row, kind))
    const announcedHealth = alarmOf(this.#open.get(ownerKey(service)) ?? [])
    const isAnnounced = isOutage(announcedHealth) && this.#at.outages.has(ownerKey(service))
    const { flappingSince, flappingInstance } = service
    const outage = outageOf(service)
    const offer = (kind: WholeKind, since: number, all: readonly Evidence[]): boolean => {
      const row = this.#whole(kind, since, all)
      if (row) (kind === 'gone' && !has(kind) ? this.#failing : this.#fallbacks).push(row)
      if (row) this.#offered.add(ownerKey(service))
      return row !== undefined
    }
    if (isAnnounced) {
      // Between two rounds of a restart loop, a service is gone for a moment.
      const isNews = !has('gone') || (announcedHealth !== 'gone' && flappingSince === undefined)
      if (isGone(service) && isNews) offer('gone', service.since, lost)
      return
    }
    const isOffered =
      outage !== undefined &&
      (isGone(service) ? offer('gone', outage, lost) : offer('down', outage, evidence.outage()))
    if (has('flapping')) return
    if (flappingSince !== undefined) {
      if (!isOffered || flappingSince < outage) offer('flapping', flappingSince, evidence.flapping())
    } else if (!isOffered && flappingInstance && !open.some((each) => this.#isOfFlapping(each)))
      offer('flapping', flappingInstance.since, evidence.flapping())
  }

  #selectReturn(rows: readonly Announced[], evidenceOf: (service: Timeline) => ServiceEvidence): void {
    const { state, viewer } = this.#at
    const last = newestOf(rows)
    if (!last?.facts || last.serviceName === '' || !isOutage(announcedBy(last)) || !isVisible(viewer, last))
      return
    const service = timelineOf(state, last.serviceName)
    if (!service || !isHealthy(service)) return
    const flapping =
      isFlapping(service) && this.#whole('flapping', stateSince(service), evidenceOf(service).flapping())
    const row = flapping || refreshed(this.#at, rows.find((each) => !isWhole(each, 'flapping')) ?? last)
    this.#returns.push({ row, since: service.failures?.at(-1)?.until ?? 0 })
  }

  /** A crash opens no check row, and instances that get a new ID on every restart never flap. */
  #selectLosses(losses: ServiceLosses, sample: Timeline | undefined, lastId: number): void {
    const { state, filter, nowMs, forMs } = this.#at
    const service = timelineOf(state, losses.name)
    if (!sample || !service || !isHealthy(service)) return
    const open = this.#criticalOf(service)
    // Flapping covers the losses only for a watch that reports it. A restart loop in staging must not hide a crash in production.
    const reportsFlapping = (): boolean => open.length > 0 || this.#offered.has(ownerKey(service))
    if (isFlapping(service) && reportsFlapping()) return
    const keeps = (kind: WholeKind): boolean => {
      const known = open.find((row) => isWhole(row, kind))
      return known !== undefined && this.#failing.push(known) > 0
    }
    const offer = (kind: WholeKind, since: number, evidence: Evidence): void => {
      // A sidecar fails whenever its service stops.
      const row = evidence.service === evidence.serviceName && this.#whole(kind, since, [evidence])
      if (!row) return
      this.#fallbacks.push(row)
      this.#offered.add(ownerKey(service))
    }
    // The recovery message for an outage already reports what was lost during it.
    const outageEnd = service.failures?.at(-1)?.until ?? 0
    const loop = loopOf(losses, nowMs / 1_000)
    if (
      loop &&
      !keeps('flapping') &&
      loop.last.time > outageEnd &&
      !open.some((row) => this.#isOfFlapping(row))
    )
      offer('flapping', loop.since, { ...departureEvidence(state, sample, loop.last), state: 'flapping' })
    const lost = suddenLosses(losses, {
      after: outageEnd,
      time: nowMs / 1_000,
      failingSecondsMax: forMs / 1_000,
      remaining: () => instancesAsOf(state, losses.name, lastId),
    })
      .map(({ loss, since }) => ({ ...departureEvidence(state, sample, loss), state: 'degraded', since }))
      .filter((each) => this.#selects(each))
    if (lost.length === 0 || keeps('lost') || (loop && reportsFlapping()) || filter.countsHealthy) return
    const first = lost.find((each) => !isUnderSilence(this.#at, each))
    const more = lost.length > 1 ? `; ${lost.length - 1} more are lost` : ''
    if (first) offer('lost', first.since, { ...first, output: first.output + more })
  }

  #selects(evidence: Evidence): boolean {
    return isVisible(this.#at.viewer, evidence) && this.#at.filter.matches(filterRow(evidence))
  }

  #knowsAllAbout(row: Failure): boolean {
    const { conditions, ranForMs } = this.#at
    const isNewLeader = ranForMs < (isOfPeer(row) ? peerConditionsMs : ownConditionsMs)
    return !isNewLeader && conditions?.isComplete(conditionOf(row).code) === true
  }

  /**
   * A report that overflows moves a condition from the row of its namespace to that of its code, and a later one
   * moves it back. If the old alert closed before the new one opened, the problem would look solved.
   */
  #awaitsSuccessor({ checkId, namespace }: Failure): boolean {
    return this.#newConditions.some(
      (row) => row.checkId === checkId && (namespace === undefined || row.namespace === undefined),
    )
  }

  #selectConditions(): void {
    const { state, conditions, viewer, nowMs, hasFailedLately } = this.#at
    for (const { row, group } of conditionRows(conditions?.groups() ?? [], viewer)) {
      const known = this.#announced.get(failureKey(row))
      if (!known && hasFailedLately && row.checkId === `${conditionPrefix}notifications-failing`) continue
      // A silence for the server that happens to lead says nothing about a peer.
      const isAudible = isOfPeer(row) || !isPlanned(state, group, nowMs)
      const isNews = !known || hasSpread(known, row) || (hasReceded(known, row) && this.#knowsAllAbout(row))
      if (isAudible && !known && !isOfPeer(row)) this.#newConditions.push(row)
      if (isAudible && isNews) this.#failing.push(row)
      else if (known) this.#failing.push(known)
    }
  }

  /** An instance in a restart loop is absent much of the time. */
  #isOfFlapping({ node, serviceId }: Failure): boolean {
    if (node === '') return false
    const instance = this.#at.state.store(historyTimelines).current().on(node)?.get(serviceId)
    return !instance || isFlapping(instance)
  }

  /**
   * When the SDK stops all instances, the first to leave seems to leave only standbys behind, but the others are
   * about to follow. Yet a process that is killed while it drains never ends its maintenance. So the SDK's drain
   * counts as planned only for as long as one can last, and never resolves an open alert.
   */
  #isDrained(service: Timeline): boolean {
    const { state, nowMs } = this.#at
    if (service.status !== 'maintenance') return false
    if (!isShuttingDown(state, service.serviceName)) return !service.isUnplanned
    return this.#criticalOf(service).length === 0 && nowMs / 1_000 - service.since < shutdownSecondsMax
  }

  /** The instance count can also drop too low through deregistrations, without any failing check. */
  #selectTooFew(serviceName: string, sample?: Timeline): void {
    const { state, filter, viewer } = this.#at
    const timeline = timelineOf(state, serviceName)
    if (timeline && (this.#isDrained(timeline) || outageOf(timeline) !== undefined)) return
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
      since: 0,
    }
    const evidence = { ...(sample ? memberEvidence(state, sample) : absent), ...whole }
    const matchesWith = (healthy: number): boolean => filter.matches(filterRow({ ...evidence, healthy }))
    if (!isVisible(viewer, evidence) || !matchesWith(evidence.healthy) || matchesWith(Infinity)) return
    const known = this.#announced.get(failureKey(evidence))
    const hasEmptied = evidence.healthy === 0 && known?.facts?.healthy !== 0
    if (known) this.#failing.push(hasEmptied ? { ...refreshed(this.#at, known), since: 0 } : known)
    else if (this.#criticalOf(evidence).length === 0) this.#fallbacks.push(recordOf(evidence))
  }

  /** The row for a whole service, if the watch selects any of the evidence for it. */
  #whole(kind: WholeKind, since: number, evidence: readonly Evidence[]): Failure | undefined {
    const { state } = this.#at
    const chosen = evidence.find((each) => this.#selects(each) && !isUnderSilence(this.#at, each))
    if (!chosen) return undefined
    const { id: checkId, name: checkName } = wholeChecks[kind]
    const where = chosen.serviceId === '' ? '' : `${chosen.serviceId} on ${chosen.node}`
    const output = [where, chosen.output].filter(Boolean).join(': ')
    const word =
      kind === 'flapping' && chosen.serviceName !== ''
        ? { ...healthOf(state, chosen.serviceName), state: kind }
        : healthOf(state, chosen.serviceName)
    const whole = { node: '', serviceId: '', checkId, checkName, isInherited: false, since, output }
    const row = recordOf({ ...chosen, ...whole, ...word })
    const known = this.#announced.get(failureKey(row))?.facts
    // Labels identify an alert, so an open row keeps them.
    return known
      ? { ...row, facts: { ...row.facts, tags: known.tags, meta: known.meta, nodeMeta: known.nodeMeta } }
      : row
  }
}
