/** Decides which instances are protected. Pure: it runs inside log entries. */
import { isMaintenanceId } from '../../base/rules/check-ids.ts'
import type { InstanceMark } from '../../state/changes.ts'
import type { CheckRecord, ServiceInstance, Unstamped } from '../../state/index.ts'
import type { StateView, StateWriter } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { shownStatusOf } from './policy.ts'
import {
  isBelowThreshold,
  isProtecting,
  keyOf,
  protections,
  recentInstances,
  type Policy,
  type Protection,
  type RecentInstance,
} from './records.ts'

/** The log entry that is being applied. */
export interface Entry {
  readonly state: StateWriter
  readonly index: number
}

type Recent = Unstamped<RecentInstance>

const isPassing = ({ status }: CheckRecord): boolean => status === 'passing'

/** The record of an instance while it passes. */
function recentOf({ node, service }: ServiceInstance): Recent {
  return {
    service: foldCase(service.name),
    node: foldCase(node.name),
    id: service.id,
    endpoint: `${service.address || node.address}:${service.port}`,
    failedAt: 0,
  }
}

function protectionOf(service: string, state: StateView): Protection | undefined {
  const rows = state.rows(protections)
  return rows.size === 0 ? undefined : rows.get(foldCase(service))
}

export function showInstance(instance: ServiceInstance, state: StateView): ServiceInstance {
  const protection = protectionOf(instance.service.name, state)
  if (!protection || !isProtecting(protection)) return instance
  const hasFailed = state.rows(recentInstances).get(keyOf(recentOf(instance)))?.failedAt
  return hasFailed ? { ...instance, protectedAs: shownStatusOf(instance.service) } : instance
}

/** Starts protection in the entry of the failure, so that no reader sees the service without its instances. */
export function onInstanceChange(mark: InstanceMark, state: StateWriter): void {
  const protection = protectionOf(mark.service, state)
  if (!protection) return
  const { service, phase } = protection
  const entry = { state, index: mark.index }
  const before = state.rows(recentInstances).get(keyOf({ service, node: foldCase(mark.node), id: mark.id }))
  const after = nextRecent(before, state.catalog.instance(mark), mark.index)
  if (before?.failedAt === after?.failedAt && before?.endpoint === after?.endpoint) return
  const counted = replace(protection, { before, after }, entry)
  // Only a failure starts it. Deregistrations and maintenance are intended, whatever share they leave.
  if (phase === 'ready' && after?.failedAt && isBelowThreshold(counted)) {
    setPhase(counted, { phase: 'starting', sinceMs: 0 }, entry)
  } else if (!before && !isProtecting(counted)) {
    // A rolling deployment: the new instance takes the place of one that was stopped.
    forget(counted, oldestFailure(service, state), entry)
  }
}

/** Undefined if the instance does not count as recently passing. */
function nextRecent(
  before: Recent | undefined,
  instance: ServiceInstance | undefined,
  index: number,
): Recent | undefined {
  if (!instance || instance.checks.some(({ id }) => isMaintenanceId(id))) return undefined
  const now = recentOf(instance)
  const failing = instance.checks.filter((check) => !isPassing(check))
  if (failing.length === 0) return now
  if (before?.endpoint !== now.endpoint) return undefined
  if (before.failedAt > 0) return before
  // Checks begin as critical, and a client may add them after the service. Such a check has never passed.
  return failing.every(({ createIndex }) => createIndex === index) ? undefined : { ...now, failedAt: index }
}

function oldestFailure(service: string, state: StateView): readonly RecentInstance[] {
  const failed = state.rows(recentInstances).where('failed', service)
  return failed.length === 0 ? [] : [failed.reduce((a, b) => (b.failedAt < a.failedAt ? b : a))]
}

/** Stores the change of one instance, and returns the protection with its new counts. */
function replace(
  protection: Protection,
  { before, after }: { readonly before: Recent | undefined; readonly after: Recent | undefined },
  { state, index }: Entry,
): Protection {
  const rows = state.rows(recentInstances)
  if (after) rows.put(after, index)
  else if (before) rows.delete(keyOf(before), index)
  const counts = { passing: protection.passing, failed: protection.failed }
  if (before) counts[before.failedAt > 0 ? 'failed' : 'passing']--
  if (after) counts[after.failedAt > 0 ? 'failed' : 'passing']++
  const counted = { ...protection, ...counts }
  state.rows(protections).put(counted, index)
  const changed = after ?? before
  if (changed && isProtecting(protection)) state.catalog.refreshInstance(changed, index)
  return counted
}

export function setPhase(
  protection: Protection,
  phase: Pick<Protection, 'phase' | 'sinceMs'>,
  { state, index }: Entry,
): Protection {
  const next = { ...protection, ...phase }
  state.rows(protections).put(next, index)
  if (isProtecting(next) === isProtecting(protection)) return next
  for (const failed of state.rows(recentInstances).where('failed', protection.service)) {
    state.catalog.refreshInstance(failed, index)
  }
  return next
}

/** These instances no longer count as recently passing. */
export function forget(protection: Protection, instances: readonly RecentInstance[], entry: Entry): void {
  instances.reduce((counted, before) => replace(counted, { before, after: undefined }, entry), protection)
}

const passingOf = (instances: readonly ServiceInstance[]): readonly Recent[] =>
  instances.filter(({ checks }) => checks.every(isPassing)).map(recentOf)

/** Without a policy, the service loses its protection and all records. */
export function setPolicy(service: string, policy: Policy | undefined, entry: Entry): void {
  const { state, index } = entry
  const [rows, recent] = [state.rows(protections), state.rows(recentInstances)]
  const known = rows.get(service)
  if (known && policy) rows.put({ ...known, policy }, index)
  else if (known) {
    forget(known, recent.where('service', service), entry)
    rows.delete(service, index)
  } else if (policy) {
    const passing = passingOf(state.catalog.instances(service))
    for (const instance of passing) recent.put(instance, index)
    rows.put({ service, policy, phase: 'ready', sinceMs: 0, passing: passing.length, failed: 0 }, index)
  }
}
