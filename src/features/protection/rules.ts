/** The rules of docs/draining.md, numbered as they are there. Pure: they run inside log entries. */
import { isMaintenanceId } from '../../domain/check-ids.ts'
import { markKindOf } from '../../domain/marks.ts'
import type { ServiceInstance } from '../../state/index.ts'
import { sameContent } from '../../state/tables/same-content.ts'
import { earliest, forget, recentOf, setPhase, store, update, type Entry, type Recent } from './counts.ts'
import {
  isBelowThreshold,
  isProtecting,
  keyOf,
  protections,
  recentInstances,
  type RecentHealth,
  type Policy,
  type Protection,
} from './records.ts'

const settled: RecentHealth = {
  newSince: 0,
  isSpare: false,
  hasFailedWhileNew: false,
  isWarning: false,
  passedUntil: 0,
}

const isUp = (instance: ServiceInstance | undefined): boolean =>
  instance?.checks.every(({ status }) => status !== 'critical') ?? false

/** Follows the change of one instance. A protection starts and ends here, so that no reader sees a state in between. */
export function follow(
  protection: Protection,
  before: Recent | undefined,
  instance: ServiceInstance | undefined,
  entry: Entry,
): void {
  const continued = instance && before?.endpoint === recentOf(instance).endpoint ? before : undefined
  const after = instance && nextRecent(continued, instance, entry.index)
  if (sameFacts(before, after)) return
  let counted = store(protection, { before, after }, entry)
  if (after && !continued) counted = replaceFirstFailure(counted, entry)
  else if (after?.failedAt === entry.index) counted = afterFailure(counted, after, entry)
  endIfRecovered(counted, entry)
}

const sameFacts = (a: Recent | undefined, b: Recent | undefined): boolean =>
  a?.endpoint === b?.endpoint && a?.failedAt === b?.failedAt && sameContent(a?.course, b?.course)

/** Rule 1. Undefined if the instance does not count. */
function nextRecent(
  before: Recent | undefined,
  instance: ServiceInstance,
  index: number,
): Recent | undefined {
  const { checks } = instance
  if (checks.some(({ id }) => isMaintenanceId(id))) return undefined
  const course = before?.course ?? { ...settled, newSince: index, isSpare: true }
  const wasPassing = before?.failedAt === 0 && !course.isWarning
  const passedUntil = wasPassing ? index : course.passedUntil
  const critical = checks.filter(({ status }) => status === 'critical')
  if (critical.length === 0) {
    const isWarning = checks.some(({ status }) => status !== 'passing')
    const now = { hasFailedWhileNew: false, isWarning, passedUntil: isWarning ? passedUntil : 0 }
    return { ...recentOf(instance), course: { ...course, ...now } }
  }
  if (!before || before.failedAt > 0) return before
  // Checks begin as critical, and a client may add them after the service. Such a check has never passed.
  // The leader's mark for an announced failure is new too, but stands for a check that has passed.
  if (critical.every((check) => check.createIndex === index && markKindOf(check) !== 'failed'))
    return undefined
  const now = { hasFailedWhileNew: course.newSince > 0, isWarning: false, passedUntil }
  return { ...recentOf(instance), failedAt: index, course: { ...course, ...now } }
}

/** Rule 2, for a deployment that stops old instances first. */
function replaceFirstFailure(protection: Protection, entry: Entry): Protection {
  const failed = entry.state.rows(recentInstances).where('failed', protection.service)
  const first = earliest(failed, ({ failedAt }) => failedAt)
  return (first && replace(protection, first, entry)) ?? protection
}

/** Rule 2, for a deployment that starts new instances first, and rule 3. */
function afterFailure(protection: Protection, failed: Recent, entry: Entry): Protection {
  const replaced = failed.course?.hasFailedWhileNew ? undefined : replace(protection, failed, entry)
  if (replaced) return replaced
  const starts = protection.phase === 'ready' && isBelowThreshold(protection)
  return starts ? setPhase(protection, { phase: 'starting', sinceMs: 0 }, entry) : protection
}

/** Undefined if no new instance can take its place. */
function replace(protection: Protection, failed: Recent, entry: Entry): Protection | undefined {
  const { state } = entry
  const spares = state.rows(recentInstances).where('spare', protection.service)
  // One log entry can fail several instances, and the other instances' records are updated later.
  const able = spares.filter((each) => isUp(state.catalog.instance(each)))
  const spare = earliest(able, ({ course }) => course?.newSince ?? 0)
  return spare && forget(changeRecentHealth(protection, [spare], { isSpare: false }, entry), [failed], entry)
}

/** Rule 5. */
function endIfRecovered(protection: Protection, entry: Entry): void {
  const { tally, service } = protection
  if (!tally || !isProtecting(protection) || isBelowThreshold(protection)) return
  const ready = { phase: 'ready', sinceMs: 0, tally: { ...tally, endedAt: entry.index } } as const
  const failed = entry.state.rows(recentInstances).where('failed', service)
  const longFailed = failed.filter(({ course }) => course?.passedUntil === 0)
  forget(update(protection, { ...protection, ...ready }, entry), longFailed, entry)
}

export function changeRecentHealth(
  protection: Protection,
  instances: readonly Recent[],
  change: Partial<RecentHealth>,
  entry: Entry,
): Protection {
  return instances.reduce((counted, before) => {
    const after = { ...before, course: { ...settled, ...before.course, ...change } }
    return store(counted, { before, after }, entry)
  }, protection)
}

/** Turns protection on, changes its policy, or converts a service that has the rules of level 4. */
export function setPolicy(service: string, policy: Policy, entry: Entry): void {
  const rows = entry.state.rows(protections)
  const known = rows.get(service)
  const { index } = entry
  const first = { service, policy, phase: 'ready', sinceMs: 0, passing: 0, failed: 0 } as const
  const before = known ?? rows.stamped(first, index)
  const tally = before.tally ?? { warning: 0, failedWhileNew: 0, aging: 0, endedAt: 0 }
  let protection = update(before, { ...before, policy, tally }, entry)
  if (!before.tally) {
    for (const instance of entry.state.catalog.instances(service)) {
      const old = entry.state.rows(recentInstances).get(keyOf(recentOf(instance)))
      const after = nextRecent(old && converted(old), instance, index)
      const course = known && after?.course && { ...after.course, newSince: 0, isSpare: false }
      if (after)
        protection = store(protection, { before: old, after: course ? { ...after, course } : after }, entry)
    }
  }
  endIfRecovered(protection, entry)
}

/** At level 4, an instance fails when it stops passing. */
const converted = (old: Recent): Recent => ({ ...old, course: { ...settled, passedUntil: old.failedAt } })
